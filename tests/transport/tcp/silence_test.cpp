#include "transport/tcp/silence.hpp"

#include <chrono>
#include <optional>

#include "support/catch.hpp"

namespace norikv::transport::tcp::tcp_silence_test {
namespace {

using namespace std::chrono_literals;
using Step = SilenceDetector::Step;

/// A connection, and a peer that says what a test wants it to.
struct World {
  TimePoint now = TimePoint{} + 1h;
  SilenceDetector detector;
  Traffic traffic{};
  TimePoint heard = now;
  std::size_t waiting = 0;

  void request() {
    ++waiting;
    detector.on_request(now);
  }
  /// Bytes come from the peer.
  Step hear() {
    heard = now;
    ++traffic.received;
    return look();
  }
  Step answer() {
    --waiting;
    detector.on_answer(waiting);
    return hear();
  }
  Step look() {
    traffic.quiet_for = now - heard;
    return detector.advance_to(now, traffic, waiting);
  }
  /// The other connection is accepted, and nothing comes on it.
  void hear_nothing_on_replacement() {
    now += 1s;
    detector.on_replacement_failed(now, waiting);
  }
  /// Lets time pass up to the next step, for at most so long.
  Step next(Duration limit = 1h) {
    const TimePoint end = now + limit;
    while (const auto due = detector.next_deadline()) {
      if (*due > end) break;
      now = std::max(now, *due);
      if (const Step step = look(); step != Step::none) return step;
    }
    now = end;
    return Step::none;
  }
};

TEST_CASE("With estimated traffic a connection has longer to show progress, and a mere write is none") {
  const TimePoint start = TimePoint{} + 1h;
  SilenceDetector detector;
  TrafficEstimate estimate;
  const auto step_at = [&](Duration time) { return detector.advance_to(start + time, estimate.at(start + time), 1); };
  estimate.on_received(start);
  detector.on_request(start);
  REQUIRE(step_at(750ms) == Step::ask);
  REQUIRE(step_at(1250ms) == Step::dial);
  detector.on_replacement_ready(start + 1300ms);
  estimate.on_written();
  estimate.on_write_blocked();
  REQUIRE(step_at(3s) == Step::none);

  SECTION("nothing happens") { CHECK(step_at(4s) == Step::replace); }
  SECTION("data arrives") {
    estimate.on_received(start + 3s);
    CHECK(step_at(4s) == Step::keep);
  }
  SECTION("the full send buffer has room again") {
    estimate.on_written();
    CHECK(step_at(4s) == Step::keep);
  }
}

TEST_CASE("A connection that says nothing is replaced within two seconds of the first unanswered request") {
  World world;
  world.request();
  const TimePoint first = world.now;
  CHECK(world.next() == Step::ask);
  CHECK(world.next() == Step::dial);
  world.detector.on_replacement_ready(world.now);
  CHECK(world.next() == Step::replace);
  CHECK(world.now - first < 2s);
}

TEST_CASE("Requests that were given up count as unanswered") {
  World world;
  world.request();
  world.waiting = 0;
  CHECK(world.next() == Step::ask);
  CHECK(world.next() == Step::dial);
}

TEST_CASE("A peer that falls silent after its requests were given up is asked once") {
  World world;
  world.request();
  world.now += 500ms;
  REQUIRE(world.hear() == Step::none);
  world.waiting = 0;
  REQUIRE(world.next() == Step::ask);
  CHECK(world.now - world.heard == SilenceDetector::shortest_limit);
  CHECK(world.hear() == Step::none);
  CHECK_FALSE(world.detector.next_deadline());
}

TEST_CASE("A connection on which nobody waits is never looked at") {
  World world;
  CHECK_FALSE(world.detector.next_deadline());
  world.request();
  CHECK(world.answer() == Step::none);
  CHECK_FALSE(world.detector.next_deadline());
}

TEST_CASE("The silence begins with the last bytes that came") {
  World world;
  world.request();
  world.request();
  world.now += 700ms;
  CHECK(world.answer() == Step::none);
  CHECK(world.next(740ms) == Step::none);
  CHECK(world.next(20ms) == Step::ask);
}

TEST_CASE("A peer that is only slow keeps its connection, and is asked less and less often") {
  World world;
  world.request();
  int asked = 0;
  const TimePoint end = world.now + 5min;
  while (world.now < end) {
    const Step step = world.next(end - world.now);
    if (step == Step::none) break;
    REQUIRE(step == Step::ask);
    ++asked;
    CHECK(world.hear() == Step::none);
  }
  CHECK(asked <= 3);

  SECTION("until it has answered a request") {
    world.request();
    CHECK(world.answer() == Step::none);
    CHECK(world.next(760ms) == Step::ask);
  }
}

// A load balancer accepts at once, also what it leads to a machine that is gone.
TEST_CASE("If the first new connection is silent too, the second one takes over within three seconds") {
  World world;
  world.request();
  const TimePoint first = world.now;
  REQUIRE(world.next() == Step::ask);
  REQUIRE(world.next() == Step::dial);
  world.hear_nothing_on_replacement();
  CHECK(world.next(0s) == Step::dial);
  world.detector.on_replacement_ready(world.now);
  CHECK(world.next() == Step::replace);
  CHECK(world.now - first < 3s);
}

TEST_CASE("A peer that is frozen keeps its connection, and is dialled less and less often") {
  World world;
  world.request();
  const TimePoint first = world.now;
  REQUIRE(world.next() == Step::ask);
  int dialled = 0;
  const auto dial_until = [&](TimePoint end) {
    while (world.now < end && world.next(end - world.now) == Step::dial) {
      ++dialled;
      world.hear_nothing_on_replacement();
    }
    return dialled;
  };
  CHECK(dial_until(first + 10s) == 2);
  CHECK(dial_until(first + 60s) <= 5);
  CHECK(world.answer() == Step::none);
}

TEST_CASE("A peer that is out of reach is dialled until it is back") {
  World world;
  world.request();
  world.traffic.unreachable = true;
  REQUIRE(world.next() == Step::ask);
  for (int i = 0; i < 60; ++i) {
    REQUIRE(world.next(500ms) == Step::dial);
    world.hear_nothing_on_replacement();
  }
}

TEST_CASE("A peer that answers on its connection again keeps it, and the other one is dropped") {
  World world;
  world.request();
  REQUIRE(world.next() == Step::ask);
  REQUIRE(world.next() == Step::dial);
  SECTION("if it answers on the old one first") { CHECK(world.answer() == Step::keep); }
  SECTION("if it answers on the new one first") {
    world.detector.on_replacement_ready(world.now);
    world.now += 100ms;
    CHECK(world.answer() == Step::keep);
  }
}

TEST_CASE("A peer that is heard but does not receive anything is replaced") {
  World world;
  world.traffic.unreachable = true;
  world.request();
  world.heard = world.now + 700ms;
  REQUIRE(world.next() == Step::ask);
  REQUIRE(world.next() == Step::dial);
  world.detector.on_replacement_ready(world.now);
  CHECK(world.hear() == Step::none);
  SECTION("by the connection on which it does") { CHECK(world.next() == Step::replace); }
  SECTION("unless it receives again") {
    world.traffic.unreachable = false;
    CHECK(world.look() == Step::keep);
  }
}

TEST_CASE("A peer that is gone is dialled again as long as there are requests for it") {
  World world;
  world.request();
  REQUIRE(world.next() == Step::ask);
  REQUIRE(world.next() == Step::dial);
  world.detector.on_replacement_failed(world.now, world.waiting);
  CHECK(world.next(400ms) == Step::none);
  CHECK(world.next(200ms) == Step::dial);
  world.waiting = 0;
  world.detector.on_replacement_failed(world.now, world.waiting);
  CHECK(world.next() == Step::none);
  world.request();
  CHECK(world.next(0s) == Step::dial);
}

TEST_CASE("A large request that arrives slowly is no silence") {
  World world;
  world.request();
  world.traffic.sending = true;
  REQUIRE(world.next() == Step::ask);
  world.traffic.acknowledged += 1000;
  CHECK(world.next(740ms) == Step::none);
  CHECK(world.next(2s) != Step::dial);
}

TEST_CASE("Without TCP statistics from the system no connection is replaced") {
  World world;
  world.request();
  world.now += 1s;
  CHECK(world.detector.advance_to(world.now, std::nullopt, 1) == Step::none);
  CHECK_FALSE(world.detector.next_deadline());
}

}  // namespace
}  // namespace norikv::transport::tcp::tcp_silence_test
