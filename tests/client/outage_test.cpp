#include <thread>

#include <norikv/testing/loop_runner.hpp>
#include <norikv/testing/proxy.hpp>

#include "client/guest.hpp"
#include "support/lateness.hpp"
#include "support/packets.hpp"
#include "transport/raw_peer.hpp"

// These cases take real time, because only a real transport notices an outage.
namespace norikv::client_outage_test {

using namespace norikv::test;

TEST_CASE("With fail_fast, calls to a stopped or frozen node send nothing, and the client recovers by itself") {
  const bool is_frozen = GENERATE(false, true);
  const bool has_views = GENERATE(true, false);
  CAPTURE(is_frozen, has_views);
  Cluster cluster = start();
  testing::Proxy proxy = testing::Proxy::start(cluster.addresses()[0]).value();
  std::vector<std::string> log;
  ClientOptions options{.nodes = {proxy.address()}, .total_shards = 4, .timeout = 30s, .fail_fast = true};
  options.connection.watch_topology = has_views;
  options.log = [&](LogLevel, std::string_view line) { log.emplace_back(line); };
  Guest guest{options};
  const auto has_health = [&](NodeHealth health) { return guest->cluster()->nodes[0].health == health; };
  REQUIRE(ended(guest.put("key", "before")) == "ok");

  testing::Fault fault = is_frozen ? proxy.hold() : proxy.refuse();
  if (!is_frozen) proxy.cut();
  const Result<Written> first = guest.put("key", "during");
  REQUIRE(ended(first) == "unavailable");
  CHECK_FALSE(first.error().maybe_applied);
  CHECK(first.error().cause == (is_frozen ? ErrorCause::no_connection : ErrorCause::connection_refused));
  CHECK(has_health(NodeHealth::down));
  const std::uint64_t attempts = guest->stats().attempts;
  CHECK(ended(guest.get("key")) == "unavailable");
  CHECK(guest->stats().attempts == attempts);
  CHECK(ended(guest.ready({.timeout = 10ms})) == "deadline_exceeded");

  fault.heal();
  REQUIRE(guest.loop().run_until([&] { return has_health(NodeHealth::up); }));
  CHECK(guest.get("key").value().value().value == "before");
  CAPTURE(log);
  // The end of a stream that was tried during the outage can arrive after the node's first answer.
  if (log.size() == 3 && log[2].starts_with("topology stream of " + proxy.address() + ": backing_off")) log.pop_back();
  REQUIRE(log.size() == 2);
  CHECK(log[0].starts_with(proxy.address() + " is unreachable: "));
  CHECK(log[1] == proxy.address() + " is reachable again");
}

TEST_CASE("An outage behind a forwarder of TCP names a proxy whose server is down") {
  const bool has_tls = GENERATE(false, true);
  CAPTURE(has_tls);
  // A `Proxy` would reset the connection, and that can arrive before the client has seen it open.
  const RawPeer forwarder{Form::ipv4, [](RawConnection& connection) {
                            connection.end_writing();
                            connection.read_to_end();
                          }};
  ClientOptions options{.nodes = {forwarder.address()}, .total_shards = 4, .timeout = 30s, .fail_fast = true};
  if (has_tls) options.tls.emplace();
  Guest guest{options};
  const Result<std::optional<Entry>> found = guest.get("key");
  REQUIRE(ended(found) == "unavailable");
  CAPTURE(found.error().message);
  CHECK(found.error().message.contains("a proxy whose server is down"));
  CHECK(found.error().message.contains(has_tls ? "speaks no TLS" : "gRPC port"));
}

// docs/testing.md quotes this case. With `freeze` in place of `isolate`, the get waits for its timeout.
TEST_CASE("With fail_fast, a call to an isolated node of the test cluster does not wait for its timeout") {
  if (!system_drops_packets()) return skip("this system can't drop packets");

  auto cluster = norikv::testing::Cluster::start().value();
  norikv::ClientOptions options = over_chosen_transport(cluster.client_options());
  options.fail_fast = true;
  options.timeout = 60s;
  norikv::testing::LoopRunner runner;
  auto client = norikv::Client::create(runner.loop(), options).value();
  const auto health = [&] { return client.cluster()->nodes[0].health; };
  REQUIRE(runner.run_until([&] { return health() == norikv::NodeHealth::up; }));

  const norikv::testing::Fault silence = cluster.isolate(0);
  client.get("key", [](const auto&) {});  // a request without an answer reveals the outage
  REQUIRE(runner.run_until([&] { return health() == norikv::NodeHealth::down; }, 30s));

  std::optional<norikv::ErrorCode> code;
  client.get("key", [&](const auto& found) {
    if (!found) code = found.error().code;
  });
  REQUIRE(runner.run_until([&] { return code.has_value(); }));  // long before the timeout
  CHECK(code == norikv::ErrorCode::unavailable);
}

TEST_CASE("With fail_fast, a job that runs its loop only for each call finds that the node is back") {
  const bool is_frozen = GENERATE(false, true);
  CAPTURE(is_frozen);
  Cluster cluster = start();
  testing::Proxy proxy = testing::Proxy::start(cluster.addresses()[0]).value();
  Guest guest{{.nodes = {proxy.address()}, .total_shards = 4, .timeout = 30s, .fail_fast = true}};
  const auto pause_loop = [] { std::this_thread::sleep_for(600ms); };
  REQUIRE(ended(guest.put("key", "before")) == "ok");
  testing::Fault fault = is_frozen ? proxy.hold() : proxy.refuse();
  if (!is_frozen) proxy.cut();
  REQUIRE(ended(guest.put("key", "during")) == "unavailable");

  pause_loop();
  const Result<Written> after_attempt = guest.put("key", "during");
  REQUIRE(ended(after_attempt) == "unavailable");
  CHECK(after_attempt.error().message.contains("every node is down"));

  fault.heal();
  proxy.cut();
  pause_loop();
  CHECK(ended(guest.get("key")) == "ok");
}

TEST_CASE("With fail_fast, an attempt to connect that began before a pause of the loop does not count", "[slow]") {
  if (!system_drops_packets()) return skip("this system can't drop packets");
  Cluster cluster = start();
  ClientOptions options = cluster.client_options();
  options.fail_fast = true;
  options.timeout = 30s;
  Guest guest{options};
  REQUIRE(ended(guest.get("key")) == "ok");
  testing::Fault silence = cluster.isolate(0);
  guest->get("key", [](const auto&) {});
  REQUIRE(guest.loop().run_until([&] { return guest->cluster()->nodes[0].health == NodeHealth::down; }, 30s));
  guest.loop().run_for(300ms);  // The next attempt begins.

  // The kernel repeats the attempt's first packet at least once a second, and later less often.
  std::this_thread::sleep_for(7500ms);
  silence.heal();
  CHECK(ended(guest.get("key")) == "ok");
}

TEST_CASE("With fail_fast, a busy loop goes on getting its errors at once from a frozen node") {
  Cluster cluster = start();
  testing::Proxy proxy = testing::Proxy::start(cluster.addresses()[0]).value();
  Guest guest{{.nodes = {proxy.address()}, .total_shards = 4, .timeout = 30s, .fail_fast = true}};
  REQUIRE(ended(guest.put("key", "before")) == "ok");
  const testing::Fault frozen = proxy.hold();
  REQUIRE(ended(guest.put("key", "during")) == "unavailable");

  const Lateness lateness;
  std::vector<GetOutcome> results;
  for (int iteration = 0; iteration < 10; ++iteration) {
    const auto began = std::chrono::steady_clock::now();
    std::this_thread::sleep_for(150ms);
    guest->get("key", results.emplace_back().callback());
    uv_run(guest.loop().loop(), UV_RUN_NOWAIT);
    if (const Duration took = std::chrono::steady_clock::now() - began; took > 400ms) {
      // A client that blocks the loop must not be mistaken for a busy machine.
      REQUIRE(took < 400ms + 10 * lateness.worst());
      return skip("the machine has paused the loop");
    }
    REQUIRE(results.back().came());
  }
}

TEST_CASE("With fail_fast, a slow node is not down") {
  Cluster cluster = start();
  ClientOptions options = cluster.client_options();
  options.fail_fast = true;
  options.timeout = 30s;
  options.connection.watch_topology = false;
  Guest guest{options};
  const testing::Fault slow = cluster.delay(3s, {.times = 1});
  CHECK(ended(guest.put(key_of(1), "value")) == "ok");
}

}  // namespace norikv::client_outage_test
