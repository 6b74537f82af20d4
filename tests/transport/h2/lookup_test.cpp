#include "transport/h2/lookup.hpp"

#include <netdb.h>
#include <sys/wait.h>
#include <unistd.h>

#include <atomic>
#include <chrono>
#include <deque>
#include <memory>
#include <string_view>
#include <thread>

#include "support/catch.hpp"
#include "support/loop_fixture.hpp"
#include "support/system_calls.hpp"
#include "util/tsan.hpp"

// More look-ups than the process has resolver threads. The name server is this program's own `getaddrinfo`.
namespace norikv::test::h2_lookup_test {
namespace {

using namespace std::chrono_literals;
using transport::h2::Lookup;

constexpr int max_threads = 64;
constexpr const char* held_name = "held.test";  // its queries wait while `holds` is set
constexpr const char* prompt_name = "prompt.test";

std::atomic<bool> holds{false};
std::atomic<int> queries{0};
std::atomic<int> running{0};

/// Look-ups on one loop, in a time that the test sets.
class Askers final : public transport::h2::LookupOwner, public loop::TurnHandler {
 public:
  Askers() {
    int error = 0;
    events_ = loop::EventLoop::create(loop_.loop(), *this, error);
    queries = 0;
    holds = true;
  }
  ~Askers() {
    lookups.clear();
    holds = false;
    events_->close([this] { closed_ = true; });
    CHECK(loop_.run_until([this] { return closed_ && running == 0; }));
  }

  void ask(const char* name, int count) {
    const util::Address address = util::parse_address(std::string{name} + ":1").value();
    for (int i = 0; i < count; ++i) lookups.emplace_back(*events_, address, *this, std::chrono::steady_clock::now());
  }
  void occupy_all_threads() {
    ask(held_name, max_threads);
    REQUIRE(loop_.run_until([] { return running == max_threads; }));
  }
  [[nodiscard]] bool await_ends(int count) {
    return loop_.run_until([&] { return answered + refused >= count && running == 0; });
  }
  void run_for(Duration time) { loop_.run_for(time); }

  std::deque<Lookup> lookups;
  int answered = 0;
  int refused = 0;

 private:
  void on_lookup(std::vector<transport::h2::Endpoint>, std::string error) override {
    ++(error.contains(gai_strerror(EAI_NONAME)) ? answered : refused);
  }
  void on_turn() override {}

  LoopFixture loop_;
  std::unique_ptr<loop::EventLoop> events_;
  bool closed_ = false;
};

// Without the queue, the last 36 end with "can't start a resolver thread".
TEST_CASE("h2: look-ups beyond the number of resolver threads wait for one") {
  Askers askers;
  askers.occupy_all_threads();
  askers.ask(held_name, 36);
  askers.run_for(50ms);  // a further thread would start meanwhile
  CHECK(queries == max_threads);
  holds = false;
  REQUIRE(askers.await_ends(100));
  CHECK(askers.answered == 100);
}

TEST_CASE("h2: a look-up that is destroyed while it waits sends no query") {
  Askers askers;
  askers.occupy_all_threads();
  askers.ask(prompt_name, 1000);
  while (askers.lookups.size() > max_threads) askers.lookups.pop_back();
  askers.ask(prompt_name, 1);  // it would be behind the others
  holds = false;
  REQUIRE(askers.await_ends(max_threads + 1));
  CHECK(queries == max_threads + 1);
}

TEST_CASE("h2: a look-up adds no queries for single address families while it waits") {
  Askers askers;
  askers.occupy_all_threads();
  askers.ask(prompt_name, 1);
  const TimePoint later = std::chrono::steady_clock::now() + 1h;
  askers.lookups.back().advance_to(later);
  CHECK(askers.lookups.back().next_deadline() > later);
  holds = false;
  REQUIRE(askers.await_ends(max_threads + 1));
  CHECK(queries == max_threads + 1);
}

TEST_CASE("h2: a look-up asks for each address family when its first query has run for 300 ms") {
  Askers askers;
  const TimePoint before = std::chrono::steady_clock::now();
  askers.ask(held_name, 1);
  while (running == 0) std::this_thread::yield();
  askers.lookups.back().advance_to(before + 299ms);
  CHECK(askers.lookups.back().next_deadline().has_value());
  askers.lookups.back().advance_to(std::chrono::steady_clock::now() + 300ms);
  holds = false;
  REQUIRE(askers.await_ends(1));
  CHECK(queries == 3);
}

// With the parent's count of threads, the child would never start one.
TEST_CASE("h2: a forked child looks names up although all resolver threads of its parent were busy") {
#ifdef NORIKV_UNDER_TSAN
  return skip("ThreadSanitizer permits no threads in the child of a process with threads");
#endif
  Askers askers;
  askers.occupy_all_threads();
  askers.ask(prompt_name, 1);
  const pid_t child = test::checked("fork", fork());
  if (child == 0) {
    alarm(60);
    running = 0;
    Askers own;
    own.ask(prompt_name, 1);
    _exit(own.await_ends(1) && own.answered == 1 && queries == 1 ? 0 : 1);
  }
  int status = -1;
  REQUIRE(waitpid(child, &status, 0) == child);
  CHECK(status == 0);
}

}  // namespace

// Every query fails, with an error that shows that it has run.
extern "C" int getaddrinfo(const char* name, const char*, const addrinfo*, addrinfo**) {
  ++queries;
  ++running;
  while (holds && std::string_view{name} == held_name) std::this_thread::sleep_for(5ms);
  --running;
  return EAI_NONAME;
}

}  // namespace norikv::test::h2_lookup_test
