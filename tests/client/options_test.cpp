#include "client/guest.hpp"
#include "support/lateness.hpp"

namespace norikv::options_test {

// Options of single operations, beyond the points 14 to 18 of tests/conformance.
using namespace norikv::test;

TEST_CASE("A time to live under a millisecond rounds up and still expires") {
  const Cluster cluster = start();
  Guest guest{cluster};
  REQUIRE(ended(guest.put("key", "value", {.ttl = 1us, .unenforced = true})) == "ok");
  CHECK(guest.loop().run_until([&] { return !cluster.stored("key"); }, 5s));
}

TEST_CASE("A write with a time to live is refused without unenforced, and says why and what to do") {
  const Cluster cluster = start();
  Guest guest{cluster};
  const bool unenforced = GENERATE(false, true);
  PutOutcome put;
  Outcome<Updated> first, combined;
  std::optional<BulkResult> bulk;
  guest->put("put", "value", {.ttl = 1h, .unenforced = unenforced}, put.callback());
  const auto with_ttl = [](const auto&) { return Change::store("value", 1h); };
  guest->update("update", {.unenforced = unenforced}, with_ttl, first.callback());
  guest->update("update", {.unenforced = unenforced}, with_ttl, combined.callback());
  guest->put_many({{"bulk", "value"}}, {.ttl = 1h, .unenforced = unenforced},
                  [&](BulkResult result) { bulk = std::move(result); });
  REQUIRE(guest.loop().run_until([&] { return put.came() && combined.came() && bulk; }));
  for (const char* const key : {"put", "update", "bulk"}) CHECK(cluster.stored(key).has_value() == unenforced);
  if (unenforced) return;
  for (const Error& error : {put.result().error(), first.result().error(), combined.result().error(), bulk->error()}) {
    CHECK(error.code == ErrorCode::not_supported);
    CHECK_FALSE(error.maybe_applied);
    CHECK(error.problem.find("unenforced") != std::string::npos);
    CHECK(error.problem.find("store the expiry in the value") != std::string::npos);
  }
}

TEST_CASE("After a late read-back, a bulk entry overwrites another client's value only if repeatable was set") {
  Cluster cluster = start();
  const auto [of_call, of_client, is_repeated] = GENERATE(table<std::optional<bool>, bool, bool>(
      {{std::nullopt, false, false}, {std::nullopt, true, true}, {true, false, true}, {false, true, false}}));
  ClientOptions options = cluster.client_options();
  options.writes.repeatable = of_client;
  options.timeout = 30s;
  options.retry.attempt_timeout = 30s;
  Guest guest{options}, other{cluster};
  REQUIRE(guest.get("key"));
  // Holds back the read-back, but not the first read.
  testing::Fault delay = cluster.delay(1s, {.method = testing::Method::get, .key = "key", .skip = 1, .times = 1});
  std::optional<BulkResult> bulk;
  guest->put_many({{"key", "bulk"}}, {.repeatable = of_call}, [&](BulkResult result) { bulk = std::move(result); });
  REQUIRE(guest.loop().run_until([&] { return delay.hits() == 1; }));
  REQUIRE(other.put("key", "later"));
  REQUIRE(guest.loop().run_until([&] { return bulk.has_value(); }, 30s));
  CHECK(cluster.stored("key") == (is_repeated ? "bulk" : "later"));
  REQUIRE(bulk->failed.size() == (is_repeated ? 0 : 1));
  if (!is_repeated) CHECK(bulk->error().cause == ErrorCause::concurrent_write);
}

TEST_CASE("A conditional put on a missing key fails, and is tried once") {
  const Cluster cluster = start();
  Guest guest{cluster};
  REQUIRE(ended(guest.get(key_of(0))) == "ok");  // the leader is known
  const auto written = guest.put(key_of(0), "value", {.precondition = at(Version{0, 1})});
  CHECK(ended(written) == "precondition_failed");
  CHECK(written.error().attempts_made == 1);
  CHECK_FALSE(cluster.stored(key_of(0)).has_value());
}

TEST_CASE("A repeated idempotency key writes once and brings the first version") {
  const Cluster cluster = start();
  Guest guest{cluster};
  const auto first = guest.put("key", "one", {.idempotency_key = "order-17"});
  const auto again = guest.put("key", "one", {.idempotency_key = "order-17"});
  REQUIRE(ended(first) == "ok");
  REQUIRE(ended(again) == "ok");
  CHECK(again->version == first->version);
  CHECK(cluster.counters().applied_writes == 1);
}

TEST_CASE("A write that the server drops because of its reused idempotency key is no success") {
  const Cluster cluster = start();
  Guest guest{cluster};
  REQUIRE(ended(guest.put("key", "one", {.idempotency_key = "order-17"})) == "ok");
  const auto put = guest.put("key", "two", {.idempotency_key = "order-17"});
  CHECK(ended(put) == "aborted");
  CHECK(put.error().maybe_applied);
  CHECK(ended(guest.remove("key", {.idempotency_key = "order-17"})) == "aborted");
  CHECK(value_of(guest.get("key")) == "one");
}

TEST_CASE("A reused idempotency key is no write collision") {
  // Only unconfirmed writes of one shard that overlap and get the same version can count as a collision.
  Cluster cluster = start({.total_shards = 1});
  ClientOptions options = cluster.client_options();
  options.writes = {.in_flight_per_shard = 2, .confirm = Confirm::never};
  Guest guest{options};
  int warnings = 0;
  const auto subscription = guest->warnings().subscribe([&](const WarningEvent&) { ++warnings; });
  REQUIRE(ended(guest.put("key", "one", {.idempotency_key = "order-17"})) == "ok");
  cluster.freeze(0);
  std::vector<PutOutcome> puts;
  for (const char* key : {"a", "b"})
    guest->put(key, "one", {.idempotency_key = "order-17"}, puts.emplace_back().callback());
  REQUIRE(guest.loop().run_until([&] { return guest->stats().nodes.at(0).in_flight == 2; }));
  cluster.thaw(0);
  REQUIRE(guest.wait(puts));
  REQUIRE(puts[0].result().value().version == puts[1].result().value().version);
  CHECK(warnings == 0);
  CHECK(guest->stats().write_collisions == 0);
}

TEST_CASE("Every consistency level reads") {
  const Cluster cluster = start();
  Guest guest{cluster};
  REQUIRE(ended(guest.put("key", "value")) == "ok");
  for (const Consistency level :
       {Consistency::lease, Consistency::linearizable, Consistency::stale, Consistency::bounded}) {
    INFO(to_string(level));
    CHECK(value_of(guest.get("key", {.consistency = level})) == "value");
  }
}

TEST_CASE("A consistency text is sent as it is") {
  const Cluster cluster = start();
  Guest guest{cluster};
  REQUIRE(ended(guest.put("key", "value")) == "ok");
  CHECK(value_of(guest.get("key", {.consistency_text = "bounded_staleness"})) == "value");
}

TEST_CASE("Followers answer stale reads where the server lets them") {
  Cluster cluster = start({.nodes = 3, .profile = Profile::replicated});
  Guest guest{cluster};
  REQUIRE(ended(guest.put("key", "value")) == "ok");
  CHECK(value_of(guest.get("key", {.consistency = Consistency::stale})) == "value");
}

TEST_CASE("An operation ends at its time-out, wherever it waits") {
  // Real time: the deadline is what is tested. The shard would elect its leader much later.
  const Cluster cluster = start({.election = 10s});
  Guest guest{cluster};
  const Lateness lateness;
  const auto begin = std::chrono::steady_clock::now();
  const PutOutcome first, second;
  guest->put(key_of(1), "value", {.timeout = 200ms}, first.callback());   // waits for a leader
  guest->put(key_of(1), "value", {.timeout = 100ms}, second.callback());  // in the lane
  const GetOutcome read;
  guest->get(key_of(1), {.deadline = begin + 200ms}, read.callback());
  REQUIRE(guest.wait(first));
  REQUIRE(guest.wait(second));
  REQUIRE(guest.wait(read));
  CHECK(std::chrono::steady_clock::now() - begin >= 200ms);
  CHECK(std::chrono::steady_clock::now() - begin < 5s + 10 * lateness.worst());
  CHECK(ended(first) == "deadline_exceeded");
  CHECK(ended(second) == "deadline_exceeded");
  CHECK(ended(read) == "deadline_exceeded");
  CHECK(first.error().phase == Phase::awaiting_leader);
  CHECK(second.error().phase == Phase::queued);
  CHECK_FALSE(first.error().maybe_applied);
}

TEST_CASE("An expired deadline sends nothing") {
  const Cluster cluster = start();
  Guest guest{cluster};
  CHECK(ended(guest.get("key", {.deadline = std::chrono::steady_clock::now() - 1s})) == "deadline_exceeded");
  CHECK(cluster.counters().gets == 0);
}

TEST_CASE("A cancelled operation ends with cancelled, once, and its token stays harmless") {
  const Cluster cluster = start({.election = 10s});
  Guest guest{cluster};
  const GetOutcome read;
  const Operation operation = guest->get(key_of(1), read.callback());
  const Operation copy = operation;
  guest.loop().run_for(20ms);  // on its way
  operation.cancel();
  copy.cancel();
  CHECK_FALSE(read.came());
  REQUIRE(guest.wait(read));
  CHECK(ended(read) == "cancelled");
  copy.cancel();
  CHECK(ended(guest.get(key_of(0))) == "ok");
  CHECK(read.calls() == 1);
}

TEST_CASE("An operation without a callback is carried out") {
  const Cluster cluster = start();
  Guest guest{cluster};
  guest->put("key", "value", PutCallback{});
  CHECK(guest.loop().run_until([&] { return cluster.stored("key").has_value(); }));
  guest->put(std::string(2000, 'k'), "value", PutCallback{});
  guest->get("key", GetCallback{});
  guest->remove("key", RemoveCallback{});
  CHECK(guest.loop().run_until([&] { return !cluster.stored("key").has_value(); }));
}

TEST_CASE("Statistics count what happened") {
  const Cluster cluster = start();
  Guest guest{cluster};
  REQUIRE(ended(guest.put("key", "value")) == "ok");
  REQUIRE(ended(guest.get("key")) == "ok");
  REQUIRE(ended(guest.put("key", "value", {.precondition = at(Version{7, 7})})) == "precondition_failed");
  REQUIRE(ended(guest.put(std::string(2000, 'k'), "value")) == "invalid_argument");
  const Stats stats = guest->stats();
  CHECK(stats.submitted == 3);
  CHECK(stats.succeeded == 2);
  CHECK(stats.failed == 2);
  CHECK(stats.reads.count == 1);
  CHECK(stats.writes.count == 1);
  CHECK(stats.operations == 0);
  CHECK(stats.bytes == 0);
}

}  // namespace norikv::options_test
