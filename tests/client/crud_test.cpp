#include "client/guest.hpp"

namespace norikv::crud_test {

// Puts and gets, beyond the points 8 to 13 of tests/conformance.
using namespace norikv::test;

TEST_CASE("A get brings the version of the put before it") {
  // True of a server that never restarted.
  const Cluster cluster = start();
  Guest guest{cluster};
  const auto written = guest.put("key", "value");
  const auto found = guest.get("key");
  REQUIRE(ended(written) == "ok");
  REQUIRE(value_of(found) == "value");
  CHECK((*found)->version == written->version);
}

TEST_CASE("Values of many sizes come back whole") {
  const Cluster cluster = start();
  ClientOptions options = cluster.client_options();
  options.limits.entry_bytes = max_key_size + max_value_size;
  Guest guest{options};
  for (const std::size_t size : {1u, 127u, 128u, 16383u, 16384u, 100000u, 524288u}) {
    const std::string value(size, static_cast<char>('a' + size % 26));
    REQUIRE(ended(guest.put("key-" + std::to_string(size), value)) == "ok");
    CHECK(value_of(guest.get("key-" + std::to_string(size))) == value);
  }
}

TEST_CASE("Key and value are copied before put returns") {
  const Cluster cluster = start();
  Guest guest{cluster};
  std::string key = "key";
  std::string value = "value";
  const PutOutcome written;
  guest->put(key, value, written.callback());
  key.assign("xxx");
  value.assign("xxxxx");
  REQUIRE(guest.wait(written));
  CHECK(cluster.stored("key") == "value");
  CHECK_FALSE(cluster.stored("xxx").has_value());
}

TEST_CASE("A cold shard's first write and first read succeed") {
  Cluster cluster = start({.total_shards = 4, .election = 100ms});
  Guest guest{cluster};
  CHECK(ended(guest.put(key_of(1), "value")) == "ok");
  CHECK(guest.get(key_of(2)).value() == std::nullopt);
  CHECK(cluster.counters().not_leader > 0);  // it was cold
}

TEST_CASE("Many operations at once on a cold shard cost one probe at a time") {
  Cluster cluster = start({.total_shards = 4, .election = 100ms});
  Guest guest{cluster};
  std::vector<PutOutcome> writes(32);
  const auto keys = keys_of(1, writes.size());
  for (std::size_t i = 0; i < writes.size(); ++i) guest->put(keys[i], "value", writes[i].callback());
  std::vector<GetOutcome> reads(32);
  for (std::size_t i = 0; i < reads.size(); ++i) guest->get(keys[i], reads[i].callback());
  REQUIRE(guest.wait(writes));
  REQUIRE(guest.wait(reads));
  for (const auto& write : writes) CHECK(ended(write) == "ok");
  // 100 ms of refusals with pauses of up to 20, 40, 80 ms ... in between; without single flight it would be 64 a round.
  CHECK(cluster.counters().not_leader < 32);
}

TEST_CASE("Several clients share a cluster and a loop") {
  const Cluster cluster = start();
  Guest one{cluster};
  Client two = made(create(one.loop().loop(), cluster.client_options()));
  const PutOutcome written;
  two.put("key", "of two", written.callback());
  REQUIRE(one.wait(written));
  CHECK(value_of(one.get("key")) == "of two");
}

}  // namespace norikv::crud_test
