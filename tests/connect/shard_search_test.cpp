#include "connect/shard_counter.hpp"

#include <random>

#include <norikv/routing.hpp>

#include "support/catch.hpp"

namespace norikv::shard_search_test {

using namespace std::chrono_literals;
using connecting::ShardCounter;
using core::ShardSearch;

namespace {

/// Searches a server that has the shards 0 and `open`, and returns how many it created. With `others`, another program
/// creates a shard before each read, and the search sees that view first.
std::size_t search(std::uint32_t shards, std::uint32_t open, std::mt19937* others = nullptr) {
  CAPTURE(shards, open);
  std::set<std::uint32_t> existing{0, open};
  std::size_t created = 0;
  ShardSearch state{open};
  for (int reads = 1;; ++reads) {
    REQUIRE(reads <= 20);
    if (others != nullptr) existing.insert(static_cast<std::uint32_t>((*others)() % shards));
    const std::uint32_t early = *existing.rbegin();
    created += existing.insert(shard_of(state.key(), shards)).second ? 1 : 0;
    if (const auto found = state.on_read(state.is_progress(early) ? early : *existing.rbegin())) {
      CHECK(*found == shards);
      return created;
    }
  }
}

/// A counter whose first read a node with one shard has answered.
struct Answered {
  NodeView node{"a:1", "a", "", NodeHealth::up, 1, 1, TimePoint{1h}, true, 0};
  ShardCounter counter;

  Answered() {
    REQUIRE(view_gives<ShardCounter::Read>(0s));
    for (int view = 0; view < 3; ++view) REQUIRE(view_gives<ShardCounter::Wait>(1s));
    counter.on_answer(node, node.last_view);
  }
  template <class Step>
  bool view_gives(Duration after) {
    node.last_view += after;
    return std::holds_alternative<Step>(counter.next({0, {node}, {}}));
  }
};

}  // namespace

TEST_CASE("The search finds any number of shards, also while others create shards") {
  std::mt19937 others{1};
  for (std::uint32_t shards = 1; shards <= 1200; shards += 1 + shards / 4) {
    search(shards, 0);
    search(shards, 0, &others);
    CHECK(search(shards, shards - 1) <= 1);
  }
}

TEST_CASE("The search creates at most four shards for a power of two, and three on a new server") {
  for (std::uint32_t shards = 1; shards <= 65'536; shards *= 2) {
    CHECK(search(shards, 0) <= 3);
    for (const std::uint32_t open : {shards / 7, shards / 2, shards * 9 / 10}) CHECK(search(shards, open) <= 4);
  }
}

TEST_CASE("The first view after an answer proves no number of shards, nor do several that arrive together") {
  Answered state;
  if (GENERATE(false, true)) {
    CHECK(state.view_gives<ShardCounter::Wait>(1s));
  } else {
    for (int view = 0; view < 5; ++view) CHECK(state.view_gives<ShardCounter::Wait>(1ms));
  }
  CHECK(state.view_gives<ShardCounter::Wait>(0s));
  CHECK(state.view_gives<ShardCounter::Found>(1s));
}

TEST_CASE("The search reads again after a restart of the node that answered") {
  Answered state;
  ++state.node.incarnation;
  CHECK(state.view_gives<ShardCounter::Read>(1s));
  CHECK(state.view_gives<ShardCounter::Wait>(1s));
}

TEST_CASE("NOT_LEADER counts as an answer only among several nodes without leaders") {
  const NodeView node = Answered{}.node;
  const bool has_peer = GENERATE(false, true);
  const std::int32_t leader = GENERATE(-1, 0);
  ClusterView cluster{0, {node}, {ShardView{leader}}};
  if (has_peer) cluster.members = {{"a", ""}, {"b", ""}};
  ShardCounter counter;
  REQUIRE(std::holds_alternative<ShardCounter::Read>(counter.next(cluster)));
  counter.on_refusal(node, node.last_view);
  CHECK(counter.has_answer() == (has_peer && leader < 0));
}

TEST_CASE("The search ends at a shard beyond the client's limit") {
  Answered state;
  state.node.highest_shard = ShardSearch::max_shards;
  CHECK(state.view_gives<ShardCounter::TooMany>(1s));
}

}  // namespace norikv::shard_search_test
