#include "core/writes/late_timers.hpp"

#include "support/catch.hpp"

namespace norikv::core_late_timers_test {

using namespace std::chrono_literals;

namespace {

struct Lane {
  /// Each of `count` timers is set for `interval`, and fires `lateness` after that.
  void waits(int count, Duration interval, Duration lateness) {
    for (int timer = 0; timer < count; ++timer) {
      const TimePoint due = now + interval;
      now = due + lateness;
      timers.on_timer(due, now);
    }
  }
  [[nodiscard]] bool is_slow() const { return timers.lateness(now).has_value(); }

  core::LateTimers timers;
  TimePoint now{1h};
};

}  // namespace

TEST_CASE_METHOD(Lane, "A loop is slow from the third late timer in a row, and until a second after the last") {
  waits(2, 10ms, 2s);
  CHECK_FALSE(is_slow());
  waits(1, 10ms, 2s);
  CHECK(timers.lateness(now) == 2s);
  CHECK(timers.lateness(now + 2999ms));
  CHECK_FALSE(timers.lateness(now + 3s));
}

TEST_CASE_METHOD(Lane, "A loop with short iterations is slow once its timers have lost a tenth of a second") {
  waits(4, 1ms, 20ms);
  CHECK_FALSE(is_slow());
  waits(1, 1ms, 20ms);
  CHECK(is_slow());
}

TEST_CASE_METHOD(Lane, "A loop is slow although a few timers are on time between its long iterations") {
  for (int iteration = 0; iteration < 3; ++iteration) {
    waits(2, 2ms, 0ms);
    waits(1, 2ms, 100ms);
  }
  CHECK(is_slow());
}

TEST_CASE_METHOD(Lane, "A loop that keeps up is not slow") {
  SECTION("with the usual lateness") { waits(1000, 1ms, util::timer_step + 1ms); }
  SECTION("with less lateness than the interval") { waits(1000, 100ms, 50ms); }
  SECTION("with a long iteration now and then") {
    for (int iteration = 0; iteration < 10; ++iteration) {
      waits(100, 1ms, 0ms);
      waits(1, 1ms, 50ms);
    }
  }
  SECTION("with one pause that holds up many timers") {
    for (int timer = 0; timer < 10; ++timer) timers.on_timer(now - 1s + timer * 1ms, now);
  }
  CHECK_FALSE(is_slow());
}

}  // namespace norikv::core_late_timers_test
