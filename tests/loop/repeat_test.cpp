#include <chrono>
#include <cstdint>
#include <functional>
#include <vector>

#include "event_loop_fixture.hpp"

namespace norikv::repeat_test {

// Repeated turns on a slow loop. Time passes only when a test adds to `EventLoopFixture::budget_time`.
using namespace norikv::test;
using namespace std::chrono_literals;

namespace {

constexpr int per_turn = loop::EventLoop::tasks_per_turn;

void pass(Duration time) { EventLoopFixture::budget_time += time; }

/// Posts a task that takes `time` and then posts itself again, as long as `goes_on` is set. The handler reports
/// work left for that time.
void keep_posting(EventLoopFixture& events, Duration time, const bool& goes_on) {
  events.post([&events, time, &goes_on] {
    pass(time);
    events.has_work = goes_on;
    if (goes_on) keep_posting(events, time, goes_on);
  });
}

struct SlowLoop {
  SlowLoop() { events.settle()->hold(true); }
  ~SlowLoop() { is_posting = false; }

  /// Runs one iteration after the host has been away, and returns the number of its turns.
  int iterate_after(Duration absence) {
    pass(absence);
    events.turns = 0;
    uv_run(host.loop(), UV_RUN_NOWAIT);
    return events.turns;
  }
  void post_turns(int turns) {
    for (int task = 0; task < turns * per_turn; ++task) events.post([] {});
  }

  bool is_posting = true;
  LoopFixture host;
  EventLoopFixture events{host};
};

}  // namespace

TEST_CASE_METHOD(SlowLoop, "A slow loop runs the tasks that the previous wake-up has left", "[repeat]") {
  post_turns(10);
  CHECK(iterate_after(50ms) == 1);  // The loop may have been idle.
  CHECK(iterate_after(50ms) == 9);
}

TEST_CASE_METHOD(SlowLoop, "A slow loop repeats its turn while the handler has work left", "[repeat]") {
  int batches = 5;
  events.in_turn = [&] {
    events.has_work = --batches > 0;
    if (events.has_work) events->wake();
  };
  SECTION("after a wake-up") {
    events->wake();
    REQUIRE(iterate_after(0ms) == 1);
  }
  SECTION("after a turn that a transport has run") { events->turn_now(); }
  CHECK(iterate_after(50ms) == 4);
}

TEST_CASE_METHOD(SlowLoop, "A task that posts itself is no reason to repeat", "[repeat]") {
  const std::function<void()> task = [&] {
    pass(1ms);
    if (is_posting) events.post([&] { task(); });
  };
  task();
  SECTION("alone") {}
  SECTION("after a backlog") {
    post_turns(2);
    CHECK(iterate_after(50ms) == 1);
    CHECK(iterate_after(50ms) == 3);  // The last turn runs the task, which has waited behind the backlog.
  }
  for (int iteration = 0; iteration < 3; ++iteration) CHECK(iterate_after(50ms) == 1);
  is_posting = false;
  iterate_after(0ms);
}

TEST_CASE_METHOD(SlowLoop, "A fast loop runs one turn in each iteration", "[repeat]") {
  post_turns(10);
  for (int iteration = 0; iteration < 10; ++iteration) CHECK(iterate_after(4ms) == 1);
}

TEST_CASE_METHOD(SlowLoop, "A pending wake-up without left work is no reason to repeat", "[repeat]") {
  events.in_turn = [&] { events->wake(); };
  events->wake();
  REQUIRE(iterate_after(0ms) == 1);
  post_turns(10);
  CHECK(iterate_after(50ms) == 1);
}

TEST_CASE_METHOD(SlowLoop, "The turns of other event loops do not count as slowness", "[repeat]") {
  EventLoopFixture other{host};
  other.settle();
  keep_posting(events, 1ms, is_posting);
  SECTION("their wake-ups") { keep_posting(other, 30ms, is_posting); }
  SECTION("turns that a transport runs") {
    other.in_turn = [] { pass(30ms); };
  }
  for (int iteration = 0; iteration < 5; ++iteration) {
    CHECK(iterate_after(1ms) == 1);
    other->turn_now();
  }
  is_posting = false;
}

TEST_CASE_METHOD(SlowLoop, "The work of a transport outside of turns does not count as slowness", "[repeat]") {
  post_turns(10);
  REQUIRE(iterate_after(0ms) == 1);
  {
    const loop::OwnWork work{[] { return EventLoopFixture::budget_time; }};
    pass(30ms);
  }
  CHECK(iterate_after(1ms) == 1);
}

TEST_CASE_METHOD(SlowLoop, "The thread's total of repeated turns includes the running ones", "[repeat]") {
  const auto total = [] { return loop::time_in_repeated_turns(EventLoopFixture::budget_time); };
  const Duration before = total();
  std::vector<Duration> totals;
  events.in_turn = [&] { totals.push_back(total() - before); };
  keep_posting(events, 4ms, is_posting);
  iterate_after(0ms);
  iterate_after(20ms);
  CHECK(totals == std::vector<Duration>{0ms, 0ms, 4ms, 8ms});
  pass(1s);
  CHECK(total() - before == 8ms);
  events.in_turn = [] {};
}

TEST_CASE("A repeated turn that does not end counts for a limited time", "[repeat]") {
  const TimePoint began = EventLoopFixture::budget_time;
  const Duration before = loop::time_in_repeated_turns(began);
  loop::begin_repeated_turns(began);
  CHECK(loop::time_in_repeated_turns(began + 1h) - before == 100ms);
  loop::end_repeated_turns(began);
}

TEST_CASE_METHOD(SlowLoop, "An iteration grows by at most the budget and one turn", "[repeat]") {
  keep_posting(events, 4ms, is_posting);
  REQUIRE(iterate_after(0ms) == 1);
  CHECK(iterate_after(20ms) == 3);  // The budget is 10 ms.
  CHECK(iterate_after(10s) == 7);   // The budget is 25 ms.
  CHECK(iterate_after(6ms) == 1);
}

TEST_CASE_METHOD(SlowLoop, "A turn that a transport runs is not repeated", "[repeat]") {
  post_turns(10);
  REQUIRE(iterate_after(0ms) == 1);
  pass(50ms);
  events->turn_now();
  CHECK(events.turns == 2);
}

TEST_CASE_METHOD(SlowLoop, "A wake-up counts at most one round", "[repeat]") {
  keep_posting(events, 1ms, is_posting);
  REQUIRE(iterate_after(0ms) == 1);
  const std::uint64_t before = events->rounds();
  REQUIRE(iterate_after(50ms) == 25);
  CHECK(events->rounds() == before + 1);
}

// Timers would otherwise fire after a blocked loop before `h2` has delivered the replies that came meanwhile.
TEST_CASE_METHOD(SlowLoop, "The turns of a transport add no round to that of a wake-up", "[repeat]") {
  post_turns(1);
  REQUIRE(iterate_after(0ms) == 1);
  const std::uint64_t before = events->rounds();
  events->turn_now();
  events->turn_now();
  CHECK(events->rounds() == before);
}

TEST_CASE_METHOD(SlowLoop, "A batch that ends in a repeated turn counts as a round", "[repeat]") {
  post_turns(4);
  const std::uint64_t before = events->rounds();
  REQUIRE(iterate_after(0ms) == 1);
  REQUIRE(iterate_after(50ms) == 3);
  CHECK(events->rounds() == before + 1);
}

TEST_CASE_METHOD(SlowLoop, "The handler can tell repeated turns from the first one", "[repeat]") {
  std::vector<bool> repeated;
  events.in_turn = [&] { repeated.push_back(events->is_repeated_turn()); };
  post_turns(4);
  iterate_after(0ms);
  iterate_after(50ms);
  events->turn_now();
  CHECK(repeated == std::vector{false, false, true, true, false});
  events.in_turn = [] {};
}

TEST_CASE_METHOD(SlowLoop, "Repeated turns can be disabled", "[repeat]") {
  events->disable_repeated_turns();
  post_turns(10);
  for (int iteration = 0; iteration < 10; ++iteration) CHECK(iterate_after(50ms) == 1);
}

TEST_CASE_METHOD(SlowLoop, "No turn is repeated after the handler has closed the event loop", "[repeat]") {
  events.has_work = true;
  events->turn_now();
  events.in_turn = [&] {
    pass(1ms);
    if (events.turns == 2) events.close();
  };
  events->wake();
  CHECK(iterate_after(50ms) == 2);
}

}  // namespace norikv::repeat_test
