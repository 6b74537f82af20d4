#include "support/session_script.hpp"

namespace norikv::core_session_health_test {

using namespace norikv::test;
using namespace std::chrono_literals;

TEST_CASE("A node that is down leads nothing, whatever the others say") {
  Led script{2};
  script.end_stream(0);
  CHECK(script.leader(1) == 0);
  script.wait(100ms);
  script.end_stream(0);
  CHECK(script.leader(1) == -1);
  wire::View view = view_of(1, 100, {});
  view.shards = view_of(0, 100, {1}).shards;
  script.show(1, view);
  CHECK(script.leader(1) == -1);
}

TEST_CASE("A long silence ends as down, once, and the next view restores the leader") {
  Led script{1};
  script.wait(7s);
  CHECK(script.session().cluster()->nodes[0].health == NodeHealth::down);
  CHECK(script.leader(1) == -1);
  script.topology.clear();
  script.end_stream(0);
  script.wait(30s);
  CHECK(script.topology.empty());
  script.claims(0, {1});
  CHECK(script.leader(1) == 0);
}

TEST_CASE("A node with a silent stream is not down while it answers") {
  Led script{1};
  for (int second = 0; second < 15; ++second) {
    static_cast<void>(script.get(0));
    script.answer(script.expect(a_get), missing());
    script.wait(1s);
    REQUIRE(script.session().cluster()->nodes[0].health != NodeHealth::down);
  }
}

TEST_CASE("A silent node is down twice `silence` after its last view or answer") {
  Led script{1};
  script.wait(GENERATE(0ms, 800ms, 4000ms, 7000ms));
  lead(script, 0, 0);
  script.wait(5999ms);
  CHECK(script.session().cluster()->nodes[0].health != NodeHealth::down);
  script.wait(1ms);
  CHECK(script.session().cluster()->nodes[0].health == NodeHealth::down);
}

TEST_CASE("A silent node is not down before a new stream has had the time to answer") {
  ClientOptions options = watched_nodes(1);
  options.connection.silence = 400ms;
  options.connection.reconnect.base = GENERATE(300ms, 1000ms, 30'000ms);
  options.connection.reconnect.cap = 1min;
  Led script{options};
  const auto is_down = [&] { return script.session().cluster()->nodes[0].health == NodeHealth::down; };
  while (script.counters().cluster.stream_reconnects.value() == 0 && !is_down()) script.wait(1ms);
  script.wait(359ms);
  CHECK_FALSE(is_down());
  script.wait(41ms);
  CHECK(is_down());
}

TEST_CASE("Time in which the loop has not run does not count as silence") {
  Led script{1};
  script.wait(GENERATE(0s, 2s, 4s));
  for (int call = 0; call < 5; ++call) script.oversleep(1min);
  CHECK(script.session().cluster()->nodes[0].health == NodeHealth::suspect);
  script.wait(6s);
  CHECK(script.session().cluster()->nodes[0].health == NodeHealth::down);
}

TEST_CASE("A loop that is only busy reports a silent node in time") {
  Led script{1};
  for (int iteration = 0; iteration < 20; ++iteration) script.oversleep(350ms);
  CHECK(script.session().cluster()->nodes[0].health == NodeHealth::down);
}

TEST_CASE("A search still asks a node that is down for its silence alone") {
  Script script{watched_nodes(2)};
  script.wait(7s);
  const auto read = script.get(0);
  script.answer(script.expect(a_get, 0), not_leader());
  script.answer(script.expect(a_get, 1), missing());
  CHECK(read.succeeded());
}

TEST_CASE("A node keeps its identity as a follower, and after it has removed its own entry") {
  Script script{watched_nodes(1)};
  wire::View view{1, {{"me", "0.0.0.0:7447", "follower"}, {"peer", "b:8447", "follower"}}, {{3, {{"me", true}}}}};
  script.show(0, view);
  CHECK(script.leader(3) == 0);
  view.nodes.erase(view.nodes.begin());
  script.show(0, view);
  CHECK(script.session().cluster()->nodes[0].id == "me");
  CHECK(script.session().cluster()->member("me") == nullptr);
}

TEST_CASE("Rival claims to a shard are one warning if they last") {
  Script script{watched_nodes(2)};
  const int seconds = GENERATE(3, 10);
  const bool falls_silent = GENERATE(false, true);
  for (int second = 0; second < 10; ++second) {
    if (second < seconds) script.claims(0, {3});
    if (second >= seconds && !falls_silent) script.claims(0, {}, {3});
    script.claims(1, {3});
    script.wait(1s);
  }
  REQUIRE(script.warnings.size() == (seconds == 10 ? 1 : 0));
  for (const WarningEvent& warning : script.warnings)
    CHECK((warning.kind == WarningKind::rival_leaders && warning.shard == 3));
}

TEST_CASE("A node that refuses the token of its stream is not ready until it accepts one") {
  Script script{watched_nodes(1)};
  const auto brief = script.wait_ready(Need::any_node, 1s);
  const auto patient = script.wait_ready(Need::any_node);
  script.end_stream(0, 16, "bad token");
  script.wait(1s);
  REQUIRE(brief.failed_with(ErrorCode::unauthenticated));
  CHECK(brief.error().message.ends_with("a:7447: bad token"));
  CHECK(patient.pending());
  script.claims(0, {});
  CHECK(patient.ready());
}

TEST_CASE("A request whose token is refused does not make a node ready") {
  Script script{nodes(1)};
  const auto waiting = script.wait_ready(Need::any_node);
  static_cast<void>(script.get(0));
  script.answer(script.expect(a_get), status(16));
  CHECK(waiting.pending());
  static_cast<void>(script.get(0));
  script.answer(script.expect(a_get), GENERATE(missing(), not_leader()));
  CHECK(waiting.ready());
}

TEST_CASE("An error names the number of shards only if a view has shown it to be wrong") {
  Led script{1};
  const bool is_wrong = GENERATE(false, true);
  script.claims(0, {0, 1, is_wrong ? 16U : 15U});
  const auto write = script.put(0, {.timeout = 1s});
  script.wait(1s);
  CHECK((write.error().message.contains("does not have 16 shards")) == is_wrong);
}

TEST_CASE("A write that found no leader says so, although one node was unreachable") {
  Script script{nodes(2)};
  const auto write = script.put(0, {.timeout = 1s});
  for (; write.pending(); script.wait(50ms)) {
    for (const OnWire& probe : script.unanswered()) script.answer(probe, probe.node == 0 ? not_leader() : not_sent());
  }
  CHECK(write.error().message.contains("no node that answers leads"));
}

TEST_CASE("A refused write blames its key only if most of the queue waits for that key") {
  Led script{1};
  const bool same_key = GENERATE(false, true);
  const auto store = [](const std::optional<Entry>&) { return Change::store("v"); };
  for (int i = 0; i < 1000; ++i) {
    const auto write = script.update(0, store, {}, same_key ? "busy" : "");
    if (write.pending()) continue;
    CHECK(write.error().cause == (same_key ? ErrorCause::busy_key : ErrorCause::busy_shard));
    return;
  }
  FAIL("no write was refused");
}

TEST_CASE("A wait for nodes says that nothing listens only if every missing node refuses the connection") {
  Script script{watched_nodes(2)};
  const auto waiting = script.wait_ready(Need::any_node, 50ms);
  const bool both = GENERATE(false, true);
  script.end_stream(0, 14, "", core::Incident::connection_refused);
  script.end_stream(1, 14, "", both ? core::Incident::connection_refused : core::Incident::none);
  script.wait(50ms);
  CHECK(waiting.error().cause == (both ? ErrorCause::connection_refused : ErrorCause::none));
  CHECK(waiting.error().describe().starts_with("nothing listens at a:7447, b:7447") == both);
}

}  // namespace norikv::core_session_health_test
