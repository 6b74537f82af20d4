#include "core/shards/shard_search.hpp"

#include <random>

#include <norikv/routing.hpp>

#include "support/catch.hpp"

namespace norikv::shard_search_test {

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

}  // namespace norikv::shard_search_test
