#include <cstddef>
#include <functional>
#include <optional>
#include <string_view>
#include <thread>
#include <utility>

#include "client/guest.hpp"

namespace norikv::unread_replies_test {

// Replies wait unread while the client's timers fire: behind a backlog of tasks, or because the loop is blocked a
// second time just before the turn in which deferred timers fire.
using namespace norikv::test;
using testing::Fault;
using testing::Method;

namespace {

/// A client, and a handle of the program that libuv serves before the client's in each iteration.
class Program {
 public:
  explicit Program(ClientOptions options) {
    uv_async_init(loop_.loop(), &handle_,
                  [](uv_async_t* handle) { std::exchange(static_cast<Program*>(handle->data)->task_, nullptr)(); });
    handle_.data = this;
    options.connection.watch_topology = false;  // Over `h2` a topology message would start another turn.
    client_.emplace(made(create(loop_.loop(), std::move(options))));
  }
  ~Program() {
    client_.reset();
    uv_close(reinterpret_cast<uv_handle_t*>(&handle_), nullptr);
    CHECK(loop_.run_until_idle());
  }

  Client* operator->() { return &*client_; }

  void run_until(const std::function<bool()>& condition) { REQUIRE(loop_.run_until(condition)); }

  void put(std::string_view key, std::string_view value) {
    const PutOutcome outcome;
    client_->put(key, value, outcome.callback());
    run_until([&] { return outcome.came(); });
    REQUIRE(ended(outcome) == "ok");
  }

  /// Runs one iteration with the task in the program's own handle.
  void run_in_handle(std::function<void()> task) {
    task_ = std::move(task);
    uv_async_send(&handle_);
    run_empty_iterations(1);
  }

  /// Runs one iteration with the task in the client's turn.
  void run_in_turn(std::function<void()> task) {
    client_->post(std::move(task));
    run_empty_iterations(1);
  }

  /// Blocks the loop just long enough for timers to be deferred, so that no awaited reply arrives yet.
  void block_briefly() {
    client_->sleep(1ms, [](const Result<void>&) {});
    run_in_handle([] { std::this_thread::sleep_for(25ms); });
  }

  void run_empty_iterations(int count) {
    for (int iteration = 0; iteration < count; ++iteration) uv_run(loop_.loop(), UV_RUN_NOWAIT);
  }

 private:
  LoopFixture loop_;
  uv_async_t handle_{};
  std::function<void()> task_;
  std::optional<Client> client_;
};

/// The server has received a put, and another program will overwrite it in the commit after its own.
struct OverwrittenPut {
  OverwrittenPut() {
    program.put("key", "first");
    program->put("key", "mine", put.callback());
    program.run_until([&] { return commit.hits() > 1; });
  }

  /// Takes 5 ms of the other program's time. Returns false without waiting once it has overwritten the key.
  bool continue_overwrite() {
    if (is_overwritten) return false;
    std::this_thread::sleep_for(5ms);
    const TimePoint now = std::chrono::steady_clock::now();
    if (!stored && cluster.stored("key") == "mine") stored = now;
    // The real server needs 100 ms or more for the next commit. The rest allows for a late acknowledgement.
    is_overwritten = stored && now - *stored >= 125ms;
    if (is_overwritten) cluster.seed("key", "later");
    return true;
  }

  void finish_overwrite() {
    const TimePoint limit = std::chrono::steady_clock::now() + 10s;
    while (continue_overwrite() && std::chrono::steady_clock::now() < limit) {
    }
  }

  void check_put_is_not_repeated() {
    program.run_until([&] { return put.came(); });
    CHECK(cluster.stored("key") == "later");
    CHECK((put.result().has_value() || put.result().error().maybe_applied));
  }

  Cluster cluster = start();
  // A prompt read-back proves nothing unless the server's writes wait for a commit.
  const Fault commit = cluster.delay(45ms, {.method = Method::put, .key = "key"});
  const PutOutcome put;
  std::optional<TimePoint> stored;
  bool is_overwritten = false;
  Program program{cluster.client_options()};
};

}  // namespace

TEST_CASE_METHOD(OverwrittenPut, "A put that was acknowledged during a second block is not repeated") {
  const bool blocks_in_turn = GENERATE(false, true);
  const int iterations_between = GENERATE(0, 1, 2);
  CAPTURE(blocks_in_turn, iterations_between);
  const auto run = blocks_in_turn ? &Program::run_in_turn : &Program::run_in_handle;
  program.block_briefly();
  program.run_empty_iterations(iterations_between);
  (program.*run)([&] { finish_overwrite(); });
  check_put_is_not_repeated();
}

TEST_CASE_METHOD(OverwrittenPut, "A put whose acknowledgement has waited behind many short tasks is not repeated") {
  for (int turn = 0; turn < 40; ++turn) {
    for (std::size_t task = 1; task < LimitOptions{}.callbacks_per_turn; ++task) program->post([] {});
    program->post([&] { continue_overwrite(); });
  }
  bool has_finished = false;
  program->post([&] {
    finish_overwrite();
    has_finished = true;
  });
  program.run_until([&] { return has_finished; });
  check_put_is_not_repeated();
}

TEST_CASE("An answer that came during a second block of the program counts, also after the deadline") {
  const int iterations_between = GENERATE(0, 1, 2);
  CAPTURE(iterations_between);
  // Sending and answering must each fit into a third of it on a busy machine.
  const Duration timeout = 1500ms * static_cast<int>(patience());
  Cluster cluster = start();
  ClientOptions options = cluster.client_options();
  options.retry.attempt_timeout = timeout;
  Program program{std::move(options)};
  program.put("key", "value");
  const Fault slow = cluster.delay(timeout / 3, {.method = Method::get});
  const TimePoint deadline = std::chrono::steady_clock::now() + timeout;
  const GetOutcome read;
  program->get("key", {.timeout = timeout, .deadline = deadline}, read.callback());
  program.run_until([&] { return slow.hits() > 0; });

  program.block_briefly();
  program.run_empty_iterations(iterations_between);
  program.run_in_handle([&] { std::this_thread::sleep_until(deadline + 50ms); });
  program.run_until([&] { return read.came(); });
  CHECK(ended(read) == "ok");
}

}  // namespace norikv::unread_replies_test
