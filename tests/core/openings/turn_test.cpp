#include "core/openings/turn.hpp"

#include <set>

#include <norikv/routing.hpp>

#include "support/catch.hpp"

namespace norikv::core::turn_test {

using namespace std::chrono_literals;

namespace {

/// The holder of the lock, and a server that opens a shard at once.
struct World {
  World(std::uint32_t of_server, std::optional<std::uint32_t> recorded, bool stays = true)
      : total(of_server), program{.stays = stays, .old_at = TimePoint{1h} + Turn::old_age} {
    shards.on_lock(0, recorded, true);
    show();
    turn.update({.holds_lock = true}, now);
  }

  void read_keys() {
    while (const std::optional<std::string> key = turn.take_key(now)) {
      const bool opens = open.insert(shard_of(*key, total)).second;
      if (!opens) shards.on_served(0, key_hash(*key), now, now);
      turn.on_answer(key_hash(*key), opens ? OwnAnswer::Status::refused : OwnAnswer::Status::ok);
    }
  }
  void show() {
    wire::LeaderView view;
    view.epoch = ++epoch;
    for (const std::uint32_t shard : open) view.shards.push_back({shard});
    shards.on_view(0, view, true, now += 1s);
  }

  const std::uint32_t total;
  const Turn::Program program;
  Environment env{{}, 1};
  ShardKnowledge shards{GivenShards{}};
  Openings openings{env, shards};
  Turn turn{shards, openings, program, 0};
  std::set<std::uint32_t> open{0};
  std::uint64_t epoch = 0;
  TimePoint now{1h};
};

}  // namespace

TEST_CASE("A turn opens all shards of a small server, and lasts until a missing or wrong record is corrected") {
  const std::uint32_t total = GENERATE(1U, 4U, 7U, 32U);
  const auto recorded = GENERATE(as<std::optional<std::uint32_t>>{}, std::nullopt, 2, 9);
  CAPTURE(total, recorded);
  World world{total, recorded};
  world.read_keys();
  CHECK(world.open.size() == total);
  CHECK(world.turn.number().value_or(total) >= total);
  world.show();
  CHECK(world.turn.wants_lock(world.now));
  world.show();
  CHECK(world.turn.number() == total);
  CHECK_FALSE(world.turn.wants_lock(world.now));
}

TEST_CASE("With a right record a turn waits for no view") {
  const std::uint32_t total = GENERATE(4U, 32U, 64U);
  World world{total, total};
  world.read_keys();
  CHECK(world.turn.number() == total);
  CHECK_FALSE(world.turn.wants_lock(world.now));
  CHECK(world.open.size() <= (total == 64 ? 3 : total));
}

TEST_CASE("With a record a young program opens no shard beside its own, and waits for no proof") {
  const auto [total, recorded] = GENERATE(table<std::uint32_t, std::uint32_t>({{4, 4}, {32, 32}, {64, 64}, {4, 9}}));
  World world{total, recorded, false};
  world.read_keys();
  CHECK(world.open == std::set{0U});
  CHECK_FALSE(world.turn.wants_lock(world.now));
}

TEST_CASE("A young program opens all shards if the record is missing or too small") {
  World world{7, GENERATE(as<std::optional<std::uint32_t>>{}, std::nullopt, 2), false};
  world.read_keys();
  CHECK(world.open.size() == 7);
}

TEST_CASE("An old program takes a turn for the shards that are still closed, also if it has had none") {
  World world{4, 4, false};
  world.read_keys();
  Turn first_turn{world.shards, world.openings, world.program, 0};
  Turn& turn = GENERATE(false, true) ? first_turn : world.turn;
  const bool are_all_open = GENERATE(false, true);
  world.open = are_all_open ? std::set{0U, 1U, 2U, 3U} : std::set{0U, 2U};
  world.show();
  turn.update({}, world.program.old_at - 1ms);
  CHECK_FALSE(turn.wants_lock(world.program.old_at - 1ms));
  turn.update({}, world.program.old_at);
  CHECK(turn.wants_lock(world.program.old_at) == !are_all_open);
}

TEST_CASE("Without a record a turn on a large server opens one shard, and leaves the number to a search") {
  World world{GENERATE(33U, 1024U), std::nullopt};
  world.read_keys();
  CHECK(world.open == std::set{0U, 32U});
  CHECK(world.turn.needs_search());
  CHECK(world.turn.wants_lock(world.now));
  CHECK_FALSE(world.turn.wants_lock(world.now + Turn::longest_time));
}

TEST_CASE("The user's shard is opened before the others, which wait for a while if that was slow") {
  World world{4, 4};
  REQUIRE(world.turn.take_key(world.now));
  const TimePoint sent = world.now;
  world.openings.set_shards(CallId{1}, 0, sent, {2});
  CHECK_FALSE(world.turn.take_key(world.now));
  const bool is_slow = GENERATE(false, true);
  world.now += is_slow ? 2s : 50ms;
  CHECK(world.turn.has_slow_opening(world.now) == is_slow);
  static_cast<void>(world.openings.end(CallId{1}));
  world.turn.on_opening_end(sent, world.now);
  CHECK(world.turn.wants_lock(world.now) == !is_slow);
  world.turn.update({}, world.now);
  CHECK(world.turn.wants_lock(world.now + 1s));
}

TEST_CASE("A turn opens a few shards at once, and one at a time after a slow opening") {
  World world{32, 32};
  REQUIRE(world.turn.take_key(world.now));
  const bool was_slow = GENERATE(false, true);
  world.turn.on_opening_end(world.now - (was_slow ? 1s : 50ms), world.now);
  world.now += 1s;
  std::uint32_t in_flight = 0;
  while (world.turn.take_key(world.now)) {
    ++in_flight;
    world.openings.set_shards(CallId{in_flight}, 0, world.now, {in_flight});
  }
  CHECK(in_flight == (was_slow ? 1 : 4));
}

TEST_CASE("A holder that opens shards one at a time lets others have the lock after its turn, and goes on later") {
  World world{32, 32};
  world.turn.on_opening_end(world.now - 1s, world.now);
  const TimePoint end = world.now + Turn::longest_time;
  world.now += 1s;
  for (; world.now < end; world.now += 400ms) {
    REQUIRE(world.turn.take_key(world.now));
    world.turn.on_opening_end(world.now, world.now + 400ms);
  }
  CHECK_FALSE(world.turn.wants_lock(world.now));
  world.turn.update({}, world.now);
  CHECK(world.turn.wants_lock(world.now + 1s));
}

TEST_CASE("On a large server the holder keeps the lock for its next operation, but not while it is idle") {
  World world{64, 64};
  world.read_keys();
  world.turn.update({.holds_lock = true, .has_operations = true}, world.now);
  world.turn.on_opening_end(world.now, world.now);
  CHECK(world.turn.wants_lock(world.now + 500ms));
  CHECK_FALSE(world.turn.wants_lock(world.now + 1s));
  world.turn.update({.holds_lock = true}, world.now);
  CHECK_FALSE(world.turn.wants_lock(world.now + 100ms));
}

TEST_CASE("A holder that always has waiting operations lets others have the lock after its turn") {
  World world{64, 64};
  world.read_keys();
  world.turn.update({.holds_lock = true, .has_waiters = true}, world.now);
  CHECK_FALSE(world.turn.is_over(world.now + Turn::longest_time - 1ms));
  CHECK(world.turn.is_over(world.now + Turn::longest_time));
  CHECK_FALSE(world.turn.wants_lock(world.now + Turn::longest_time));
}

TEST_CASE("A turn whose keys a proxy refuses does not wait for a proof") {
  World world{4, std::nullopt};
  world.turn.on_answer(key_hash(world.turn.take_key(world.now).value()), OwnAnswer::Status::rejected);
  CHECK_FALSE(world.turn.wants_lock(world.now));
}

}  // namespace norikv::core::turn_test
