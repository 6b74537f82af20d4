#include "core/openings/shard_opener.hpp"

#include <set>

#include <norikv/routing.hpp>

#include "support/catch.hpp"

namespace norikv::core::shard_opener_test {

using namespace std::chrono_literals;

namespace {

/// The holder of the lock, and a server that opens a shard at once.
struct World {
  World(std::uint32_t of_server, std::optional<std::uint32_t> recorded, bool stays = true)
      : total(of_server), program{.stays = stays, .old_at = TimePoint{1h} + ShardOpener::old_age} {
    shards.on_lock(0, recorded, true);
    show();
    opener.update({.holds_lock = true}, now);
  }

  void read_keys() {
    while (const std::optional<std::string> key = opener.take_key(now)) {
      const bool opens = open.insert(shard_of(*key, total)).second;
      if (!opens) shards.on_served(0, key_hash(*key), now, now);
      opener.on_answer(key_hash(*key), opens ? OwnAnswer::Status::refused : OwnAnswer::Status::ok);
    }
  }
  void show() {
    wire::LeaderView view;
    view.epoch = ++epoch;
    for (const std::uint32_t shard : open) view.shards.push_back({shard});
    shards.on_view(0, view, true, now += 1s);
  }

  const std::uint32_t total;
  const ShardOpener::Program program;
  Environment env{{}, 1};
  ShardKnowledge shards{GivenShards{}};
  Openings openings{env, shards};
  ShardOpener opener{shards, openings, program, 0};
  std::set<std::uint32_t> open{0};
  std::uint64_t epoch = 0;
  TimePoint now{1h};
};

}  // namespace

TEST_CASE(
    "The holder opens all shards of a small server, and keeps the lock until a missing or wrong record is corrected") {
  const std::uint32_t total = GENERATE(1U, 4U, 7U, 32U);
  const auto recorded = GENERATE(as<std::optional<std::uint32_t>>{}, std::nullopt, 2, 9);
  CAPTURE(total, recorded);
  World world{total, recorded};
  world.read_keys();
  CHECK(world.open.size() == total);
  CHECK(world.opener.number().value_or(total) >= total);
  world.show();
  CHECK(world.opener.wants_lock(world.now));
  world.show();
  CHECK(world.opener.number() == total);
  CHECK_FALSE(world.opener.wants_lock(world.now));
}

TEST_CASE("With a right record the holder waits for no view") {
  const std::uint32_t total = GENERATE(4U, 32U, 64U);
  World world{total, total};
  world.read_keys();
  CHECK(world.opener.number() == total);
  CHECK_FALSE(world.opener.wants_lock(world.now));
  CHECK(world.open.size() <= (total == 64 ? 3 : total));
}

TEST_CASE("With a record a young program opens no shard beside its own, and waits for no proof") {
  const auto [total, recorded] = GENERATE(table<std::uint32_t, std::uint32_t>({{4, 4}, {32, 32}, {64, 64}, {4, 9}}));
  World world{total, recorded, false};
  world.read_keys();
  CHECK(world.open == std::set{0U});
  CHECK_FALSE(world.opener.wants_lock(world.now));
}

TEST_CASE("A young program opens all shards if the record is missing or too small") {
  World world{7, GENERATE(as<std::optional<std::uint32_t>>{}, std::nullopt, 2), false};
  world.read_keys();
  CHECK(world.open.size() == 7);
}

TEST_CASE("An old program takes the lock for the shards that are still closed, also if it has never held it") {
  World world{4, 4, false};
  world.read_keys();
  ShardOpener new_opener{world.shards, world.openings, world.program, 0};
  ShardOpener& opener = GENERATE(false, true) ? new_opener : world.opener;
  const bool are_all_open = GENERATE(false, true);
  world.open = are_all_open ? std::set{0U, 1U, 2U, 3U} : std::set{0U, 2U};
  world.show();
  opener.update({}, world.program.old_at - 1ms);
  CHECK_FALSE(opener.wants_lock(world.program.old_at - 1ms));
  opener.update({}, world.program.old_at);
  CHECK(opener.wants_lock(world.program.old_at) == !are_all_open);
}

TEST_CASE("Without a record the holder on a large server opens one shard, and leaves the number to a search") {
  World world{GENERATE(33U, 1024U), std::nullopt};
  world.read_keys();
  CHECK(world.open == std::set{0U, 32U});
  CHECK(world.opener.needs_search());
  CHECK(world.opener.wants_lock(world.now));
  CHECK_FALSE(world.opener.wants_lock(world.now + ShardOpener::longest_time));
}

TEST_CASE("The user's shard is opened before the others, which wait for a while if that was slow") {
  World world{4, 4};
  REQUIRE(world.opener.take_key(world.now));
  const TimePoint sent = world.now;
  world.openings.set_shards(CallId{1}, 0, sent, {2});
  CHECK_FALSE(world.opener.take_key(world.now));
  const bool is_slow = GENERATE(false, true);
  world.now += is_slow ? 2s : 50ms;
  CHECK(world.opener.has_slow_opening(world.now) == is_slow);
  static_cast<void>(world.openings.end(CallId{1}));
  world.opener.on_opening_end(sent, world.now);
  CHECK(world.opener.wants_lock(world.now) == !is_slow);
  world.opener.update({}, world.now);
  CHECK(world.opener.wants_lock(world.now + 1s));
}

TEST_CASE("The holder opens a few shards at once, and one at a time after a slow opening") {
  World world{32, 32};
  REQUIRE(world.opener.take_key(world.now));
  const bool was_slow = GENERATE(false, true);
  world.opener.on_opening_end(world.now - (was_slow ? 1s : 50ms), world.now);
  world.now += 1s;
  std::uint32_t in_flight = 0;
  while (world.opener.take_key(world.now)) {
    ++in_flight;
    world.openings.set_shards(CallId{in_flight}, 0, world.now, {in_flight});
  }
  CHECK(in_flight == (was_slow ? 1 : 4));
}

TEST_CASE("A holder that opens shards one at a time lets others have the lock in time, and goes on later") {
  World world{32, 32};
  world.opener.on_opening_end(world.now - 1s, world.now);
  const TimePoint end = world.now + ShardOpener::longest_time;
  world.now += 1s;
  for (; world.now < end; world.now += 400ms) {
    REQUIRE(world.opener.take_key(world.now));
    world.opener.on_opening_end(world.now, world.now + 400ms);
  }
  CHECK_FALSE(world.opener.wants_lock(world.now));
  world.opener.update({}, world.now);
  CHECK(world.opener.wants_lock(world.now + 1s));
}

TEST_CASE("On a large server the holder keeps the lock for its next operation, but not while it is idle") {
  World world{64, 64};
  world.read_keys();
  world.opener.update({.holds_lock = true, .has_operations = true}, world.now);
  world.opener.on_opening_end(world.now, world.now);
  CHECK(world.opener.wants_lock(world.now + 500ms));
  CHECK_FALSE(world.opener.wants_lock(world.now + 1s));
  world.opener.update({.holds_lock = true}, world.now);
  CHECK_FALSE(world.opener.wants_lock(world.now + 100ms));
}

TEST_CASE("A holder that always has waiting operations lets others have the lock in time") {
  World world{64, 64};
  world.read_keys();
  world.opener.update({.holds_lock = true, .has_waiters = true}, world.now);
  CHECK_FALSE(world.opener.is_over(world.now + ShardOpener::longest_time - 1ms));
  CHECK(world.opener.is_over(world.now + ShardOpener::longest_time));
  CHECK_FALSE(world.opener.wants_lock(world.now + ShardOpener::longest_time));
}

TEST_CASE("A holder whose keys a proxy refuses does not wait for a proof") {
  World world{4, std::nullopt};
  world.opener.on_answer(key_hash(world.opener.take_key(world.now).value()), OwnAnswer::Status::rejected);
  CHECK_FALSE(world.opener.wants_lock(world.now));
}

}  // namespace norikv::core::shard_opener_test
