#include "core/openings/opening_lock.hpp"

#include "support/catch.hpp"
#include "util/own_keys.hpp"

namespace norikv::core::opening_lock_test {

using namespace std::chrono_literals;
using State = LockValue::State;
using Status = OwnAnswer::Status;

namespace {

/// One client's lock, and the key on a server that answers at once.
struct World {
  explicit World(OpeningLock::Role role = OpeningLock::Role::takes) : lock("me", role, random) {}

  void store(const std::string& value) { key = Entry{value, Version{0, ++index}}; }
  void store(const LockValue& value) { store(encode(value)); }
  [[nodiscard]] LockValue stored() const { return decode_lock_value(key.value().value); }

  OwnAnswer serve(const OwnRequest& request) {
    if (request.method == wire::Method::get) {
      ++reads;
      return {read_status, key};
    }
    writes.push_back(request);
    if (request.if_match && request.if_match != key.value().version) return {Status::refused};
    if (write_status == Status::ok && !drops_writes) store(request.value);
    return {write_status};
  }
  /// Serves the next request, which must be due.
  void step() { lock.on_answer(serve(lock.next_request(situation, now).value()), now); }
  /// Serves all requests that are due within this time.
  void run(Duration time = 0s) {
    for (const TimePoint end = now + time;;) {
      while (const std::optional<OwnRequest> request = lock.next_request(situation, now))
        lock.on_answer(serve(*request), now);
      if (now == end) return;
      now = std::min(lock.next_deadline().value_or(end), end);
    }
  }
  /// Takes the lock, and sends an opening.
  void open() {
    run();
    REQUIRE(lock.is_held(now));
    situation.has_waiters = false;
    situation.oldest_opening = now;
  }

  util::Random random{1};
  OpeningLock lock;
  OpeningLock::Situation situation{.has_waiters = true, .operations = 1};
  TimePoint now{1h};
  std::optional<Entry> key;
  std::uint64_t index = 0;
  Status read_status = Status::ok;
  Status write_status = Status::ok;
  bool drops_writes = false;
  int reads = 0;
  std::vector<OwnRequest> writes;
};

}  // namespace

TEST_CASE("The lock permits an opening only after two writes were read back, and is released after it") {
  World world;
  for (int request = 0; request < 5; ++request) {
    CHECK_FALSE(world.lock.permits(world.now));
    world.step();
  }
  world.open();
  world.run();
  CHECK(world.stored().state == State::held);
  world.situation.oldest_opening.reset();
  world.run();
  CHECK(world.stored().state == State::free);
  CHECK_FALSE(world.lock.permits(world.now));
  CHECK_FALSE(world.lock.is_busy());
  CHECK(world.writes.size() == 3);
}

// Otherwise the write of a client that was paused after its read would overwrite the holder.
TEST_CASE("Each write of the lock has the version that was read, or the idempotency key of all creators") {
  World world;
  world.run();
  CHECK(world.writes.at(0).idempotency_key == std::string{util::lock_key} + "/0");
  CHECK(world.writes.at(1).if_match == Version{0, 1});
}

TEST_CASE("A creation that the server has lost is repeated under the next idempotency key") {
  World world;
  world.drops_writes = true;
  world.run();
  world.drops_writes = false;
  world.run(100ms);
  CHECK(world.writes.at(1).idempotency_key == std::string{util::lock_key} + "/1");
  CHECK(world.lock.is_held(world.now));
}

TEST_CASE("A client whose claim was overwritten waits") {
  World world;
  world.step();
  world.step();
  world.store({State::claimed, "other", 1});
  world.run(1s);
  CHECK(world.writes.size() == 1);
  CHECK_FALSE(world.lock.permits(world.now));
}

TEST_CASE("A client waits for as long as the holder renews the lock") {
  World world{GENERATE(OpeningLock::Role::takes, OpeningLock::Role::only_obeys)};
  for (std::uint64_t write = 1; write <= 60; ++write) {
    world.store({State::held, "other", write});
    world.run(1s);
    REQUIRE_FALSE(world.lock.permits(world.now));
  }
  CHECK(world.writes.empty());
  world.store({State::free, "other", 61});
  world.run(OpeningLock::poll_interval);
  CHECK(world.lock.permits(world.now));
}

TEST_CASE("A lock whose value stays the same is taken over, after the holder has had time to get it back") {
  World world;
  world.store({State::held, "other", 7});
  world.run(OpeningLock::lease - 1ms);
  CHECK(world.writes.empty());
  world.run(OpeningLock::takeover_pause);
  CHECK(world.stored().state == State::claimed);
  const bool holder_returns = GENERATE(false, true);
  if (holder_returns) world.store({State::held, "other", 8});
  world.run(1ms);
  CHECK(world.lock.permits(world.now) == !holder_returns);
}

TEST_CASE("A pause of the server or the client does not count as the holder's silence") {
  World world;
  world.store({State::held, "other", 7});
  world.run();
  world.now += 1min;
  world.run();
  CHECK(world.writes.empty());
}

TEST_CASE("The holder renews the lock through an opening of a minute, and gets it back from a claim") {
  World world;
  world.open();
  for (int second = 0; second < 60; ++second) {
    const std::uint64_t before = world.stored().write;
    world.run(1s);
    REQUIRE(world.stored().write > before);
  }
  CHECK(world.lock.permits(world.now));
  CHECK(world.lock.has_slow_opening());
  world.store({State::claimed, "other", 1});
  world.run(OpeningLock::takeover_pause - 1ms);
  CHECK(world.stored().owner == "me");
}

TEST_CASE("A holder that was frozen sends no opening before it has renewed the lock") {
  World world;
  world.open();
  world.now += OpeningLock::lease + OpeningLock::takeover_pause;
  CHECK_FALSE(world.lock.permits(world.now));
  world.store({State::held, "other", 2});
  world.situation.has_waiters = true;
  world.run(1s);
  CHECK_FALSE(world.lock.permits(world.now));
  CHECK(world.stored().owner == "other");
}

TEST_CASE("After a restart the holder reads and renews the lock before it sends an opening") {
  World world;
  world.open();
  world.lock.on_possible_restart();
  world.situation = {.has_waiters = true, .operations = 1};
  world.step();
  CHECK_FALSE(world.lock.permits(world.now));
  world.run();
  CHECK(world.lock.permits(world.now));
}

TEST_CASE("A client with further operations keeps the lock between openings, but not while it is idle") {
  World world;
  world.situation.operations = 2;
  world.open();
  world.situation.oldest_opening.reset();
  world.run(OpeningLock::linger / 2);
  CHECK(world.lock.is_held(world.now));
  const bool is_idle = GENERATE(false, true);
  if (is_idle) world.situation.operations = 0;
  world.run(is_idle ? OpeningLock::longest_idle_time : OpeningLock::linger / 2);
  CHECK(world.stored().state == State::free);
}

TEST_CASE("A client that always needs the lock lets others have it after its turn") {
  World world;
  world.run(OpeningLock::longest_turn + OpeningLock::poll_interval);
  CHECK(world.stored().state == State::free);
  world.run(1s);
  CHECK(world.lock.is_held(world.now));
}

TEST_CASE("A client that can't take the lock goes on without it, and says so once") {
  World world;
  const auto problem = GENERATE(OpeningLock::Problem::denied, OpeningLock::Problem::failing);
  const bool of_reads = GENERATE(false, true);
  const Status status = problem == OpeningLock::Problem::denied ? Status::denied : Status::refused;
  (of_reads ? world.read_status : world.write_status) = status;
  world.run(OpeningLock::max_refused_reads * OpeningLock::poll_interval);
  CHECK(world.lock.permits(world.now));
  CHECK_FALSE(world.lock.is_busy());
  CHECK(world.lock.take_problem() == problem);
  world.run(1s);
  CHECK_FALSE(world.lock.take_problem());
}

TEST_CASE("A shard 0 that stores nothing delays a client only briefly, even if the lock was left held") {
  World world;
  world.store({State::held, "other", 7});
  world.drops_writes = true;
  world.run(OpeningLock::lease + 1s);
  CHECK(world.lock.permits(world.now));
  CHECK(world.writes.size() == OpeningLock::max_failed_writes);
}

TEST_CASE("A holder that can't reach the server lets its program end") {
  World world;
  world.open();
  world.situation = {};
  world.read_status = Status::unreached;
  world.write_status = Status::unreached;
  world.run(OpeningLock::lease + OpeningLock::poll_interval);
  CHECK_FALSE(world.lock.is_busy());
  CHECK_FALSE(world.lock.next_deadline());
}

TEST_CASE("A slow election of shard 0 does not make a client give up the lock") {
  World world;
  world.read_status = Status::refused;
  world.run(1s);
  CHECK_FALSE(world.lock.awaits_first_read());  // Operations would repeat the read without a pause.
  world.read_status = Status::ok;
  world.run(OpeningLock::poll_interval);
  CHECK(world.lock.is_held(world.now));
}

TEST_CASE("A read that was denied before the first view is tried again") {
  World world;
  world.read_status = Status::denied;
  world.run();
  world.lock.on_view(true);
  CHECK_FALSE(world.lock.permits(world.now));
}

TEST_CASE("Without a view a client waits for one, then takes the lock, and in the end only obeys it") {
  World world;
  world.situation.has_view = false;
  world.run(OpeningLock::longest_wait_for_view / 2);
  CHECK(world.writes.empty());
  const bool is_refused = GENERATE(false, true);
  if (is_refused) world.lock.on_stream_refused();
  world.run(is_refused ? 0s : OpeningLock::longest_wait_for_view / 2);
  CHECK(world.lock.is_held(world.now));
  world.run(OpeningLock::longest_time_without_view + OpeningLock::longest_turn);
  CHECK(world.lock.take_problem() == OpeningLock::Problem::no_views);
  CHECK(world.stored().state == State::free);
  CHECK(world.lock.permits(world.now));
}

TEST_CASE("A number that is proven later is recorded once, and only by a client that has held the lock") {
  World world;
  const bool has_held = GENERATE(true, false);
  if (has_held) world.open();
  world.situation = {};
  world.run(2s);
  const std::size_t before = world.writes.size();
  world.situation = {.record = {4}, .has_proof = true};
  world.run(2s);
  CHECK(world.writes.size() - before == (has_held ? 1 : 0));
  if (has_held) CHECK(world.stored() == LockValue{State::free, "me", 4, {4}});
}

}  // namespace norikv::core::opening_lock_test
