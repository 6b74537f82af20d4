#include "core/openings/opening_lock.hpp"

#include <set>

#include "support/catch.hpp"
#include "util/own_keys.hpp"

namespace norikv::core::opening_lock_test {

using namespace std::chrono_literals;
using State = LockValue::State;
using Access = OpeningLock::Access;
using Status = OwnAnswer::Status;

namespace {

/// One client's lock, and the key on a server that answers reads at once.
struct World {
  explicit World(Access access = Access::takes) : lock("me", access, random) { lock.on_view(10, now); }

  void store(const std::string& value) { key = Entry{value, Version{0, ++index}}; }
  void store(const LockValue& value) { store(encode(value)); }
  [[nodiscard]] LockValue stored() const { return decode_lock_value(key.value().value); }

  OwnAnswer serve(const OwnRequest& request) {
    if (request.method == wire::Method::get) {
      ++reads;
      return {read_status, key};
    }
    writes.push_back(request);
    now += write_time;
    if (request.if_match && request.if_match != key.value().version) return {Status::refused};
    if (used_keys.contains(request.idempotency_key)) return {Status::ok};
    if (write_status == Status::ok && !drops_writes) store(request.value);
    return {write_status};
  }
  /// Serves the next request, which must be due.
  void step() { lock.on_answer(serve(lock.next_request(situation, now).value()), now); }
  /// Serves all requests that are due within this time.
  void run(Duration time = 0s) {
    for (const TimePoint end = now + time;;) {
      while (const std::optional<OwnRequest> request = lock.next_request(situation, now)) {
        const OwnAnswer answer = serve(*request);
        lock.on_answer(answer, now);
      }
      if (now >= end) return;
      now = std::min(lock.next_deadline().value_or(end), end);
    }
  }
  /// Takes the lock, and sends an opening.
  void open() {
    run();
    REQUIRE(is_held());
    situation = {.has_openings = true};
  }
  /// Like `run`, with a view each second.
  void run_with_views(Duration time) {
    for (; time > 0s; time -= 1s) {
      run(std::min<Duration>(time, 1s));
      if (time >= 1s) lock.on_view(10, now);
    }
  }
  [[nodiscard]] bool is_held() const { return lock.state() == OpeningLock::State::holding && lock.permits(now); }
  [[nodiscard]] bool is_idle() const { return lock.state() == OpeningLock::State::idle; }

  util::Random random{1};
  OpeningLock lock;
  OpeningLock::Situation situation{.is_wanted = true};
  TimePoint now{1h};
  std::optional<Entry> key;
  std::uint64_t index = 0;
  Status read_status = Status::ok;
  Status write_status = Status::ok;
  Duration write_time{};
  bool drops_writes = false;
  std::set<std::string> used_keys;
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
  world.situation.has_openings = false;
  world.run();
  CHECK(world.stored().state == State::free);
  CHECK_FALSE(world.lock.permits(world.now));
  CHECK(world.is_idle());
  CHECK(world.writes.size() == 3);
}

// Otherwise the write of a client that was paused after its read would overwrite the holder.
TEST_CASE("Each write of the lock has the version that was read, or the idempotency key of all creators") {
  World world;
  world.run();
  CHECK(world.writes.at(0).idempotency_key == std::string{util::lock_key} + "/0");
  CHECK(world.writes.at(1).if_match == Version{0, 1});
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
  World world{GENERATE(Access::takes, Access::obeys)};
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
  world.situation.is_wanted = true;
  world.run(1s);
  CHECK_FALSE(world.lock.permits(world.now));
  CHECK(world.stored().owner == "other");
}

TEST_CASE("After a restart the holder reads and renews the lock before it sends an opening") {
  World world;
  world.open();
  world.lock.on_possible_restart();
  world.situation = {.is_wanted = true};
  world.step();
  CHECK_FALSE(world.lock.permits(world.now));
  world.run();
  CHECK(world.lock.permits(world.now));
}

TEST_CASE("A holder that can't reach the server lets its program end") {
  World world;
  world.open();
  world.situation = {};
  world.read_status = Status::unreached;
  world.write_status = Status::unreached;
  world.run(OpeningLock::lease + OpeningLock::poll_interval);
  CHECK(world.is_idle());
  CHECK_FALSE(world.lock.next_deadline());
}

TEST_CASE("A slow election of shard 0 does not make a client give up the lock") {
  World world;
  world.read_status = Status::refused;
  world.run(1s);
  CHECK_FALSE(world.lock.awaits_first_read());  // Operations would repeat the read without a pause.
  world.read_status = Status::ok;
  world.run(OpeningLock::poll_interval);
  CHECK(world.is_held());
}

TEST_CASE("Without a view a client waits for one, then takes the lock, and in the end only obeys it") {
  World world;
  world.lock.on_possible_restart();
  world.run(OpeningLock::longest_wait_for_view / 2);
  CHECK(world.writes.empty());
  world.situation.is_stream_refused = GENERATE(false, true);
  world.run(world.situation.is_stream_refused ? 0s : OpeningLock::longest_wait_for_view / 2);
  CHECK(world.is_held());
  world.situation.is_wanted = false;
  world.run(OpeningLock::longest_time_without_view);
  world.situation.is_wanted = true;
  world.run();
  CHECK(world.lock.access() == Access::no_views);
  CHECK(world.stored().state == State::free);
  CHECK(world.lock.permits(world.now));
}

TEST_CASE("A lock whose epoch is far from the view's is taken over without waiting for the lease") {
  const auto [epoch, is_old] = GENERATE(table<std::uint64_t, bool>({{6, true}, {7, false}, {13, false}, {500, true}}));
  World world;
  world.store({State::held, "other", 7, epoch});
  world.run(OpeningLock::takeover_pause - 1ms);
  CHECK_FALSE(world.lock.permits(world.now));
  world.run(1ms);
  CHECK(world.is_held() == is_old);
}

TEST_CASE("An old epoch does not count against a holder that is seen to be alive, or for a client that only obeys") {
  const Access access = GENERATE(Access::takes, Access::obeys);
  World world{access};
  world.store({State::held, "other", 7, access == Access::takes ? 10U : 1U});
  world.run();
  if (access == Access::takes) world.store({State::held, "other", 8, 1});
  world.run(1s);
  CHECK(world.writes.empty());
  CHECK_FALSE(world.lock.permits(world.now));
}

TEST_CASE("A lock that has been removed many times is created again at once") {
  World world;
  for (int used = 0; used < 50; ++used)
    world.used_keys.insert(std::string{util::lock_key} + "/" + std::to_string(used));
  world.run();
  CHECK(world.is_held());
}

TEST_CASE("A shard 0 that stores nothing delays a client only briefly, even if the lock was left held") {
  World world;
  if (GENERATE(false, true)) world.store({State::held, "other", 7});
  world.drops_writes = true;
  world.write_time = server::commit_interval;
  world.run(OpeningLock::lease + 2s);
  CHECK(world.lock.permits(world.now));
  CHECK(world.writes.size() == OpeningLock::max_failed_writes);
}

TEST_CASE("A client whose writes are refused in any form goes on without the lock in less than 2 s") {
  World world;
  world.write_status = GENERATE(Status::denied, Status::rejected, Status::refused, Status::unreached);
  if (world.write_status == Status::unreached && GENERATE(false, true)) world.write_time = 600ms;  // its timeout
  world.run(1500ms);
  CHECK(world.lock.permits(world.now));
  CHECK(world.is_idle());
  CHECK(world.lock.access() == (world.write_status == Status::denied ? Access::denied : Access::failing));
}

TEST_CASE("Reads that keep failing turn the lock off in less than 2 s, but only while the node is seen to work") {
  World world;
  world.read_status = Status::unreached;
  const bool has_views = GENERATE(false, true);
  if (has_views)
    world.run_with_views(1700ms);
  else
    world.run(1min);
  CHECK(world.lock.permits(world.now) == has_views);
}

TEST_CASE("A read that is never answered turns the lock off, but one that a pause of the server delays does not") {
  World world;
  const std::optional<OwnRequest> read = world.lock.next_request(world.situation, world.now);
  const bool is_pause = GENERATE(false, true);
  world.run(is_pause ? 10s : 1s);
  world.lock.on_view(11, world.now);
  world.run(100ms);
  if (is_pause) world.lock.on_answer(world.serve(read.value()), world.now);
  world.run(500ms);
  CHECK(world.lock.access() == (is_pause ? Access::takes : Access::bypasses));
}

TEST_CASE("A lock that was never readable is bypassed after two rejections, even without views") {
  World world;
  if (GENERATE(false, true)) world.lock.on_possible_restart();
  world.read_status = GENERATE(Status::rejected, Status::denied);
  world.run(OpeningLock::poll_interval - 1ms);
  CHECK_FALSE(world.lock.permits(world.now));
  CHECK_FALSE(world.lock.awaits_first_read());  // An operation would read it again at once.
  world.run(1ms);
  CHECK(world.lock.permits(world.now));
  CHECK(world.reads == 2);
}

TEST_CASE("A lock that has been readable permits nothing during a fault of a second, however often that recurs") {
  World world;
  world.store({State::held, "other", 1, 10});
  world.run();
  const Status fault = GENERATE(Status::rejected, Status::denied, Status::refused, Status::unreached);
  for (std::uint64_t write = 2; write < 6; ++write) {
    if (write == 4) world.lock.on_possible_restart();
    world.read_status = fault;
    for (int step = 0; step < 10; ++step) {
      world.lock.on_view(10, world.now);
      world.run(OpeningLock::poll_interval);
      REQUIRE_FALSE(world.lock.permits(world.now));
    }
    world.read_status = Status::ok;
    world.store({State::held, "other", write, 10});
    world.run(OpeningLock::poll_interval);
  }
  CHECK(world.lock.access() == Access::takes);
}

TEST_CASE("A lock that has been readable is bypassed after rejections for 1.2 s, even without views") {
  World world;
  world.step();
  world.lock.on_possible_restart();
  world.read_status = GENERATE(Status::rejected, Status::denied);
  world.run(1199ms);
  CHECK_FALSE(world.lock.permits(world.now));
  world.run(1ms);
  CHECK(world.lock.permits(world.now));
}

TEST_CASE("Reads that were never sent do not make a client bypass the lock") {
  World world;
  world.read_status = Status::unsent;
  world.run_with_views(1min);
  CHECK(world.lock.access() == Access::takes);
}

namespace {

struct Bypassed : World {
  Bypassed() {
    read_status = Status::denied;
    run(OpeningLock::poll_interval);
    REQUIRE(lock.access() == Access::bypasses);
    reads = 0;
  }
};

}  // namespace

TEST_CASE("A bypassed lock is read once a second while shards are opened, and counts again when that succeeds") {
  Bypassed world;
  world.situation = {.has_openings = true};
  world.run(5s);
  CHECK(world.reads == 5);
  CHECK(world.lock.permits(world.now));
  world.read_status = Status::ok;
  world.run(1s);
  CHECK(world.lock.access() == Access::takes);
  CHECK_FALSE(world.lock.permits(world.now));
}

TEST_CASE("A lock that was bypassed long ago is read before the next opening") {
  Bypassed world;
  world.situation = {};
  world.run_with_views(10s);
  CHECK(world.reads == 0);
  CHECK_FALSE(world.lock.permits(world.now));
  world.situation.is_wanted = true;
  world.step();
  CHECK(world.lock.permits(world.now));
}

TEST_CASE("A bypassed lock permits nothing after a new token or a possible restart") {
  Bypassed world;
  if (GENERATE(false, true))
    world.lock.forget_failed_reads();
  else
    world.lock.on_possible_restart();
  CHECK_FALSE(world.lock.permits(world.now));
  CHECK(world.lock.awaits_first_read());
}

TEST_CASE("A read that was denied before the first view is tried again") {
  World world;
  world.lock.on_possible_restart();
  world.read_status = Status::denied;
  world.run(OpeningLock::poll_interval);
  REQUIRE(world.lock.permits(world.now));
  world.lock.on_view(0, world.now);
  CHECK_FALSE(world.lock.permits(world.now));
}

TEST_CASE("A short fault of its writes turns the lock off for no more than about 10 s") {
  World world;
  world.write_status = GENERATE(Status::denied, Status::rejected, Status::refused);
  world.run_with_views(2s);
  REQUIRE(world.lock.access() != Access::takes);
  const std::size_t writes = world.writes.size();
  world.run_with_views(30s);
  CHECK(world.writes.size() <= writes + 3);

  world.write_status = Status::ok;
  world.run_with_views(12s);
  CHECK(world.is_held());
}

TEST_CASE("A holder goes on renewing the lock for its openings after a short fault") {
  World world;
  world.open();
  const bool is_of_reads = GENERATE(false, true);
  (is_of_reads ? world.read_status : world.write_status) = Status::denied;
  world.run_with_views(3s);
  REQUIRE(world.lock.access() != Access::takes);
  world.read_status = world.write_status = Status::ok;
  world.run_with_views(2s);
  CHECK(world.is_held());
  world.situation.has_openings = false;
  world.run();
  CHECK(world.stored().state == State::free);
}

TEST_CASE("A denied client tries the lock again each second, but only while an operation is left to others") {
  World world;
  world.write_status = Status::denied;
  world.run_with_views(3s);
  REQUIRE(world.lock.access() == Access::denied);
  CHECK(world.writes.size() == 1);

  world.situation.is_left_to_others = true;
  world.run(3s);
  CHECK(world.writes.size() == 5);

  world.write_status = Status::unreached;
  world.run_with_views(10s);
  CHECK(world.lock.access() == Access::denied);

  world.write_status = Status::ok;
  world.run_with_views(2s);
  CHECK(world.lock.access() == Access::takes);
  CHECK(world.is_held());
}

TEST_CASE("A client that was denied once stops waiting for others if the server acknowledges and drops its writes") {
  World world;
  world.write_status = Status::denied;
  world.run_with_views(1s);
  REQUIRE(world.lock.access() == Access::denied);

  world.situation.is_left_to_others = true;
  world.write_status = Status::ok;
  world.write_time = 100ms;
  world.drops_writes = true;
  world.run_with_views(5s);
  CHECK(world.lock.access() == Access::failing);
}

}  // namespace norikv::core::opening_lock_test
