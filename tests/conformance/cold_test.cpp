#include "conformance/endpoint.hpp"

namespace norikv::cold_test {

// The first use of each shard: conformance points 23 and 28. These cases run first. On a server that was used before,
// the shards have leaders already and the cases pass trivially.
using namespace norikv::test;

TEST_CASE("(23) The first operations on every shard succeed, though a new shard has no leader for a while") {
  Guest guest{endpoint().options()};
  std::vector<PutOutcome> puts;
  std::vector<GetOutcome> gets;
  for (const std::uint32_t shard : endpoint().shards()) {
    const std::string key = endpoint().key("cold", shard);
    guest->put(key, "first", puts.emplace_back().callback());
    guest->get(key, gets.emplace_back().callback());
  }
  REQUIRE(guest.wait(puts, 60s));
  REQUIRE(guest.wait(gets, 60s));
  for (const PutOutcome& outcome : puts) CHECK(ended(outcome) == "ok");
  for (const GetOutcome& outcome : gets) CHECK(ended(outcome) == "ok");
}

TEST_CASE("(28) Many operations at once on a shard whose leader is unknown cost one probe at a time") {
  ClientOptions options = endpoint().options();
  options.connection.watch_topology = false;  // forces a leader search
  Guest guest{options};
  constexpr std::size_t operations = 50;
  const std::string key = endpoint().key("many", endpoint().shards().back());
  std::vector<GetOutcome> gets(operations);
  for (const GetOutcome& outcome : gets) guest->get(key, outcome.callback());
  REQUIRE(guest.wait(gets, 60s));
  for (const GetOutcome& outcome : gets) CHECK(ended(outcome) == "ok");
  // An election of 0.4 s takes about a dozen probes. One search per operation would take hundreds.
  CHECK(guest->stats().attempts <= operations + 40 * endpoint().nodes().size());
}

}  // namespace norikv::cold_test
