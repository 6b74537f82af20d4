#include "core/estimates/stall_clock.hpp"

#include "support/catch.hpp"

namespace norikv::core_stall_clock_test {

using namespace norikv::core;
using namespace std::chrono_literals;

TEST_CASE("The stall clock stops while the client is not running, but not while it is idle") {
  StallClock clock;
  TimePoint now{1h};
  clock.start(now);
  CHECK(clock.stopped_for_shard(1, now += 2 * StallClock::interval) == 0s);
  CHECK(clock.stopped_for_shard(1, now += 7s) == 7s);
  clock.check({}, now);
  CHECK(clock.stopped_for_link(0, now + 1h) == 7s);
}

TEST_CASE("The clock of an excused shard stops for at most a minute between two answers") {
  StallClock clock;
  TimePoint now{1h};
  const auto excuse = [&](Duration time) {
    for (const TimePoint end = now + time; now < end;) {
      clock.start(now);
      clock.check({1}, now += StallClock::interval);
    }
    return clock.stopped_for_shard(1, now);
  };
  CHECK(excuse(70s) == 60s);
  clock.on_answer(1);
  CHECK(excuse(1s) == 61s);
  CHECK(clock.stopped_for_cluster(now) == 61s);
  CHECK(clock.stopped_for_shard(2, now) == 0s);
}

TEST_CASE("A link is transferring only while it moves bytes that prompt answers do not explain") {
  TransferDetector link;
  TimePoint now{1h};
  LinkTraffic traffic;
  const auto transfers_after = [&](auto each_sample) {
    for (int sample = 0; sample < 20; ++sample) {
      each_sample();
      link.sample(traffic, now += StallClock::interval);
    }
    return link.is_transferring(now);
  };
  CHECK(transfers_after([&] { traffic.received += 2000; }));
  CHECK_FALSE(transfers_after([&] {
    traffic.received += 100'000;
    link.on_reply(100'000, 10ms);
  }));
  CHECK(transfers_after([&] {
    traffic.received += 100'000;
    link.on_reply(100'000, 2s);
  }));
  CHECK_FALSE(transfers_after([&] { traffic.acknowledged += 2000; }));
  traffic.sending = true;
  CHECK(transfers_after([&] { traffic.acknowledged += 2000; }));
  CHECK_FALSE(transfers_after([] {}));
}

}  // namespace norikv::core_stall_clock_test
