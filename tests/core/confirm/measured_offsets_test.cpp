#include "core/confirm/measured_offsets.hpp"

#include <map>

#include <norikv/routing.hpp>

#include "support/catch.hpp"
#include "util/own_keys.hpp"

namespace norikv::core::measured_offsets_test {

using namespace std::chrono_literals;
using Author = MeasuredOffsets::Author;

namespace {

/// A server with one offset for all shards, which answers at once.
struct World {
  explicit World(GivenShards given) : shards(given) { shards.on_answer(0, 3, key_hash("user:123"), {}); }
  World() : World(GivenShards{}) {
    shards.on_lock(0, 4, true);
    show({0, 1, 2, 3});
  }

  void show(const std::vector<std::uint32_t>& open) {
    wire::LeaderView view;
    view.epoch = ++epoch;
    for (const std::uint32_t shard : open) view.shards.push_back({shard});
    shards.on_view(0, view, true, now += 1s);
  }

  OwnAnswer serve(const OwnRequest& request) {
    if (request.method == wire::Method::get) {
      const auto found = keys.find(request.key);
      return {OwnAnswer::Status::ok, found == keys.end() ? std::nullopt : std::optional{found->second}};
    }
    written.push_back(request.key);
    if (is_denied) return {OwnAnswer::Status::denied};
    ++index;
    if (loses.erase(written.size()) == 0) {
      keys.erase(request.key);
      if (request.method == wire::Method::put) keys[request.key] = {request.value, Version{0, index + offset}};
    }
    return {OwnAnswer::Status::ok, std::nullopt, Version{0, index}};
  }
  /// Serves at most so many requests.
  void run(int requests = 100) {
    while (offsets.is_busy() && requests > 0) {
      std::optional<TimePoint> wake;
      if (const auto due = offsets.take_due(wake, now)) {
        offsets.on_sent(due->place, CallId{1}, now);
        offsets.on_answer(CallId{1}, serve(due->request), now);
        --requests;
      }
      now = wake.value_or(now);
    }
  }
  [[nodiscard]] MeasuredOffsets::Question question(std::int64_t found, WatchId stream = WatchId{1}) {
    now += 1s;
    return {0, key_hash("user:123"), found, stream, now};
  }
  Author author_of(const MeasuredOffsets::Question& asked) {
    if (offsets.author_of(asked, now) == Author::pending) run();
    return offsets.author_of(asked, now);
  }

  ShardKnowledge shards;
  util::Random random{1};
  MeasuredOffsets offsets{shards, random};
  TimePoint now{1h};
  std::map<std::string, Entry> keys;
  std::uint64_t epoch = 0;
  std::uint64_t index = 0;
  std::uint64_t offset = 14;
  std::set<std::size_t> loses;  // the numbers of writes, from 1
  bool is_denied = false;
  std::vector<std::string> written;
};

}  // namespace

TEST_CASE("One measurement tells the author of all entries of a shard, and leaves no key") {
  World world;
  CHECK(world.author_of(world.question(15)) == Author::other);
  CHECK(world.author_of(world.question(14)) == Author::self);
  CHECK(world.author_of(world.question(16)) == Author::other);
  REQUIRE(world.written.size() == 2);
  CHECK(world.written.front().starts_with(util::own_key_prefix));
  CHECK(shard_of(world.written.front(), 4) == shard_of("user:123", 4));
  CHECK(world.keys.empty());
}

// With the old offset, an update would take its own entry for another client's, and be applied twice.
TEST_CASE("After a possible restart a larger offset is measured again") {
  World world;
  CHECK(world.author_of(world.question(14)) == Author::self);
  world.offset = 28;
  CHECK(world.author_of(world.question(28, WatchId{2})) == Author::self);
}

TEST_CASE("A restart between the write and its read-back voids the measurement") {
  World world;
  const MeasuredOffsets::Question question = world.question(14);
  REQUIRE(world.offsets.author_of(question, world.now) == Author::pending);
  world.run(1);
  world.keys.begin()->second.version.index -= 3;  // the server renumbers its entries
  world.offsets.on_possible_restart(0);
  CHECK(world.author_of(question) == Author::self);
}

TEST_CASE("A lost write or removal of a measurement is repeated") {
  World world;
  world.loses = {1, 3};
  CHECK(world.author_of(world.question(14)) == Author::self);
  CHECK(world.written.size() == 4);
  CHECK(world.keys.empty());
}

TEST_CASE("The author is unknown if the measurement fails, or finds a larger offset") {
  World world;
  SECTION("denied") { world.is_denied = true; }
  SECTION("always lost") { world.loses = {1, 2, 3, 4, 5}; }
  SECTION("larger") { world.offset = 20; }
  CHECK(world.author_of(world.question(15)) == Author::unknown);
  CHECK_FALSE(world.offsets.is_busy());
}

// The estimate may have become certain of a wrong offset, and two clients would then both succeed.
TEST_CASE("A measurement that has failed by chance does not bring the estimate back") {
  World world;
  CHECK_FALSE(world.offsets.is_in_use());
  world.loses = {1, 2, 3, 4, 5};
  CHECK(world.author_of(world.question(15)) == Author::unknown);
  CHECK(world.offsets.is_in_use());
}

// Otherwise each refused measurement would make the next write start another, and all of them would fail.
TEST_CASE("After a denied measurement the estimate is used until a measurement succeeds") {
  World world;
  world.is_denied = true;
  CHECK(world.author_of(world.question(15)) == Author::unknown);
  CHECK_FALSE(world.offsets.is_in_use());

  const MeasuredOffsets::Question later = world.question(15);
  REQUIRE(world.offsets.author_of(later, world.now) == Author::pending);
  CHECK_FALSE(world.offsets.is_in_use());
  world.is_denied = false;
  world.run();
  CHECK(world.offsets.is_in_use());
}

TEST_CASE("A measurement that is stopped removes what it has written") {
  World world;
  REQUIRE(world.offsets.author_of(world.question(14), world.now) == Author::pending);
  const int requests = GENERATE(0, 1);
  world.run(requests);
  world.offsets.stop();
  world.run();
  CHECK(world.written.size() == (requests == 0 ? 0 : 2));
  CHECK(world.keys.empty());
}

TEST_CASE("Without a proven number of shards, a measurement waits until views prove the shard of the key") {
  World world{GENERATE(GivenShards{}, GivenShards{2}, GivenShards{.number = 2, .is_pinned = true})};
  world.shards.on_lock(0, std::nullopt, true);
  world.show({0, 1});
  const MeasuredOffsets::Question question = world.question(14);
  CHECK(world.author_of(question) == Author::pending);
  CHECK(world.written.empty());

  // The key is in shard 3 with 4 to 37 shards.
  world.shards.on_served(0, question.key, world.now, world.now);
  world.show({0, 1, 3});
  CHECK(world.author_of(question) == Author::pending);
  world.show({0, 1, 3});
  CHECK(world.author_of(question) == Author::self);
  CHECK(shard_of(world.written.at(0), 4) == 3);
  CHECK(shard_of(world.written.at(0), 37) == 3);
}

TEST_CASE("A client that can't read the lock measures nothing under a pinned number that views have ruled out") {
  World world{GivenShards{.number = 2, .is_pinned = true}};
  world.show({0, 1, 2});
  CHECK(world.author_of(world.question(14)) == Author::pending);
  CHECK(world.written.empty());
}

TEST_CASE("A measurement that rests on the user's number names no other author") {
  World world{GivenShards{.number = 4, .is_pinned = true}};
  CHECK(world.author_of(world.question(14)) == Author::self);
  CHECK(world.author_of(world.question(15)) == Author::unknown);
}

}  // namespace norikv::core::measured_offsets_test
