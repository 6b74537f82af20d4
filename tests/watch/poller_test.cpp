#include "watch/poller.hpp"

#include <algorithm>
#include <set>
#include <utility>

#include "support/catch.hpp"

namespace norikv::watch_poller_test {

using namespace std::chrono_literals;
using watch::OpeningDelay;
using watch::Poller;

/// A poller on a virtual clock. The hash of a key is its first letter, and `closed` takes each hash for a shard.
struct World final : watch::Server {
  explicit World(std::uint64_t seed = 1) : poller(*this, seed) {}

  [[nodiscard]] bool awaits_listing(std::uint64_t hash) const override {
    return closed.contains(static_cast<char>(hash));
  }
  [[nodiscard]] std::uint32_t total_shards() const override { return 1; }
  [[nodiscard]] std::uint64_t progress() const override { return openings; }
  [[nodiscard]] std::optional<Error> failure_of(const Poller::Key& /*key*/) const override { return failure; }
  void test(Duration /*timeout*/, TimePoint /*now*/) override { ++tests; }

  watch::SubscriberId subscribe(const std::string& key, Duration interval = 1s) {
    return poller.try_subscribe(key, static_cast<std::uint64_t>(key[0]), interval, watch::Start::at_random, now)
        .value();
  }
  Poller::Key* start() {
    if (std::exchange(answered_tests, tests) < tests) poller.on_test_result(failure, now);
    return poller.try_start(limit, now);
  }
  /// Advances to the next poll, as a driver would. Null if there is none within `time`.
  Poller::Key* next(Duration time = 1h) {
    for (const TimePoint end = now + time;;) {
      if (Poller::Key* key = start()) return key;
      const TimePoint deadline = poller.next_deadline(limit).value_or(TimePoint::max());
      REQUIRE(deadline > now);
      now = std::min(deadline, end);
      if (deadline > end) return nullptr;
    }
  }
  void answer(Poller::Key* key, const char* value, std::uint64_t index = 1) {
    REQUIRE(key != nullptr);
    poller.on_result(*key, value != nullptr ? std::optional{Entry{value, {0, index}}} : std::nullopt, now);
  }
  void fail(Poller::Key* key) {
    REQUIRE(key != nullptr);
    Error error;
    error.code = ErrorCode::server_error;
    poller.on_result(*key, tl::make_unexpected(error), now);
  }
  /// Each as "subscriber change before>after;", with "-" for no entry.
  std::string events() {
    std::string text;
    for (const auto& [subscriber, event] : poller.take_notices()) {
      text.append(std::to_string(subscriber)).append(" ").append(to_string(event->change)).append(" ");
      text.append(event->before ? event->before->value : "-").append(">");
      text.append(event->after ? event->after->value : "-").append(";");
      CHECK(event->error.has_value() == (event->change == KeyChange::interrupted));
      if (event->error) cause = event->error->cause;
    }
    return text;
  }
  /// Watches "k", which has been read as "a".
  void settle() {
    subscribe("k");
    answer(start(), "a");
    events();
  }

  Poller poller;
  TimePoint now = TimePoint{} + 1h;
  std::size_t limit = 4;
  std::set<char> closed;
  std::optional<Error> failure;  // of every get that is under way
  ErrorCause cause{};            // of the last interruption
  int tests = 0, answered_tests = 0;
  std::uint64_t openings = 0;
};

TEST_CASE("A watch gives the current state, and then each change of bytes or existence") {
  World world;
  world.subscribe("k");
  world.answer(world.start(), nullptr);
  CHECK(world.events() == "1 current ->-;");
  for (const char* value : {"", "a", "a"}) world.answer(world.next(), value);
  CHECK(world.events() == "1 created ->;1 updated >a;");
  world.answer(world.next(), "a", 7);
  CHECK(world.events().empty());
  for (int i = 0; i < 2; ++i) world.answer(world.next(), nullptr);
  CHECK(world.events() == "1 removed a>-;");
}

TEST_CASE("A later subscriber gets its first state from a poll that began after it") {
  World world;
  world.settle();
  Poller::Key* const older = world.next();
  world.subscribe("k");
  CHECK(world.start() == nullptr);
  world.answer(older, "b");
  CHECK(world.events() == "1 updated a>b;");
  world.answer(world.start(), "c");
  CHECK(world.events() == "1 updated b>c;2 current c>c;");
}

TEST_CASE("A key is polled once, at the shortest interval of its subscriptions less a jitter") {
  World world;
  world.subscribe("k", 10s);
  const auto frequent = world.subscribe("k", 1s);
  const auto check_gaps = [&](Duration interval) {
    world.answer(world.next(), "a");
    std::set<Duration> gaps;
    for (int i = 0; i < 100; ++i) {
      const TimePoint last = world.now;
      world.answer(world.next(), "a");
      gaps.insert(world.now - last);
    }
    CHECK(*gaps.begin() >= interval * 85 / 100);
    CHECK(*gaps.rbegin() <= interval);
    CHECK(gaps.size() > 5);
  };
  check_gaps(1s);
  world.poller.unsubscribe(frequent);
  check_gaps(10s);
}

TEST_CASE("A write causes a poll at once, or after the poll in flight") {
  World world;
  world.settle();
  world.poller.on_written('x', world.now);
  CHECK(world.start() == nullptr);
  world.poller.on_written('k', world.now);
  Poller::Key* const key = world.start();
  for (int i = 0; i < 3; ++i) world.poller.on_written('k', world.now);
  CHECK(world.start() == nullptr);
  world.answer(key, "b");
  world.answer(world.start(), "c");
  CHECK(world.start() == nullptr);
}

TEST_CASE("Polls stay within their limit, take turns, and are not made up for") {
  World world;
  world.limit = 1;
  for (const char* key : {"a", "b", "b2"}) world.subscribe(key);
  Poller::Key* const slow = world.start();
  CHECK(world.next(1min) == nullptr);
  world.answer(slow, "x");
  std::string polled;
  while (Poller::Key* key = world.start()) {
    polled += key->name() + " ";
    world.answer(key, "x");
  }
  CHECK(polled == "b b2 a ");
}

TEST_CASE("Polls give way to the operations of the program, except for one") {
  CHECK(watch::poll_limit({}, 0) == 128);
  CHECK(watch::poll_limit({}, 896) == 128);
  CHECK(watch::poll_limit({}, 897) == 1);
  CHECK(watch::poll_limit({.operations = 10}, 10) == 1);
  CHECK(watch::poll_limit({.in_flight_per_node = 32}, 0) == 4);
  CHECK(watch::poll_limit({.in_flight_per_node = 1}, 0) == 1);
}

TEST_CASE("An outage is reported once with the last state, and then its end and what has changed") {
  World world;
  world.settle();
  world.fail(world.next());
  world.answer(world.next(), "a");
  CHECK(world.events().empty());
  for (int i = 0; i < 5; ++i) world.fail(world.next());
  CHECK(world.events() == "1 interrupted a>a;");
  world.subscribe("k");
  CHECK(world.events() == "2 interrupted ->-;");
  world.answer(world.next(), "b");
  CHECK(world.events() == "1 resumed a>a;2 resumed ->-;1 updated a>b;2 current b>b;");
}

TEST_CASE("After an outage a poll waits until its shard is open") {
  World world;
  world.settle();
  Poller::Key* const in_flight = GENERATE(false, true) ? world.next() : nullptr;
  world.closed = {'k', 'n'};
  if (in_flight != nullptr) world.fail(in_flight);
  CHECK(world.next(2s) == nullptr);
  CHECK(world.events() == "1 interrupted a>a;");

  CHECK(world.cause == ErrorCause::shard_opening);

  // Neither a write nor a new key ends the wait, and the new key does not share it.
  world.poller.on_written('k', world.now);
  world.subscribe("n", 1h);
  world.answer(world.start(), "x");
  CHECK(world.next(2s) == nullptr);
  CHECK(world.events() == "2 current x>x;");
  world.closed.erase('k');
  world.answer(world.next(Poller::check_interval), "a", 9);
  CHECK(world.events() == "1 resumed a>a;");
}

TEST_CASE("If nobody opens the shard, a poll does after a long random time, and waits again if it fails") {
  std::set<Duration> waits;
  for (std::uint64_t seed = 0; seed < 20; ++seed) {
    World world{seed};
    world.settle();
    Poller::Key* key = world.next();
    world.closed = {'k'};
    for (int i = 0; i < 2; ++i) {
      world.fail(key);
      const TimePoint failed = world.now;
      key = world.next();
      waits.insert(world.now - failed);
    }
  }
  CHECK(*waits.begin() >= OpeningDelay::shortest);
  CHECK(*waits.rbegin() <= OpeningDelay::longest + Poller::check_interval);
  CHECK(*waits.rbegin() - *waits.begin() > 30s);
}

TEST_CASE("Polls open no shard while another program is opening them, but do not wait for ever") {
  World world;
  world.settle();
  world.closed = {'k'};
  const TimePoint began = world.now;
  while (world.now < began + 1h && world.next(4s) == nullptr) ++world.openings;
  CHECK(world.now - began > OpeningDelay::restarts_for);
  CHECK(world.now - began < OpeningDelay::restarts_for + OpeningDelay::longest + 2s);
}

TEST_CASE("A key that has never been read does not wait for its shard, however often its polls fail") {
  World world;
  world.closed = {'k'};
  world.subscribe("k");
  for (int i = 0; i < 5; ++i) world.fail(world.next(1s));
  world.answer(world.next(1s), "a");
  CHECK(world.events() == "1 interrupted ->-;1 resumed ->-;1 current a>a;");
}

TEST_CASE("An interruption has the cause of a get, whether the key waits, is polled, or finds no room") {
  World world;
  world.limit = 1;
  world.settle();
  world.failure.emplace().cause = ErrorCause::connection_refused;
  std::string expected = "1 interrupted a>a;";
  if (GENERATE(true, false)) {
    world.closed = {'k'};
  } else {
    REQUIRE(world.next() != nullptr);
    world.subscribe("other");
    expected += "2 interrupted ->-;";
  }
  CHECK(world.next(1700ms) == nullptr);
  CHECK(world.events() == expected);
  CHECK(world.cause == ErrorCause::connection_refused);
  CHECK(world.tests <= 1);
}

TEST_CASE("A poll that is only slow is no interruption") {
  World world;
  world.settle();
  Poller::Key* const slow = world.next();
  CHECK(world.next(4s) == nullptr);
  world.answer(slow, "b");
  CHECK(world.events() == "1 updated a>b;");
}

TEST_CASE("Polls in flight are limited by the size of their last values, unless they fail") {
  World world;
  world.limit = 128;
  const std::string large(watch::ByteWindow::queued_bytes / 2, 'x');
  for (const char* key : {"a", "b", "c", "d", "e"}) world.subscribe(key);
  for (int i = 0; i < 5; ++i) world.answer(world.next(), large.c_str());
  int in_flight = 0;
  while (world.next(2s) != nullptr) ++in_flight;
  CHECK(in_flight == 2);
  world.events();
  const bool is_election = GENERATE(true, false);
  world.failure.emplace().code = is_election ? ErrorCode::not_leader : ErrorCode::unavailable;
  while (world.next(2s) != nullptr) ++in_flight;
  CHECK(in_flight == 5);
  CHECK(world.events().empty() == is_election);
}

TEST_CASE("A key is forgotten with its last subscriber, wherever it is") {
  World world;
  world.settle();
  Poller::Key* in_flight = nullptr;
  SECTION("in the schedule") {}
  SECTION("being polled") { in_flight = world.next(); }
  SECTION("waiting for its shard") {
    world.closed = {'k'};
    CHECK(world.next(1200ms) == nullptr);
  }
  world.poller.unsubscribe(1);
  if (in_flight != nullptr) world.answer(in_flight, "b");
  CHECK(world.events().empty());
  CHECK(world.poller.keys() == 0);
  CHECK_FALSE(world.poller.next_deadline(world.limit));
}

TEST_CASE("The limit of watched keys counts keys, not subscriptions") {
  World world;
  const auto accepts = [&](std::uint64_t key) {
    return world.poller.try_subscribe(std::to_string(key), key, 1s, watch::Start::at_random, world.now).has_value();
  };
  std::size_t accepted = 0;
  for (std::uint64_t key = 0; key <= max_watched_keys; ++key) accepted += accepts(key) ? 1 : 0;
  CHECK(accepted == max_watched_keys);
  CHECK(accepts(5));
  world.poller.unsubscribe(1);
  CHECK(accepts(max_watched_keys));
}

}  // namespace norikv::watch_poller_test
