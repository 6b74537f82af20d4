#include <chrono>
#include <thread>
#include <vector>

#include "event_loop_fixture.hpp"

namespace norikv::turn_test {

// Turn measurements. Uses real time, but checks only lower bounds on the lag.
using namespace norikv::test;
using norikv::TimePoint;
using norikv::loop::Turn;
using namespace std::chrono_literals;

namespace {

TimePoint now() { return std::chrono::steady_clock::now(); }

// The turns of an event loop, from here on.
std::vector<Turn>& record(EventLoopFixture& events, std::vector<Turn>& turns) {
  events.in_turn = [&] { turns.push_back(events->turn()); };
  return turns;
}

}  // namespace

TEST_CASE("A measured turn tells how long ago it was asked for, and what it carried out", "[turn]") {
  LoopFixture host;
  EventLoopFixture events(host);
  events->measure();
  events.settle();
  std::vector<Turn> turns;
  record(events, turns);

  events.post_from_elsewhere([] {});
  events.post_from_elsewhere([] {});
  std::this_thread::sleep_for(5ms);  // the loop is busy with something else
  REQUIRE(host.run_until([&] { return !turns.empty(); }));

  CHECK(turns[0].tasks == 2);
  REQUIRE(turns[0].queue_lag);
  CHECK(*turns[0].queue_lag >= 5ms);
  CHECK_FALSE(turns[0].timer_lag);
  CHECK(turns[0].began <= now());
}

TEST_CASE("A measured turn tells how late its timer was", "[turn]") {
  LoopFixture host;
  EventLoopFixture events(host);
  events->measure();
  events.settle();
  std::vector<Turn> turns;
  record(events, turns);

  events->set_timer(now() + 1ms);
  std::this_thread::sleep_for(6ms);  // the loop is busy with something else
  events->hold(true);
  REQUIRE(host.run_until([&] { return !turns.empty(); }));

  REQUIRE(turns[0].timer_lag);
  CHECK(*turns[0].timer_lag >= 5ms);
  CHECK(turns[0].tasks == 0);
  CHECK_FALSE(turns[0].queue_lag);
}

TEST_CASE("A turn that is not measured records no times", "[turn]") {
  LoopFixture host;
  EventLoopFixture events(host);
  events.settle();
  std::vector<Turn> turns;
  record(events, turns);
  events.post_from_elsewhere([] {});
  REQUIRE(host.run_until([&] { return !turns.empty(); }));
  CHECK(turns[0].began == TimePoint{});
  CHECK_FALSE(turns[0].queue_lag);
  CHECK_FALSE(turns[0].timer_lag);
}

}  // namespace norikv::turn_test
