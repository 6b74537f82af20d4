#include "client/guest.hpp"

// These take real time: the proof of a number needs two views, and a quarter of a second.
namespace norikv::client_shard_number_test {

using namespace norikv::test;

namespace {

void store(Guest& guest, int count) {
  std::vector<KeyValue> entries;
  entries.reserve(static_cast<std::size_t>(count));
  for (int i = 0; i < count; ++i) entries.emplace_back("key/" + std::to_string(i), "value");
  std::optional<BulkResult> result;
  guest->put_many(entries, [&](BulkResult ended) { result = std::move(ended); });
  REQUIRE(guest.loop().run_until([&] { return result.has_value(); }, 60s));
  CHECK(result->succeeded == entries.size());
}

bool finds(Guest& guest, std::uint32_t shards) {
  const auto is_found = [&] {
    const std::shared_ptr<const ClusterView> cluster = guest->cluster();
    return cluster->total_shards == shards && !cluster->total_shards_in_doubt;
  };
  return guest.loop().run_until(is_found, 60s);
}

}  // namespace

TEST_CASE("A client with the default number or none stores everything, and opens each shard once") {
  const Cluster cluster = start({.total_shards = 7, .election = 5ms, .view_interval = 50ms, .opening = 50ms});
  const ShardCount mode = GENERATE(ShardCount::automatic, ShardCount::unknown);
  Guest guest{{.nodes = cluster.addresses(), .writes = each_write_mode(), .shard_count = mode}};
  store(guest, 300);
  REQUIRE(finds(guest, 7));
  CHECK(cluster.counters().openings == 6);
  CHECK(guest->stats().shard_count_mismatches == (mode == ShardCount::unknown ? 0 : 1));
  CHECK(guest->cluster()->shards.size() == 1024);
}

TEST_CASE("A client without a number finds more shards than it assumes, on several nodes") {
  const Cluster cluster = start(
      {.nodes = 3, .total_shards = 1500, .profile = Profile::replicated, .election = 5ms, .view_interval = 100ms});
  Guest guest{{.nodes = cluster.addresses(), .writes = each_write_mode(), .shard_count = ShardCount::unknown}};
  store(guest, 100);
  REQUIRE(finds(guest, 1500));
  CHECK(guest->cluster()->shards.size() == 1500);
  CHECK(guest.put(key_of(1499, 1500), "value"));
  Result<ShardInfo> snapshot = tl::make_unexpected(Error{});
  guest->admin().snapshot_shard(1499, [&](Result<ShardInfo> result) { snapshot = std::move(result); });
  REQUIRE(guest.loop().run_until_idle());
  CHECK(snapshot);
  CHECK(guest->stats().shard_count_mismatches == 0);
}

TEST_CASE("A client that does not dial all nodes adopts no number") {
  const Cluster cluster = start({.nodes = 3, .profile = Profile::replicated, .election = 5ms, .view_interval = 20ms});
  Guest guest{{.nodes = {cluster.addresses()[0]}, .timeout = 300ms}};
  for (int i = 0; i < 12; ++i) guest->get("key " + std::to_string(i), {});
  REQUIRE(guest.loop().run_until([&] { return guest->stats().views > 40; }));
  CHECK(guest->stats().succeeded > 0);
  CHECK(guest->cluster()->total_shards == 1024);
}

}  // namespace norikv::client_shard_number_test
