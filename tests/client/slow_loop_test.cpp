#include <algorithm>
#include <cstddef>
#include <functional>
#include <future>
#include <memory>
#include <thread>
#include <vector>

#include <norikv/subject.hpp>

#include "client/guest.hpp"
#include "support/write_modes.hpp"

namespace norikv::slow_loop_test {

// The program runs its loop once in each tick. These tests sleep, because a client measures the ticks with the real
// clock. tests/loop/repeat_test.cpp has the decisions in virtual time.
using namespace norikv::test;

namespace {

constexpr std::size_t per_turn = LimitOptions{}.callbacks_per_turn;

void tick(LoopFixture& loop) {
  std::this_thread::sleep_for(50ms);
  uv_run(loop.loop(), UV_RUN_NOWAIT);
}

/// Runs ticks until `done` has reached `total`, and returns its largest increase in one of them.
std::size_t most_in_a_tick(LoopFixture& loop, const std::size_t& done, std::size_t total) {
  std::size_t most = 0;
  while (done < total) {
    const std::size_t before = done;
    tick(loop);
    most = std::max(most, done - before);
  }
  return most;
}

/// Options of a client whose turns come only from wake-ups. Over `h2` a topology message would start another.
ClientOptions without_streams(const Cluster& cluster) {
  ClientOptions options = cluster.client_options();
  options.connection.watch_topology = false;
  return options;
}

/// Keeps tasks for two turns queued, so that turns repeat until the budget is used up.
class EndlessBacklog {
 public:
  explicit EndlessBacklog(Guest& guest) : guest_(guest) {
    post_turn();
    post_turn();
  }
  ~EndlessBacklog() {
    in_each_turn = nullptr;
    while (queued_turns_ > 0) uv_run(guest_.loop().loop(), UV_RUN_NOWAIT);
  }

  std::function<void()> in_each_turn = [] {};

 private:
  void post_turn() {
    ++queued_turns_;
    for (std::size_t task = 1; task < per_turn; ++task) guest_->post([] {});
    guest_->post([this] {
      --queued_turns_;
      if (!in_each_turn) return;
      in_each_turn();
      post_turn();
    });
  }

  Guest& guest_;
  int queued_turns_ = 0;
};

/// Runs one tick with an endless backlog, and calls `each` in each of its turns.
void tick_with_endless_work(Guest& guest, const std::function<void()>& each) {
  EndlessBacklog backlog{guest};
  tick(guest.loop());  // This one leaves work.
  backlog.in_each_turn = each;
  tick(guest.loop());
}

/// Before and after the repeated turns, `h2` can run up to three ordinary ones.
constexpr std::size_t ordinary_turns = 3;

struct Times final : Observer {
  void on_attempt_start(const AttemptStart& attempt) override { attempts.push_back(attempt.at); }
  void on_operation_end(const OperationEnd& end) override { last_end = end.at; }
  std::vector<TimePoint> attempts;
  TimePoint last_end{};
};

}  // namespace

TEST_CASE("A slow loop delivers several batches of callbacks in one iteration, unless the batch was made smaller") {
  const Cluster cluster = start();
  ClientOptions options = without_streams(cluster);
  const bool is_lowered = GENERATE(false, true);
  CAPTURE(is_lowered);
  if (is_lowered) --options.limits.callbacks_per_turn;
  Guest guest{std::move(options)};
  REQUIRE(guest.loop().run_until_idle());
  // On the loop's thread these calls need no task, so only callbacks are left after a turn.
  std::size_t called = 0;
  for (std::size_t index = 0; index < 16 * per_turn; ++index) guest->drain([&] { ++called; });
  const std::size_t without_repeating = 2 * per_turn;  // one turn for the timer, and one for the wake-up
  CHECK((most_in_a_tick(guest.loop(), called, 16 * per_turn) > without_repeating) == !is_lowered);
}

TEST_CASE("A slow loop delivers several batches of a subject's events in one iteration") {
  LoopFixture loop;
  {
    Subject<std::size_t> subject{loop.loop()};
    std::size_t received = 0;
    const Subscription subscription = subject.observable().subscribe([&](std::size_t) { ++received; });
    for (std::size_t event = 0; event < 16 * per_turn; ++event) subject.publish(event);
    CHECK(most_in_a_tick(loop, received, 16 * per_turn) > per_turn);
  }
  CHECK(loop.run_until_idle());
}

TEST_CASE("A timeout that becomes due during repeated turns fires after them") {
  Cluster cluster = start();
  const testing::Fault silence = cluster.isolate(0);
  Guest guest{cluster};
  const ReadyOutcome ready;
  std::size_t turns = 0, turns_after_timeout = 0;
  tick_with_endless_work(guest, [&] {
    if (++turns == ordinary_turns + 1) guest->wait_ready({.timeout = 1ms}, ready.callback());
    if (ready.came()) ++turns_after_timeout;
  });
  CHECK(turns_after_timeout <= ordinary_turns);
}

TEST_CASE("A deferred timeout fires after the tasks that have arrived during the loop's absence") {
  Cluster cluster = start();
  const testing::Fault silence = cluster.isolate(0);
  ClientOptions options = without_streams(cluster);
  const auto times = std::make_shared<Times>();
  options.observer = times;
  const GetOutcome read;
  std::function<void()> endless;
  std::size_t waiting = 0;
  TimePoint drained{};
  Guest guest{std::move(options)};
  // Each tick leaves callbacks but no tasks, so the next one has a budget and begins a new batch.
  endless = [&] {
    if (!read.came()) guest->when_room(1, [&](const Result<void>&) { endless(); });
  };
  endless();
  tick(guest.loop());
  guest->post([&] { guest->get("key", {.timeout = 30ms}, read.callback()); });
  tick(guest.loop());
  // The tasks stand for gRPC's replies. They need three turns, so each batch ends in a repeated turn.
  bool has_kept_up = true;  // A busy machine can use up a budget.
  while (!read.came()) {
    const TimePoint began = std::chrono::steady_clock::now();
    for (; waiting < 3 * per_turn; ++waiting) {
      guest->post([&] {
        if (--waiting == 0) drained = std::chrono::steady_clock::now();
      });
    }
    tick(guest.loop());
    has_kept_up = has_kept_up && waiting == 0;
    const bool has_fired_early = began < times->last_end && times->last_end < drained;
    CHECK_FALSE((has_kept_up && has_fired_early));
  }
}

TEST_CASE("The timer of an operator that becomes due during repeated turns fires after them") {
  LoopFixture loop;
  {
    Subject<int> subject{loop.loop()};
    bool is_endless = true, has_fired = false;
    constexpr int backlog = 2 * per_turn;
    int published = 0, events_after_timer = 0;
    const auto is_in_third_turn = [](int event) { return event == backlog + 1; };
    const Subscription timed =
        subject.observable().filter(is_in_third_turn).debounce(1ms).subscribe([&](int) { has_fired = true; });
    const Subscription endless = subject.observable().subscribe([&](int) {
      if (has_fired) ++events_after_timer;
      if (is_endless) subject.publish(++published);
    });
    while (published < backlog) subject.publish(++published);
    tick(loop);  // This one leaves work.
    tick(loop);
    CHECK(events_after_timer == 0);
    is_endless = false;
    CHECK(loop.run_until([&] { return has_fired; }));
  }
  CHECK(loop.run_until_idle());
}

TEST_CASE("Repeated turns send at most one paced write to a shard") {
  const Cluster cluster = start();
  ClientOptions options = without_streams(cluster);
  const auto times = std::make_shared<Times>();
  options.observer = times;
  options.writes = {.in_flight_per_shard = 0, .spacing = 1ms};
  options.writes.confirm = Confirm::never;
  Guest guest{std::move(options)};
  REQUIRE(ended(guest.put(key_of(0), "value")) == "ok");
  const std::vector<std::string> keys = keys_of(0, 100);
  std::vector<TimePoint> turns;
  tick_with_endless_work(guest, [&] {
    if (turns.size() < keys.size()) guest->put(keys[turns.size()], "value", [](const Result<Written>&) {});
    turns.push_back(std::chrono::steady_clock::now());
    std::this_thread::sleep_for(1ms);  // The interval between two writes has passed in each turn.
  });
  REQUIRE(guest.close());
  const auto is_in_repeated_turn = [&](TimePoint time) {
    const auto earlier = static_cast<std::size_t>(std::ranges::lower_bound(turns, time) - turns.begin());
    return earlier > ordinary_turns + 1 && earlier + ordinary_turns < turns.size();
  };
  CHECK(std::ranges::count_if(times->attempts, is_in_repeated_turn) <= 1);
}

TEST_CASE("A client with its own thread does not advise a thread, even if its timers are late") {
  const Cluster cluster = start();
  ClientOptions options = cluster.client_options();
  options.writes = test::pipelined_writes;
  options.writes.spacing = 10ms;
  options.timeout = 1h;
  options.limits.operations = 100;
  const std::vector<std::string> keys = keys_of(0, 300);
  std::promise<std::string> refusal;
  std::future<std::string> refused = refusal.get_future();
  bool is_refused = false;
  const auto keep_refusal = [&](const Result<Written>& written) {
    if (written || written.error().code != ErrorCode::overloaded) return;
    if (!std::exchange(is_refused, true)) refusal.set_value(written.error().message);
  };
  std::size_t next = 0;
  std::function<void()> put_and_block;
  Client client = made(create(std::move(options)));
  put_and_block = [&] {
    for (int index = 0; index < 10; ++index) client.put(keys[next++ % keys.size()], "value", keep_refusal);
    std::this_thread::sleep_for(50ms);
    if (!is_refused) client.post([&] { put_and_block(); });
  };
  client.post([&] { put_and_block(); });
  const std::string message = refused.get();
  std::promise<void> closed;
  const std::future<void> has_closed = closed.get_future();
  client.close({.grace = 0s}, [&] { closed.set_value(); });
  has_closed.wait();
  INFO(message);
  CHECK(message.contains("the client is full"));
  CHECK(!message.contains("loop is slow"));
}

}  // namespace norikv::slow_loop_test
