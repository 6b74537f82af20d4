// For each event that touches all operations of a full client: the most CPU time of one iteration of its loop. The
// client comes from a plain URL and has the default limits. Prints a table of events and loads (bench/README.md).
//
// usage: stalls [EVENT [LOAD]]    Parts of their names select rows and columns.
#include <algorithm>
#include <array>
#include <chrono>
#include <cmath>
#include <ctime>
#include <functional>
#include <future>
#include <iostream>
#include <optional>
#include <stdexcept>
#include <string>
#include <string_view>
#include <vector>

#include <norikv/norikv.hpp>
#include <norikv/testing/cluster.hpp>
#include <norikv/testing/loop_runner.hpp>
#include <norikv/testing/proxy.hpp>
#include <norikv/url.hpp>

#include <uv.h>

namespace {

using namespace std::chrono_literals;
using norikv::testing::Cluster;
using norikv::testing::Fault;
using norikv::testing::Proxy;

std::string key_of(std::size_t number) { return "key" + std::to_string(number); }

double cpu_milliseconds() {
  timespec time{};
  clock_gettime(CLOCK_THREAD_CPUTIME_ID, &time);
  return static_cast<double>(time.tv_sec) * 1e3 + static_cast<double>(time.tv_nsec) / 1e6;
}

/// A client, and a node behind a proxy. The proxy holds all traffic from the start of the load until the event.
class Trial {
 public:
  Trial(const std::string& query, bool has_tokens) : client_(make_client(query, has_tokens)) {
    for (std::size_t number = 0; number < 100 || client_.cluster()->total_shards_in_doubt; ++number) {
      bool has_ended = false;
      client_.get(key_of(number), [&](const auto&) { has_ended = true; });
      wait_until([&] { return has_ended; });
      if (number >= 100) runner_.run_for(50ms);
    }
  }

  // --- loads ---

  void start_gets() {
    hold_ = proxy_.hold();
    for (std::size_t number = 0; number < limits_.operations; ++number)
      client_.get(key_of(number), {.scope = scope_}, [](const auto&) {});
  }
  void start_puts() {
    hold_ = proxy_.hold();
    for (std::size_t number = 0; number < limits_.operations; ++number)
      client_.put(key_of(number), value_, {.scope = scope_}, [](const auto&) {});
  }
  void start_bulk_calls() {
    constexpr std::size_t calls = 64, entries_of_each = 1000;
    hold_ = proxy_.hold();
    for (std::size_t number = 0; number < calls * entries_of_each;) {
      std::vector<std::string> keys;
      std::vector<norikv::KeyValue> entries;
      while (keys.size() < entries_of_each) keys.push_back(key_of(number++));
      while (entries.size() < entries_of_each) entries.emplace_back(key_of(number++), value_);
      client_.get_many(keys, {.scope = scope_},
                       [](const std::vector<norikv::Result<std::optional<norikv::Entry>>>&) {});
      client_.put_many(std::move(entries), {.scope = scope_}, [](const norikv::BulkResult&) {});
    }
  }
  void start_watches() {
    for (std::size_t number = 0; number < norikv::max_watched_keys; ++number)
      client_.watch(key_of(number)).subscribe({.scope = scope_}, [this](const norikv::KeyEvent&) { ++key_events_; });
    wait_until([&] { return key_events_ >= norikv::max_watched_keys; });
    hold_ = proxy_.hold();
  }

  // --- events ---

  void break_connection() {
    refusal_ = proxy_.refuse();
    proxy_.cut();
    hold_.reset();
  }
  /// Attempts first time out and are then refused, so the errors of the operations list many of them.
  void stay_down() {
    iterate_for(norikv::RetryOptions{}.attempt_timeout);
    break_connection();
  }
  void restart() { restart_with(4); }
  void restart_with_more_shards() { restart_with(8); }
  void stay_frozen() {}
  void thaw() {
    iterate_for(2s);
    hold_.reset();
  }
  void end_scope() {
    iterate([this] { scope_.end(); });
  }
  void close() {
    iterate([this] { client_.close({.grace = 0s}, [] {}); });
  }
  void replace_node() {
    iterate([this] { static_cast<void>(client_.set_nodes(cluster_->addresses())); });
    break_connection();
  }
  void refuse_token() {
    cluster_->require_tokens(norikv::testing::RequiredTokens{{"second"}});
    hold_.reset();
  }

  using Step = void (Trial::*)();
  double longest_iteration(Step load, Step event) {
    (this->*load)();
    runner_.run_for(300ms);
    (this->*event)();
    iterate_for(norikv::ClientOptions{}.timeout + 1s);
    return longest_;
  }

 private:
  norikv::Client make_client(const std::string& query, bool has_tokens) {
    const std::string url = proxy_.address() + query;
    // Only a client from `from_url` has the additional work of renaming the options in its errors.
    if (!has_tokens) return norikv::Client::from_url(runner_.loop(), url).value();
    norikv::ClientOptions options = norikv::options_from_url(url).value();
    options.tokens.allow_plaintext = true;
    options.tokens.source = [](norikv::TokenReason reason, const norikv::TokenReply& reply) {
      reply.succeed({reason == norikv::TokenReason::refused ? "second" : "first"});
    };
    return norikv::Client::create(runner_.loop(), std::move(options)).value();
  }
  void restart_with(std::uint32_t shards) {
    break_connection();
    const std::string address = cluster_->addresses().front();
    cluster_.reset();
    const auto port = static_cast<std::uint16_t>(std::stoi(address.substr(address.find(':') + 1)));
    cluster_ = Cluster::start({.total_shards = shards, .port = port}).value();
    refusal_.reset();
  }
  void wait_until(const std::function<bool()>& condition) {
    if (!runner_.run_until(condition, 2min)) throw std::runtime_error("the node does not answer");
  }
  /// A call of the client counts as a part of the iteration, as it would in a callback.
  void iterate(const std::function<void()>& call = [] {}) {
    const double before = cpu_milliseconds();
    call();
    uv_run(runner_.loop(), UV_RUN_ONCE);
    longest_ = std::max(longest_, cpu_milliseconds() - before);
  }
  void iterate_for(norikv::Duration time) {
    const auto end = std::chrono::steady_clock::now() + time;
    uv_timer_t timer;  // It ends the last iteration of a client that has nothing more to do.
    uv_timer_init(runner_.loop(), &timer);
    uv_timer_start(
        &timer, [](uv_timer_t*) {}, 100, 100);
    while (std::chrono::steady_clock::now() < end) iterate();
    uv_close(reinterpret_cast<uv_handle_t*>(&timer), nullptr);
    uv_run(runner_.loop(), UV_RUN_NOWAIT);
  }

  const norikv::LimitOptions limits_;
  const std::string value_ = std::string(100, 'v');
  std::optional<Cluster> cluster_ = Cluster::start().value();
  Proxy proxy_ = Proxy::start(cluster_->addresses().front()).value();
  std::optional<Fault> hold_, refusal_;
  std::size_t key_events_ = 0;
  double longest_ = 0;
  norikv::testing::LoopRunner runner_;
  norikv::Client client_;
  norikv::Scope scope_;
};

struct Named {
  std::string_view name;
  Trial::Step step;
  std::string_view parameters{};
};

constexpr std::array loads{Named{"gets", &Trial::start_gets}, Named{"puts", &Trial::start_puts},
                           Named{"bulk calls", &Trial::start_bulk_calls}, Named{"watches", &Trial::start_watches}};
constexpr std::array events{Named{"broken connection", &Trial::break_connection},
                            Named{"broken connection, `shards=4`", &Trial::break_connection, "&shards=4"},
                            Named{"frozen, then down, `shards=4`", &Trial::stay_down, "&shards=4"},
                            Named{"restart", &Trial::restart},
                            Named{"restart with more shards", &Trial::restart_with_more_shards},
                            Named{"timeouts", &Trial::stay_frozen},
                            Named{"a frozen server continues", &Trial::thaw},
                            Named{"end of a scope", &Trial::end_scope},
                            Named{"`close`", &Trial::close},
                            Named{"`set_nodes`", &Trial::replace_node},
                            Named{"new token", &Trial::refuse_token}};

std::vector<Named> selected(const auto& all, std::string_view part) {
  std::vector<Named> found;
  std::ranges::copy_if(all, std::back_inserter(found), [&](const Named& each) { return each.name.contains(part); });
  return found;
}

long measure(const Named& event, const Named& load, const std::string& transport) {
  Trial trial{"?transport=" + transport + std::string{event.parameters}, event.step == &Trial::refuse_token};
  return std::lround(std::ceil(trial.longest_iteration(load.step, event.step)));
}

}  // namespace

int main(int argc, char** argv) {
  const std::vector<Named> columns = selected(loads, argc > 2 ? argv[2] : "");
  std::cout << "| milliseconds with `grpc` / `h2` |";
  for (const Named& load : columns) std::cout << ' ' << load.name << " |";
  std::cout << "\n|---|";
  for (std::size_t column = 0; column < columns.size(); ++column) std::cout << "--:|";
  std::cout << std::endl;
  for (const Named& event : selected(events, argc > 1 ? argv[1] : "")) {
    // The trials mostly wait, and each measures the CPU time of its own thread. So those of a row run together.
    std::vector<std::future<long>> results;
    for (const Named& load : columns) {
      for (const char* transport : {"grpc", "h2"})
        results.push_back(std::async(std::launch::async, measure, event, load, transport));
    }
    std::cout << "| " << event.name << " |";
    for (std::size_t next = 0; next < results.size(); next += 2)
      std::cout << ' ' << results[next].get() << " / " << results[next + 1].get() << " |";
    std::cout << std::endl;
  }
}
