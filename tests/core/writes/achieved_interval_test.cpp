#include "core/writes/achieved_interval.hpp"

#include "support/catch.hpp"

namespace norikv::core_achieved_interval_test {

using namespace std::chrono_literals;

namespace {

struct Lanes {
  /// Each lane sends `writes` writes, `interval` apart.
  void send(int writes, Duration interval) {
    for (int write = 0; write < writes; ++write) {
      now += interval;
      for (int lane = 0; lane < count; ++lane) achieved.add(interval, now);
    }
  }

  int count = 1;
  TimePoint now{1h};
  core::AchievedInterval achieved;
};

}  // namespace

TEST_CASE_METHOD(Lanes, "The first sample sets the achieved interval") {
  send(1, 50ms);
  CHECK(achieved.mean() == 50ms);
}

TEST_CASE_METHOD(Lanes, "The achieved interval covers the pauses of an uneven loop, however many lanes there are") {
  count = GENERATE(1, 64);
  for (int round = 0; round < 20; ++round) {
    send(1, 92ms);
    send(4, 2ms);
  }
  CHECK(achieved.mean() > 18ms);
  CHECK(achieved.mean() < 22ms);
}

TEST_CASE_METHOD(Lanes, "A few writes correct the achieved interval after a long outage") {
  send(1, 10min);
  send(50, 1ms);
  CHECK(achieved.mean() < 21ms);  // the mean of 1 s and those 50 intervals
}

TEST_CASE_METHOD(Lanes, "Writes that have not waited can only lower the achieved interval") {
  send(1, 500ms);
  achieved.add_upper_bound(900ms, now);
  CHECK(achieved.mean() == 500ms);
  achieved.add_upper_bound(100ms, now);
  CHECK(achieved.mean() == 300ms);
}

}  // namespace norikv::core_achieved_interval_test
