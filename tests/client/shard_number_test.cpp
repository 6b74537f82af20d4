#include <norikv/testing/proxy.hpp>

#include "client/guest.hpp"
#include "util/own_keys.hpp"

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

/// A test cluster begins with a record of its number, so its clients would have no hint to check.
Cluster start_without_record(const ClusterConfig& config) {
  Cluster cluster = start(config);
  ClientOptions options = cluster.client_options();
  options.connection.watch_topology = false;
  options.writes.confirm = Confirm::never;
  REQUIRE(Guest{options}.remove(std::string{util::lock_key}));
  return cluster;
}

}  // namespace

TEST_CASE("A client stores everything and opens each shard once, whatever its hint, and warns of a wrong one") {
  const ClusterConfig config{.total_shards = 7, .election = 5ms, .view_interval = 50ms, .opening = 50ms};
  const bool has_record = GENERATE(true, false);
  const Cluster cluster = has_record ? start(config) : start_without_record(config);
  const auto hint = GENERATE(as<std::optional<std::uint32_t>>{}, std::nullopt, 1, 2, 7, 16);
  CAPTURE(has_record, hint);
  Guest guest{{.nodes = cluster.addresses(), .total_shards = hint, .writes = each_write_mode()}};
  store(guest, 100);
  REQUIRE(finds(guest, 7));
  CHECK(cluster.counters().openings == 6);
  CHECK(guest->stats().shard_count_mismatches == (hint.value_or(7) == 7 ? 0 : 1));
}

TEST_CASE("The reads that check a hint use up no fault of the test cluster, and are not counted there") {
  Cluster cluster = start_without_record({.total_shards = 64, .profile = Profile::replicated, .view_interval = 20ms});
  Guest guest{cluster};
  REQUIRE(guest.get("key"));
  const testing::Fault fault = cluster.reply_with(testing::replies::unavailable(), {.times = 1});
  REQUIRE(guest.loop().run_until([&] { return guest->stats().probes > 0; }));
  const std::uint64_t views = guest->stats().views;
  REQUIRE(guest.loop().run_until([&] { return guest->stats().views > views + 5; }));
  CHECK(fault.hits() == 0);
  CHECK(cluster.counters().gets == 1);
}

TEST_CASE("Checking a hint uses up no answer of a proxy") {
  const Cluster cluster = start_without_record({.total_shards = 64, .election = 5ms, .view_interval = 20ms});
  testing::Proxy proxy = testing::Proxy::start(cluster.addresses().front()).value();
  Guest guest{{.nodes = {proxy.address()}, .total_shards = 64}};
  REQUIRE(guest.get("key"));
  const testing::Fault fault = proxy.reply_with(404, {.times = 1});
  REQUIRE(guest.loop().run_until([&] { return guest->stats().probes > 0; }));
  const std::uint64_t views = guest->stats().views;
  REQUIRE(guest.loop().run_until([&] { return guest->stats().views > views + 5; }));
  CHECK(fault.hits() == 0);
}

TEST_CASE("A client warns once if it can't check its hint, because topology streams or reads are refused") {
  Cluster cluster = start_without_record({.total_shards = 64, .election = 5ms, .view_interval = 20ms});
  const testing::Method refused = GENERATE(testing::Method::watch, testing::Method::get);
  const testing::Fault fault = cluster.reply_with({.status = 7, .message = "denied"}, {.method = refused});
  ClientOptions options = cluster.client_options();
  options.writes.confirm = Confirm::never;
  options.connection.reconnect = {.base = 20ms, .cap = 20ms};
  Guest guest{options};
  int warnings = 0;
  const Subscription subscription = guest->warnings().subscribe(
      [&](const WarningEvent& event) { warnings += event.kind == WarningKind::shard_count_unchecked ? 1 : 0; });
  REQUIRE(guest.put("key", "value"));
  REQUIRE(guest.loop().run_until([&] { return warnings > 0; }));
  const std::uint64_t hits = fault.hits();
  REQUIRE(guest.loop().run_until([&] { return refused == testing::Method::get || fault.hits() > hits + 3; }));
  CHECK(guest.put("other", "value"));
  CHECK(warnings == 1);
}

TEST_CASE("A client without a number finds more shards than it assumes, on several nodes") {
  const Cluster cluster = start(
      {.nodes = 3, .total_shards = 1500, .profile = Profile::replicated, .election = 5ms, .view_interval = 100ms});
  Guest guest{{.nodes = cluster.addresses(), .writes = each_write_mode()}};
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
