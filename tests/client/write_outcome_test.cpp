// Answers that misstate what became of a write: those of proxies, of changing leaders, and of a shard that stores
// nothing.
#include <norikv/testing/proxy.hpp>

#include "client/guest.hpp"

namespace norikv::write_outcome_test {

using namespace norikv::test;
using testing::Fault;
using testing::Method;
using testing::Moment;
using testing::Proxy;

namespace {

/// Starts an update whose result shows how often it was applied.
Outcome<Updated> append(Guest& guest) {
  Outcome<Updated> updated;
  guest->update(
      "key", [](const std::optional<Entry>& found) { return Change::store((found ? found->value : "") + "x"); },
      updated.callback());
  return updated;
}

/// A client that knows its leader and has no topology stream: the proxy sees an update's read, then its write.
struct Proxied {
  Proxied() { REQUIRE(ended(guest.put("key", "-")) == "ok"); }

  [[nodiscard]] ClientOptions options() const {
    ClientOptions options = cluster.client_options();
    options.nodes = {proxy.address()};
    options.connection.watch_topology = false;
    return options;
  }

  Cluster cluster = start({.total_shards = 1});
  Proxy proxy = Proxy::start(cluster.addresses().front()).value();
  Guest guest{options()};
};

}  // namespace

TEST_CASE("A write that a proxy forwards and then refuses is applied once, and its outcome is unknown") {
  Proxied on;
  const std::uint16_t status = GENERATE(0, 400, 403, 404, 500, 502);
  CAPTURE(status);
  const testing::Interception write{.moment = Moment::after_applied, .skip = 1, .times = 1};
  const Fault fault = status == 0 ? on.proxy.refuse_streams(write) : on.proxy.reply_with(status, write);
  const Outcome<Updated> updated = append(on.guest);
  REQUIRE(on.guest.wait(updated));
  CHECK(value_of(on.guest.get("key")) == "-x");
  CHECK(updated.error().maybe_applied);
  if (status != 0) CHECK(updated.error().describe().contains(" " + std::to_string(status)));
}

TEST_CASE("The option repeatable applies to plain writes, and that of a call overrides the client's") {
  Proxied on;
  ClientOptions options = on.options();
  options.writes.repeatable = true;
  options.writes.lane_settle = 10ms;
  Guest guest{options};
  REQUIRE(ended(guest.get("key")) == "ok");
  const auto unanswered_once = [&](std::string_view key, const PutOptions& put) {
    const Fault fault = on.proxy.reply_with(502, {.moment = Moment::after_applied, .skip = 1, .times = 1});
    return ended(guest.put(key, "value", put));
  };
  SECTION("by default") { CHECK(unanswered_once("key", {}) == "ok"); }
  SECTION("turned off") { CHECK(unanswered_once("key", {.repeatable = false}) == "unavailable"); }
  SECTION("with a condition") {
    CHECK(unanswered_once("new", {.precondition = absent}) == "unavailable");
    CHECK(ended(guest.put("new", "value", {.precondition = absent, .repeatable = true})) == "invalid_argument");
  }
}

TEST_CASE("A read is retried after a proxy's answer") {
  Proxied on;
  const std::uint16_t status = GENERATE(0, 404, 429, 500);
  CAPTURE(status);
  const Fault fault = status == 0 ? on.proxy.refuse_streams({.times = 1}) : on.proxy.reply_with(status, {.times = 1});
  CHECK(value_of(on.guest.get("key")) == "-");
  CHECK(fault.hits() == 1);
  CHECK(on.proxy.counters().connections == 1);
}

TEST_CASE("A write that a proxy throttles is sent again") {
  Proxied on;
  const Fault fault = on.proxy.reply_with(429, {.skip = 1, .times = 1});
  const Outcome<Updated> updated = append(on.guest);
  REQUIRE(on.guest.wait(updated));
  CHECK(ended(updated) == "ok");
  CHECK(fault.hits() == 1);
  CHECK(on.cluster.stored("key") == "-x");
}

TEST_CASE("A write that its leader appends and then refuses is not repeated") {
  Cluster cluster = start({.nodes = 3, .total_shards = 1, .profile = Profile::electing});
  Guest guest{cluster};
  testing::ScriptedReply refusal = testing::replies::not_leader();
  refusal.moment = Moment::after_applied;
  const Fault fault = cluster.reply_with(refusal, {.method = Method::put, .times = 1});
  const Outcome<Updated> updated = append(guest);
  REQUIRE(guest.wait(updated));
  CHECK(cluster.stored("key") == "x");
  REQUIRE(ended(updated) == "not_leader");
  CHECK(updated.error().maybe_applied);
}

TEST_CASE("A write that a new leader does not show yet is not repeated") {
  Cluster cluster = start({.nodes = 3, .total_shards = 1, .profile = Profile::electing});
  cluster.seed("key", "-");
  Guest guest{cluster};
  REQUIRE(value_of(guest.get("key")) == "-");
  const Fault read_back =
      cluster.reply_with(testing::replies::not_leader(), {.node = 0, .method = Method::get, .skip = 1});
  const Outcome<Updated> updated = append(guest);
  REQUIRE(guest.loop().run_until([&] { return read_back.hits() > 0; }));
  REQUIRE(cluster.move_leader(0, 1));
  REQUIRE(guest.wait(updated));
  CHECK(value_of(guest.get("key")) == "-");
  CHECK(cluster.counters().applied_writes == 1);
  CHECK(updated.error().maybe_applied);
}

TEST_CASE("A shard that drops every write is reported as such") {
  // Real time: the write is repeated until its timeout.
  Cluster cluster = start({.total_shards = 1});
  cluster.seed("key", "old");
  Guest guest{cluster};
  int warned = 0;
  const Subscription warnings = guest->warnings().subscribe(
      [&](const WarningEvent& event) { warned += event.kind == WarningKind::writes_dropped ? 1 : 0; });
  Fault fault = cluster.drop_writes(0);
  const auto written = guest.put("key", "new", {.timeout = 2s});
  REQUIRE_FALSE(written);
  CHECK(written.error().message.contains("times, never stored"));
  CHECK(warned == 1);
  CHECK(cluster.stored("key") == "old");
  CHECK(cluster.counters().lost_writes >= 3);

  fault.heal();
  CHECK(ended(guest.put("key", "new")) == "ok");
}

}  // namespace norikv::write_outcome_test
