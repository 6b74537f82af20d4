#include "core/confirm/stored_writes.hpp"
#include "support/session_script.hpp"
#include "support/write_modes.hpp"

// A write is certainly lost if another one is stored under its index, however late its read-back is.
namespace norikv::core_session_shared_index_test {

using namespace norikv::test;
using namespace std::chrono_literals;
using core::Collision;
using core::StoredWrites;

namespace {

ClientOptions pipelining() {
  ClientOptions options = watched_nodes(1);
  options.total_shards = 1;
  options.writes = test::pipelined_writes;
  return options;
}

/// Two puts of new keys that overlap. Both are acknowledged, and their read-backs are too late to prove a loss.
struct Overlapping : Script {
  explicit Overlapping(std::uint64_t second_index, Write write = {}) : Script(pipelining()) {
    claims(0, {0});
    first = put(0, std::move(write));
    answer(expect(a_get), missing());
    const OnWire one = expect(a_put);
    second = put(0);
    wait(10ms);
    answer(expect(a_get), missing());
    const OnWire other = expect(a_put);
    wait(140ms);
    answer(one, written(7));
    first_read_back = expect(a_get);
    answer(other, written(second_index));
    second_read_back = expect(a_get);
    wait(100ms);
  }
  OnWire next(wire::Method method) {
    for (int i = 0; i < 300 && quiet(); ++i) wait(1ms);
    return expect(method);
  }
  void store_first() {
    answer(next(a_get), missing());
    const OnWire again = next(a_put);
    wait(150ms);
    answer(again, written(8));
    answer(expect(a_get), found("value", 8));
  }

  Submitted first, second;
  OnWire first_read_back, second_read_back;
};

/// The next hash after `key` that is in this shard of 4. `moves`: it is in another shard of 1,024.
std::uint64_t next_key(std::uint64_t key, std::uint32_t of_4, bool moves) {
  ++key;
  while (jump_hash(key, 4) != of_4 || (jump_hash(key, 1024) != of_4) != moves) ++key;
  return key;
}

StoredWrites::Write write_of(std::uint64_t key, std::uint64_t index = 7) {
  return {key, index, core::WatchId{1}, TimePoint{1s}};
}

}  // namespace

TEST_CASE("A put whose index a stored write has taken is sent again after a late read-back") {
  Overlapping script{7};
  SECTION("if the other write is confirmed first") {
    script.answer(script.second_read_back, found("value", 7));
    script.answer(script.first_read_back, missing());
  }
  SECTION("if the other write is confirmed later") {
    script.answer(script.first_read_back, missing());
    script.answer(script.second_read_back, found("value", 7));
  }
  script.store_first();
  CHECK(script.first.succeeded());
  CHECK(script.second.succeeded());
  CHECK(script.counters().writes.lost_writes_repeated.value() == 1);
}

TEST_CASE("A put whose index no stored write has taken stays unconfirmed after a late read-back") {
  const bool shares_index = GENERATE(false, true);
  Overlapping script{shares_index ? 7U : 8U};
  // A shared index proves nothing if the other write is not found either.
  script.answer(script.first_read_back, missing());
  script.answer(script.second_read_back, shares_index ? missing() : found("value", 8));
  script.wait(400ms);
  CHECK(script.quiet());
  CHECK(script.first.error().cause == ErrorCause::write_unconfirmed);
  CHECK(script.first.error().maybe_applied);
}

TEST_CASE("A time to live that ends while a put waits for a proof does not make it succeed") {
  Overlapping script{8, {.ttl = 300ms}};
  script.answer(script.first_read_back, missing());
  CHECK(script.first.pending());
  script.wait(400ms);
  CHECK(script.first.error().maybe_applied);
}

TEST_CASE("An index proves nothing once a view has shown that the number of shards is wrong") {
  Overlapping script{7};
  script.claims(0, {0, 1});
  script.answer(script.second_read_back, found("value", 7));
  script.answer(script.first_read_back, missing());
  CHECK(script.first.error().maybe_applied);
}

TEST_CASE("After a restart, only a stored write with the usual offset proves a collision") {
  StoredWrites stored;
  stored.add(write_of(1, 7), 100);
  stored.add(write_of(1, 8), 101);
  CHECK(stored.collision_of(write_of(2, 7), {1, 1}) == Collision::likely);
  for (std::uint64_t index = 9; index < 13; ++index) stored.add(write_of(1, index), 100);
  CHECK(stored.collision_of(write_of(2, 7), {1, 1}) == Collision::certain);
  CHECK(stored.collision_of(write_of(2, 8), {1, 1}) == Collision::likely);
}

TEST_CASE("The index of a put under the user's idempotency key proves nothing") {
  Overlapping script{7, {.users_idempotency = true}};
  script.answer(script.second_read_back, found("value", 7));
  script.answer(script.first_read_back, missing());
  CHECK(script.first.error().maybe_applied);
}

TEST_CASE("Writes collide only in one shard of one process, at one time") {
  const std::uint64_t key = next_key(0, 2, true), neighbour = next_key(key, 2, true);
  const core::ShardRange four{4, 4};
  StoredWrites stored;
  stored.add(write_of(key), 0);
  StoredWrites::Write write = write_of(neighbour);
  CHECK(stored.collision_of(write, four) == Collision::certain);
  SECTION("another index") { write.index = 8; }
  SECTION("another shard") { write.key = next_key(0, 3, true); }
  SECTION("another process") { write.stream = core::WatchId{2}; }
  SECTION("another time") { write.sent += 500ms; }
  CHECK(stored.collision_of(write, four) == Collision::none);
}

TEST_CASE("While the number of shards is unknown, only keys with a certain shard certainly collide") {
  const std::uint64_t stays = next_key(0, 2, false), moves = next_key(0, 2, true);
  const core::ShardRange possible_counts{4, 1024};
  StoredWrites stored;
  stored.add(write_of(stays), 0);
  stored.add(write_of(moves, 8), 0);
  CHECK(stored.collision_of(write_of(next_key(stays, 2, false)), possible_counts) == Collision::certain);
  CHECK(stored.collision_of(write_of(moves), possible_counts) == Collision::likely);
  CHECK(stored.collision_of(write_of(stays, 8), possible_counts) == Collision::likely);
}

TEST_CASE("Only the latest stored writes are remembered") {
  StoredWrites stored;
  for (std::uint64_t index = 1; index <= 10'000; ++index) stored.add(write_of(1, index), 0);
  CHECK(stored.collision_of(write_of(2, 1), {1, 1}) == Collision::none);
  CHECK(stored.collision_of(write_of(2, 7000), {1, 1}) == Collision::certain);
  CHECK(stored.collision_of(write_of(2, 10'000), {1, 1}) == Collision::certain);
}

}  // namespace norikv::core_session_shared_index_test
