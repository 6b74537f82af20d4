#include "core/shards/shard_knowledge.hpp"

#include <algorithm>
#include <random>
#include <set>

#include <norikv/routing.hpp>

#include "support/catch.hpp"

namespace norikv::shard_knowledge_test {

using namespace std::chrono_literals;
using core::GivenShards;
using core::ShardKnowledge;
using core::ShardRange;

namespace {

/// One node that opens shards on request, and a client's decision about it.
struct World {
  explicit World(std::uint32_t server, GivenShards given = {}) : shards(server), number(given) { show(); }

  void serve(std::uint64_t key) {
    open.insert(jump_hash(key, shards));
    number.on_answer(0, jump_hash(key, number.total()), key, now);
    number.on_served(0, key, now, now);
  }
  /// Each view was made before the previous one arrived, which is the oldest that the proof permits.
  void show() {
    now += 1s;
    wire::LeaderView view;
    view.epoch = ++epoch;
    for (const std::uint32_t shard : std::exchange(in_transit, open)) view.shards.push_back({shard});
    number.on_view(0, view, is_one_node, now);
    if (const std::optional<std::string> key = number.take_search_key(now)) {
      ++searches;
      serve(key_hash(*key));
    }
  }
  void show(int views) {
    for (int i = 0; i < views; ++i) show();
  }
  void use(int keys) {
    for (int i = 0; i < keys; ++i) serve(random());
  }
  [[nodiscard]] std::vector<std::uint32_t> may_open(std::uint64_t key) const {
    return number.may_open(0, jump_hash(key, number.total()), key);
  }
  /// A read that may open a shard. It is refused if it does.
  void read(std::uint64_t key, Duration takes = 1ms) {
    const bool was_open = !open.insert(jump_hash(key, shards)).second;
    number.on_opening_end(0, {.key = key, .asked = now - takes, .was_served = was_open}, now);
  }
  void open_first(std::uint32_t count) {
    for (std::uint32_t shard = 0; shard < count; ++shard) open.insert(shard);
    show(2);
  }
  /// Whether the client knows of every closed shard that a request can open.
  [[nodiscard]] bool expects_openings() {
    for (int i = 0; i < 200; ++i) {
      const std::uint64_t key = random();
      const std::uint32_t shard = jump_hash(key, shards);
      if (!open.contains(shard) && !std::ranges::contains(may_open(key), shard)) return false;
    }
    return true;
  }
  void restart(std::uint32_t new_shards) {
    shards = new_shards;
    in_transit = open = {0};
    number.on_possible_restart(0, now);
    show();
  }

  std::uint32_t shards;
  ShardKnowledge number;
  std::set<std::uint32_t> open{0}, in_transit{0};
  bool is_one_node = true;
  TimePoint now = TimePoint{} + 1h;
  std::uint64_t epoch = 0;
  int searches = 0;
  std::mt19937_64 random{shards};
};

std::uint64_t key_through(std::uint32_t shard) {
  std::uint64_t key = 1;
  while (jump_hash(key, shard + 1) != shard) ++key;
  return key;
}

}  // namespace

TEST_CASE("The server's number of shards stays possible, and is found after any use") {
  const int keys = GENERATE(3, 200);
  for (const std::uint32_t shards : {1U, 2U, 3U, 4U, 7U, 16U, 33U, 100U, 256U}) {
    CAPTURE(keys, shards);
    World world{shards};
    world.use(keys);
    for (int view = 0; view < 40 && world.number.is_count_unknown(); ++view) {
      world.show();
      REQUIRE(world.number.possible().contains(shards));
      REQUIRE((world.number.total() == 1024 || world.number.total() == shards));
    }
    CHECK_FALSE(world.number.is_count_unknown());
    CHECK(world.number.total() == shards);
    if (keys > 10 * static_cast<int>(shards)) CHECK(world.searches == 0);
  }
}

TEST_CASE("A request may open exactly the shards that it opens under some possible number") {
  for (const std::uint32_t shards : {1U, 4U, 7U, 100U, 1024U}) {
    World world{shards};
    std::vector<std::uint64_t> answered;
    for (int round = 0; round < 12 && world.number.is_count_unknown(); ++round) {
      CAPTURE(shards, round);
      const std::set<std::uint32_t> listed = world.in_transit;
      world.show();
      if (world.searches > 0 || !world.number.is_count_unknown()) break;
      for (int i = 0; i < 3; ++i) {
        const std::uint64_t key = world.random();
        std::set<std::uint32_t> expected;
        for (std::uint32_t n = world.number.possible().least; n <= std::min(world.number.possible().most, 1024U); ++n) {
          const std::uint32_t shard = jump_hash(key, n);
          const auto is_there = [&](std::uint64_t other) { return jump_hash(other, n) == shard; };
          if (!listed.contains(shard) && std::ranges::none_of(answered, is_there)) expected.insert(shard);
        }
        std::vector<std::uint32_t> found = world.may_open(key);
        std::erase_if(found, [](std::uint32_t shard) { return shard >= 1024; });  // to keep the test quick
        REQUIRE(std::set<std::uint32_t>{found.begin(), found.end()} == expected);
        world.serve(key);
        answered.push_back(key);
      }
    }
  }
}

TEST_CASE("A client without requests reads nothing to find or check the number") {
  World idle{4, GENERATE(GivenShards{}, GivenShards{4})};
  idle.open_first(4);
  idle.show(10);
  CHECK(idle.searches == 0);
}

TEST_CASE("A hint is corrected in both directions, and hides no opening before that, whichever shards are open") {
  const std::uint32_t hint = GENERATE(1U, 2U, 3U, 4U, 5U, 16U, 1024U);
  const std::uint32_t open = GENERATE(1U, 2U, 3U, 4U);
  CAPTURE(hint, open);
  World world{4, {hint}};
  world.open_first(open);
  for (int i = 0; i < 3; ++i) {
    const std::uint64_t key = world.random();
    world.read(key);
    world.serve(key);
    REQUIRE(world.expects_openings());
  }
  for (int view = 0; view < 20; ++view) {
    world.show();
    REQUIRE(world.expects_openings());
  }
  CHECK(world.number.total() == 4);
  CHECK_FALSE(world.number.has_uncertain_openings());
}

TEST_CASE("A client without requests corrects a hint that views rule out") {
  World idle{8, {2}};
  idle.open_first(4);
  idle.show(20);
  CHECK(idle.number.total() == 8);
  CHECK_FALSE(idle.number.is_count_unknown());
}

TEST_CASE("Checking a right hint opens at most two shards") {
  World world{100, {100}};
  world.use(1);
  world.show(20);
  CHECK_FALSE(world.number.has_uncertain_openings());
  CHECK(world.open.size() <= 4);  // with shard 0, and that of the key
}

TEST_CASE("If a view lists exactly the hinted shards, one prompt answer ends the limits on openings until a restart") {
  World world{4, {4}};
  world.open_first(4);
  REQUIRE(world.number.has_uncertain_openings());
  world.read(key_through(4));
  CHECK_FALSE(world.number.has_uncertain_openings());
  world.restart(8);
  world.open_first(4);
  CHECK(world.expects_openings());
}

TEST_CASE("An answer says nothing about a hint if its shard may have been opened since the view") {
  World world{8, {2}};
  world.open_first(2);
  const std::uint64_t key = key_through(2);
  SECTION("by an earlier request") {
    world.read(key);
    world.read(key);
  }
  SECTION("by the request itself, which was slow") {
    world.open.insert(jump_hash(key, 8));
    world.read(key, 200ms);
  }
  CHECK(world.expects_openings());
}

TEST_CASE("A hint of one shard is not believed early, because every new server lists exactly that") {
  World world{8, {1}};
  world.open.insert(jump_hash(key_through(1), 8));  // another program has just done so
  world.read(key_through(1));
  CHECK(world.expects_openings());
}

TEST_CASE("A hint is relied on while a node that answers refuses its topology stream") {
  ShardKnowledge number{{4}};
  const TimePoint now = TimePoint{} + 1h;
  CHECK_FALSE(number.on_stream_refused(0));
  number.on_answer(0, 1, key_through(1), now);
  CHECK(number.on_stream_refused(0));
  CHECK_FALSE(number.has_uncertain_openings());
  wire::LeaderView view;
  view.shards = {{0}};
  number.on_view(0, view, true, now);
  CHECK(number.has_uncertain_openings());
}

TEST_CASE("No number is adopted while an address may be a balancer") {
  World world{4};
  world.is_one_node = false;
  world.use(100);
  world.show(10);
  CHECK(world.number.possible() == ShardRange{4});
  CHECK(world.number.total() == 1024);
  world.is_one_node = true;
  world.show();
  world.use(100);
  world.show(2);
  CHECK(world.number.total() == 4);
}

TEST_CASE("A restart keeps the shard count, but the new process can prove another number") {
  World world{4};
  for (const std::uint32_t shards : {4U, 16U, 2U, 2U, 7U}) {
    world.restart(shards);
    CHECK(world.number.is_count_unknown() == (world.number.total() == 1024));
    world.use(10);
    world.show(20);
    CHECK(world.number.total() == shards);
  }
}

TEST_CASE("The first view after an answer proves no number of shards, nor do several that arrive together") {
  ShardKnowledge number{GivenShards{}};
  TimePoint now = TimePoint{} + 1h;
  wire::LeaderView view;
  view.shards = {{0}};
  const auto is_proven_after = [&](Duration time) {
    ++view.epoch;
    number.on_view(0, view, true, now += time);
    return !number.is_count_unknown();
  };
  REQUIRE_FALSE(is_proven_after(0s));
  const std::uint64_t key = key_through(1);
  number.on_served(0, key, now, now);
  if (GENERATE(false, true)) {
    CHECK_FALSE(is_proven_after(1s));
  } else {
    for (int i = 0; i < 5; ++i) CHECK_FALSE(is_proven_after(1ms));
  }
  CHECK(is_proven_after(1s));
}

TEST_CASE("A count needs no other requests, takes each address for one node, and starts over after a restart") {
  for (const std::uint32_t shards : {1U, 4U, 7U, 100U, 4096U}) {
    World world{3};
    world.is_one_node = false;
    world.number.start_counting();
    world.show();
    world.restart(shards);
    world.show(40);
    CHECK_FALSE(world.number.is_count_unknown());
    CHECK(world.number.total() == shards);
  }
}

TEST_CASE("NOT_LEADER counts as an answer only in a count, among several nodes without leaders") {
  const bool counts = GENERATE(false, true), has_peer = GENERATE(false, true), has_leader = GENERATE(false, true);
  ShardKnowledge number{GivenShards{}};
  if (counts) number.start_counting();
  wire::LeaderView view;
  view.shards = {{0}};
  view.nodes.resize(has_peer ? 2 : 1);
  view.leaders.resize(has_leader ? 1 : 0);
  TimePoint now = TimePoint{} + 1h;
  const std::uint64_t key = key_through(1);
  for (view.epoch = 1; view.epoch <= 3; ++view.epoch) {
    number.on_view(0, view, true, now += 1s);
    number.on_refused(0, key, now, now);
  }
  CHECK(number.is_count_unknown() == !(counts && has_peer && !has_leader));
}

TEST_CASE("An answer of an earlier process proves nothing") {
  World world{64};
  const TimePoint asked = world.now - 1ms;
  world.restart(64);
  for (int i = 0; i < 50; ++i) world.number.on_served(0, world.random(), asked, world.now);
  world.show(5);
  CHECK(world.number.possible() == ShardRange{});
}

TEST_CASE("After a restart a found number stays, but openings allow for every number until it is proven again") {
  const std::uint32_t shards = GENERATE(3U, 13U, 2U);
  World world{3, GENERATE(GivenShards{}, GivenShards{3})};
  world.use(50);
  world.show(3);
  REQUIRE(world.number.total() == 3);
  world.restart(shards);
  CHECK(world.number.total() == 3);
  CHECK_FALSE(world.number.queueing_range());
  CHECK(world.expects_openings());
  world.use(200);
  world.show(3);
  CHECK(world.number.total() == shards);
  CHECK_FALSE(world.number.has_uncertain_openings());
}

TEST_CASE("After a restart a pinned number still decides the openings, and a found one starts no search") {
  World pinned{3, {.number = 3, .is_pinned = true}};
  pinned.restart(3);
  CHECK_FALSE(pinned.number.has_uncertain_openings());

  World found{3};
  found.use(50);
  found.show(3);
  found.restart(3);
  found.searches = 0;
  found.use(1);
  found.show(10);
  CHECK(found.searches == 0);
}

TEST_CASE("With an unknown shard count, writes are queued by the smallest possible number, unless no views come") {
  World world{16};
  CHECK(world.number.queueing_range() == ShardRange{});
  world.open = {0, 5};
  world.show(2);
  CHECK(world.number.queueing_range() == ShardRange{6});

  ShardKnowledge without_views{GivenShards{}};
  CHECK(without_views.queueing_range() == ShardRange{});
  without_views.on_no_stream(0);
  CHECK_FALSE(without_views.queueing_range());
}

TEST_CASE("A pinned number is judged by the same evidence, and never changes") {
  const std::uint32_t shards = GENERATE(4U, 16U, 40U);
  World world{shards, {.number = 16, .is_pinned = true}};
  world.is_one_node = GENERATE(true, false);
  world.use(200);
  CHECK_FALSE(world.number.is_certain(1));
  world.show(3);
  CHECK(world.number.is_disproved() == (shards != 16));
  CHECK(world.number.is_certain(1) == (shards == 16));
  CHECK(world.number.possible().contains(shards));
  CHECK(world.number.total() == 16);
  CHECK_FALSE(world.number.is_count_unknown());
}

TEST_CASE("A key awaits the listing of its shard under the last known number, if views come") {
  World world{4};
  world.is_one_node = GENERATE(true, false);  // without it the shard count stays unknown
  std::uint64_t key = 1;
  while (jump_hash(key, 4) != 2) ++key;
  CHECK_FALSE(world.number.awaits_listing(key, 1));
  world.use(50);
  world.show(3);
  world.number.on_possible_restart(0, world.now);
  CHECK(world.number.awaits_listing(key, 1));
  world.number.on_no_stream(0);
  CHECK_FALSE(world.number.awaits_listing(key, 1));
  CHECK(world.number.awaits_listing(key, 2));
  world.restart(4);
  CHECK(world.number.awaits_listing(key, 1));
  world.serve(key);
  world.show(2);
  CHECK_FALSE(world.number.awaits_listing(key, 1));
}

TEST_CASE("An answered key may open its shard again after any sign of a restart") {
  World world{4};
  const std::uint64_t key = key_hash("world");
  const TimePoint asked = world.now;
  world.serve(key);
  REQUIRE(world.may_open(key).empty());
  SECTION("a timeout") { world.number.on_timeout(0, 0); }
  SECTION("the end of the stream, before a late answer") {
    world.number.on_possible_restart(0, asked + 1s);
    world.number.on_answer(0, jump_hash(key, 1024), key, asked);
  }
  CHECK_FALSE(world.may_open(key).empty());
}

// The key `user:123` is in shard 3 with 4 to 37 shards.
TEST_CASE("A key finds its shard open if views list the one that it has with the recorded number") {
  World world{4};
  const std::uint64_t key = key_hash("user:123");
  world.open.insert(3);
  world.show(2);
  const auto [shards, is_open] = GENERATE(table<std::uint32_t, bool>({{4, true}, {37, true}, {38, false}, {2, false}}));
  world.number.on_lock(0, shards, true);
  CHECK(world.number.finds_open(0, jump_hash(key, world.number.total()), key) == is_open);
}

TEST_CASE("A recorded number replaces a hint at once, and a pinned number for everything but routing") {
  World world{4, GENERATE(GivenShards{}, GivenShards{2}, GivenShards{1024})};
  world.number.on_lock(0, 4, true);
  CHECK(world.number.total() == 4);
  CHECK_FALSE(world.number.queueing_range());

  const std::uint32_t pin = GENERATE(2U, 1024U);
  World pinned{4, {.number = pin, .is_pinned = true}};
  pinned.open_first(4);
  pinned.number.on_lock(0, 4, true);
  CHECK(pinned.number.total() == pin);
  CHECK(pinned.number.queueing_range() == ShardRange{4, 4});
  CHECK(pinned.number.locate(0, key_hash("user:123")).value().shard == 3);
}

TEST_CASE("After a restart a record spares no key the lock until a view lists a second shard") {
  World world{8};
  world.number.on_lock(0, 4, true);
  std::uint64_t key = 1;
  while (jump_hash(key, 4) != 0 || jump_hash(key, 8) == 0) ++key;
  CHECK_FALSE(world.number.finds_open(0, 0, key));
  CHECK(world.expects_openings());
  world.open = {0, 1, 4};
  world.show(2);
  CHECK_FALSE(world.number.record_of(0));
  CHECK(world.expects_openings());
}

TEST_CASE("A count does not take the recorded number for its result") {
  World world{4};
  world.number.start_counting();
  world.number.on_lock(0, 8, true);
  CHECK(world.number.is_count_unknown());
  world.show(20);
  CHECK(world.number.total() == 4);
}

TEST_CASE("A hint that views list exactly spares the lock only if that is free, and has no record") {
  World world{4, {4}};
  world.open_first(4);
  const auto finds_open = [&] { return world.number.finds_open(0, jump_hash(key_through(4), 4), key_through(4)); };
  CHECK_FALSE(finds_open());
  world.number.on_lock(0, std::nullopt, false);
  CHECK_FALSE(finds_open());
  world.number.on_lock(0, std::nullopt, true);
  CHECK(finds_open());
  world.number.on_lock(0, 5, true);
  CHECK_FALSE(finds_open());
}

}  // namespace norikv::shard_knowledge_test
