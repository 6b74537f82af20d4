// Shards that take long to open. These tests take real time: an opening has to outlast timeouts.
#include "client/guest.hpp"

namespace norikv::opening_test {

using namespace norikv::test;

namespace {

ClientOptions impatient(const Cluster& cluster) {
  ClientOptions options = cluster.client_options();
  options.retry.attempt_timeout = 200ms;
  return options;
}

/// A turn opens all shards, so this server has only one besides shard 0.
Cluster start_with_two_shards() { return start({.total_shards = 2, .election = 5ms, .opening = 400ms}); }

/// Reads several keys of shard 1 at once.
void read_shard(Guest& guest) {
  std::vector<GetOutcome> reads;
  for (const std::string& key : keys_of(1, 5, 2)) guest->get(key, reads.emplace_back().callback());
  REQUIRE(guest.wait(reads));
  for (const GetOutcome& read : reads) CHECK(ended(read) == "ok");
}

}  // namespace

TEST_CASE("A shard is opened once for each start of its node, also if that exceeds attempt_timeout") {
  Cluster cluster = start_with_two_shards();
  Guest guest{impatient(cluster)};
  REQUIRE(guest.ready());
  read_shard(guest);
  CHECK(cluster.counters().openings == 1);

  cluster.stop(0);
  REQUIRE(cluster.restart(0));
  REQUIRE(guest.loop().run_until([&] { return cluster.counters().watches > 1; }));
  read_shard(guest);
  CHECK(cluster.counters().openings == 2);
}

TEST_CASE("An opening goes on when its operation is cancelled") {
  const Cluster cluster = start_with_two_shards();
  Guest guest{impatient(cluster)};
  const GetOutcome first;
  Operation operation = guest->get(key_of(1, 2), first.callback());
  REQUIRE(guest.loop().run_until([&] { return cluster.counters().openings == 1; }));
  operation.cancel();
  read_shard(guest);
  CHECK(ended(first) == "cancelled");
  CHECK(cluster.counters().openings == 1);
}

TEST_CASE("An opening outlasts timeouts") {
  Cluster cluster = start({.opening = 1h});
  Guest guest{cluster};
  REQUIRE(guest.ready());
  const auto read = guest.get(key_of(1), {.timeout = 200ms});
  REQUIRE(ended(read) == "deadline_exceeded");
  CHECK(read.error().message.contains("being opened"));
  const auto written = guest.put(key_of(1), "value", {.timeout = 100ms});
  REQUIRE(ended(written) == "deadline_exceeded");
  CHECK(written.error().message.contains("being opened"));
  CHECK_FALSE(written.error().maybe_applied);
  CHECK(cluster.counters().openings == 1);
  CHECK(cluster.counters().cancelled_openings == 0);
  cluster.stop(0);
  CHECK(guest.close());
}

TEST_CASE("The openings of two clients overlap") {
  Cluster cluster = start({.opening = 1h});
  const auto open = [&](Guest& guest) {
    const std::uint64_t before = cluster.counters().openings;
    guest->get(key_of(1), GetOutcome{}.callback());
    REQUIRE(guest.loop().run_until([&] { return cluster.counters().openings > before; }));
  };
  Guest first{cluster}, second{cluster};
  open(first);
  open(second);
  CHECK(cluster.counters().overlapping_openings == 1);
  cluster.stop(0);
  for (Guest* const guest : {&first, &second}) CHECK(guest->close());
}

}  // namespace norikv::opening_test
