#include <norikv/blocking.hpp>
#include <norikv/future.hpp>

#include <array>
#include <memory>
#include <string>
#include <thread>
#include <vector>

#include "client/guest.hpp"

namespace norikv::future_test {

// Results through futures.
using namespace norikv::test;

namespace {

/// Shards find no leader while a test lasts: operations on all but the first stay pending.
[[nodiscard]] Cluster start_without_leaders() { return start({.election = 60s}); }

}  // namespace

TEST_CASE("Every operation has a future") {
  const Cluster cluster = start({.election = 5ms, .vectors = testing::VectorService::working});
  Client client = made(create(cluster.client_options()));
  CHECK(ended(future::wait_ready(client).get()) == "ok");
  CHECK(ended(future::put(client, "one", "1", {.ttl = 1h, .unenforced = true}).get()) == "ok");
  CHECK(value_of(future::get(client, "one").get()) == "1");
  const auto both = future::get_many(client, {"one", "two"}).get();
  REQUIRE(both.size() == 2);
  CHECK(value_of(both[0]) == "1");
  CHECK(ended(future::update(client, "one", [](const auto&) { return Change::store("2"); }).get()) == "ok");
  CHECK(value_of(future::get(client, "one").get()) == "2");
  CHECK(ended(future::remove(client, "one").get()) == "ok");
  const Vectors vectors = client.vectors();
  const std::array<float, 2> origin{0, 0};
  CHECK(ended(future::create_index(vectors, "places", {.dimensions = 2}).get()) == "ok");
  CHECK(ended(future::insert(vectors, "places", "here", origin).get()) == "ok");
  CHECK(ended(future::search(vectors, "places", origin, 1).get()) == "ok");
  CHECK(ended(future::get(vectors, "places", "here").get()) == "ok");
  CHECK(ended(future::remove(vectors, "places", "here").get()) == "ok");
  CHECK(ended(future::drop_index(vectors, "places").get()) == "ok");
  CHECK(ended(future::snapshot_shard(client.admin(), 0).get()) == "ok");
  CHECK(ended(future::transfer_shard(client.admin(), 0, "node").get()) == "not_supported");
  CHECK(ended(future::when_room(client, 1).get()) == "ok");
  CHECK(ended(future::drain(client).get()) == "ok");
  CHECK(ended(future::close(client).get()) == "ok");
  CHECK(ended(future::get(client, "one").get()) == "closed");
}

TEST_CASE("Several threads wait for futures of one client") {
  const Cluster cluster = start();
  Client client = made(create(cluster.client_options()));
  std::array<std::string, 4> values;
  {
    std::vector<std::jthread> threads;
    threads.reserve(values.size());
    for (std::string& value : values) {
      threads.emplace_back([&client, &value, key = std::to_string(&value - values.data())] {
        if (!future::put(client, key, key).get()) return;
        if (const auto found = future::get(client, key).get(); found && *found) value = (*found)->value;
      });
    }
  }
  CHECK(values == std::array<std::string, 4>{"0", "1", "2", "3"});
}

TEST_CASE("A future that is pending when its client is destroyed gets closed") {
  const Cluster cluster = start_without_leaders();
  auto client = std::make_unique<Client>(made(create(cluster.client_options())));
  auto read = future::get(*client, key_of(1));
  auto written = future::put(*client, key_of(2), "value");
  client.reset();
  CHECK(ended(read.get()) == "closed");
  CHECK(ended(written.get()) == "closed");
}

TEST_CASE("A future of an operation whose scope ends gets cancelled") {
  const Cluster cluster = start_without_leaders();
  Client client = made(create(cluster.client_options()));
  Scope scope;
  auto read = future::get(client, key_of(1), {.scope = scope});
  auto many = future::get_many(client, {key_of(1), key_of(2)}, {.scope = scope});
  scope.end();
  CHECK(ended(read.get()) == "cancelled");
  const auto both = many.get();
  REQUIRE(both.size() == 2);
  CHECK(ended(both[1]) == "cancelled");
}

TEST_CASE("A future of an operation that is refused gets the error") {
  const Cluster cluster = start();
  Client client = made(create(cluster.client_options()));
  CHECK(ended(future::get(client, std::string(max_key_size + 1, 'k')).get()) == "invalid_argument");
  const Client other = std::move(client);
  CHECK(ended(future::get(client, "key").get()) == "closed");  // moved from
}

TEST_CASE("The futures of when_room and drain end with cancelled when their scope does") {
  const Cluster cluster = start_without_leaders();
  Client client =
      made(create({.nodes = cluster.addresses(), .total_shards = 4, .timeout = 60s, .limits = {.operations = 8}}));
  client.get(key_of(1), {});
  Scope scope;
  auto room = future::when_room(client, 8, {.scope = scope});
  auto drained = future::drain(client, {.scope = scope});
  scope.end();
  CHECK(ended(room.get()) == "cancelled");
  CHECK(ended(drained.get()) == "cancelled");
  blocking::Client waiting{client};
  CHECK(ended(waiting.when_room(8, {.scope = scope})) == "cancelled");
  CHECK(ended(waiting.drain({.scope = scope})) == "cancelled");
}

}  // namespace norikv::future_test
