#include <norikv/blocking.hpp>

#include <array>
#include <future>
#include <string>
#include <thread>
#include <vector>

#include "client/guest.hpp"

namespace norikv::blocking_test {

// The blocking API.
using namespace norikv::test;

namespace {

[[nodiscard]] blocking::Client blocking_client(const Cluster& cluster) {
  Result<blocking::Client> client = blocking::Client::create(over_chosen_transport(cluster.client_options()));
  if (!client) FAIL(client.error().describe());
  return std::move(*client);
}

/// Tries every blocking call and returns the outcomes.
[[nodiscard]] std::vector<std::string> try_all(blocking::Client& client) {
  const std::array<float, 2> origin{0, 0};
  const auto keep = [](const std::optional<Entry>&) { return Change::keep(); };
  return {ended(client.put("key", "value")),
          ended(client.get("key")),
          ended(client.get_many({"one", "two"}).at(1)),
          ended(client.remove("key")),
          ended(client.update("key", keep)),
          ended(client.wait_ready()),
          ended(client.when_room(1)),
          ended(client.drain()),
          ended(client.close()),
          ended(client.vectors().create_index("places", {.dimensions = 2})),
          ended(client.vectors().search("places", origin, 1)),
          ended(client.admin().snapshot_shard(0))};
}

}  // namespace

TEST_CASE("Every operation can be waited for") {
  const Cluster cluster = start({.election = 5ms, .vectors = testing::VectorService::working});
  blocking::Client client = blocking_client(cluster);
  CHECK(ended(client.wait_ready()) == "ok");
  CHECK(ended(client.put("one", "1", {.ttl = 1h, .unenforced = true})) == "ok");
  CHECK(value_of(client.get("one")) == "1");
  CHECK(client.get_many({"one", "two"}).size() == 2);
  CHECK(ended(client.update("one", [](const auto&) { return Change::store("2"); })) == "ok");
  CHECK(value_of(client.get("one")) == "2");
  CHECK(ended(client.remove("one")) == "ok");
  const blocking::Vectors vectors = client.vectors();
  const std::array<float, 2> origin{0, 0};
  CHECK(ended(vectors.create_index("places", {.dimensions = 2})) == "ok");
  CHECK(ended(vectors.insert("places", "here", origin)) == "ok");
  CHECK(ended(vectors.search("places", origin, 1)) == "ok");
  CHECK(ended(vectors.get("places", "here")) == "ok");
  CHECK(ended(vectors.remove("places", "here")) == "ok");
  CHECK(ended(vectors.drop_index("places")) == "ok");
  CHECK(ended(client.admin().snapshot_shard(0)) == "ok");
  CHECK(ended(client.admin().transfer_shard(0, "node")) == "not_supported");
  CHECK(ended(client.when_room(1)) == "ok");
  CHECK(ended(client.drain()) == "ok");
  CHECK(ended(client.close()) == "ok");
  CHECK(ended(client.get("one")) == "closed");
}

TEST_CASE("On the loop's thread a blocking call is an error, not a hang") {
  const Cluster cluster = start();
  blocking::Client client = blocking_client(cluster);
  std::promise<std::vector<std::string>> in_callback;
  client.client().get("key", [&](const auto&) { in_callback.set_value(try_all(client)); });
  for (const std::string& ended : in_callback.get_future().get()) CHECK(ended == "invalid_argument");

  std::string in_update;
  REQUIRE(client.update("key", [&](const auto&) {
    in_update = ended(client.get("key"));
    return Change::keep();
  }));
  CHECK(in_update == "invalid_argument");
  CHECK(ended(client.get("key")) == "ok");
}

TEST_CASE("A blocking client can use a client whose loop runs in another thread") {
  const Cluster cluster = start();
  LoopFixture loop;
  Client client = made(create(loop.loop(), cluster.client_options()));
  client.ref();  // keeps the loop running while nothing is pending
  std::thread runner([&] { uv_run(loop.loop(), UV_RUN_DEFAULT); });
  blocking::Client calls{client};
  const std::string written = ended(calls.put("key", "value"));
  const auto found = calls.get("key");
  const std::string closed = ended(calls.close());
  runner.join();
  CHECK(written == "ok");
  CHECK(value_of(found) == "value");
  CHECK(closed == "ok");
}

TEST_CASE("A blocking client tells what is wrong with its options") {
  const Result<blocking::Client> client = blocking::Client::create({.nodes = {"nowhere"}});
  REQUIRE_FALSE(client);
  CHECK(client.error().code == ErrorCode::invalid_argument);
}

}  // namespace norikv::blocking_test
