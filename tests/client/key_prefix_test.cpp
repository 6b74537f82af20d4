#include <string>
#include <vector>

#include <norikv/blocking.hpp>

#include "client/guest.hpp"

namespace norikv::key_prefix_test {

using namespace norikv::test;

namespace {

struct Prefixed {
  Cluster cluster = start();

  blocking::Client client_with(const std::string& prefix, WriteOptions writes = {}, LimitOptions limits = {}) const {
    ClientOptions options = over_chosen_transport(cluster.client_options());
    options.timeout = 30s;
    options.key_prefix = prefix;
    options.writes = writes;
    options.limits = limits;
    return blocking::Client::create(options).value();
  }
};

Change append_x(const std::optional<Entry>& entry) { return Change::store((entry ? entry->value : "") + "x"); }

}  // namespace

TEST_CASE_METHOD(Prefixed, "Each operation on a key uses the prefix, and leaves the key without it alone") {
  const bool combine = GENERATE(false, true);
  const std::string prefix = GENERATE(std::string{"a:"}, std::string(100, '\0'));
  cluster.seed("key", "foreign");
  blocking::Client client = client_with(prefix, {.combine = combine});
  CHECK_FALSE(client.get("key").value());
  const Version version = client.put("key", "1", {.precondition = absent}).value().version;
  CHECK(ended(client.put("key", "2", {.precondition = at(version)})) == "ok");
  const Version updated = client.update("key", append_x).value().version.value();
  CHECK(cluster.stored(prefix + "key") == "2x");
  CHECK(value_of(client.get("key")) == "2x");
  CHECK(ended(client.remove("key", {.precondition = at(updated), .unenforced = true})) == "ok");
  CHECK_FALSE(cluster.stored(prefix + "key"));
  CHECK(ended(client.put("", "3")) == "ok");
  CHECK(cluster.stored(prefix) == "3");
  CHECK(ended(client.remove("")) == "ok");
  CHECK_FALSE(cluster.stored(prefix));
  CHECK(cluster.stored("key") == "foreign");
}

TEST_CASE_METHOD(Prefixed, "Bulk calls use the prefix, and their results name keys without it") {
  blocking::Client client = client_with("a:");
  const std::string too_long(max_key_size - 1, 'k');
  const BulkResult result = client.put_many({{"one", "1"}, {too_long, "2"}, {"three", "3"}});
  CHECK(result.succeeded == 2);
  REQUIRE(result.failed.size() == 1);
  CHECK(result.failed[0].key == too_long);
  CHECK(result.error().message.contains("1025 bytes with its prefix"));
  CHECK(cluster.stored("a:three") == "3");
  CHECK(value_of(client.get_many({"three", "one"})[1]) == "1");
  CHECK(client.remove_many(std::vector<std::string>{"one"}));
  CHECK_FALSE(cluster.stored("a:one"));
}

TEST_CASE_METHOD(Prefixed, "A key is routed by its stored form") {
  blocking::Client client = client_with("a:");
  for (const std::string key : {"b", "c", "d", "e", "f", "g"}) {
    const Result<Written> refused = client.put(key, "1", {.precondition = at(Version{7, 7})});
    CHECK(refused.error().shard == shard_of("a:" + key, cluster.config().total_shards));
  }
}

TEST_CASE_METHOD(Prefixed, "The prefix counts towards the limits on sizes") {
  blocking::Client client = client_with("12345", {}, {.entry_bytes = 10});
  CHECK(ended(client.put("k", "1234")) == "ok");
  CHECK(ended(client.put("k", "12345")) == "invalid_argument");
  CHECK(ended(client.update("k", append_x)) == "invalid_argument");
  CHECK_FALSE(create({.nodes = cluster.addresses(), .key_prefix = std::string(max_key_size + 1, 'p')}));
}

TEST_CASE_METHOD(Prefixed, "A bulk call with a long prefix starts no more entries than the client has room for") {
  blocking::Client client = client_with(std::string(1000, 'p'), {}, {.bytes = 8000});
  std::vector<KeyValue> entries(40);
  for (std::size_t i = 0; i < entries.size(); ++i) entries[i].first = std::to_string(i);
  CHECK(client.put_many(entries).succeeded == entries.size());
}

}  // namespace norikv::key_prefix_test
