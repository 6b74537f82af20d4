#include "support/session_script.hpp"

// What an outage of a node's connections means for its health, for `wait_ready` and for operations.
namespace norikv::core_session_fail_fast_test {

using namespace norikv::test;
using namespace std::chrono_literals;

namespace {

ClientOptions failing_fast(std::size_t count = 1) {
  ClientOptions options = watched_nodes(count);
  options.fail_fast = true;
  return options;
}

NodeHealth health_of(Script& script) { return script.session().cluster()->nodes[0].health; }

bool has_failed_fast(const Submitted& operation) {
  return operation.failed_with(ErrorCode::unavailable) && operation.error().cause == ErrorCause::connection_refused &&
         !operation.error().maybe_applied;
}

}  // namespace

TEST_CASE("With fail_fast, operations end at once only while every node is down") {
  Led script{failing_fast(2)};
  script.begin_outage(1);
  const auto served = script.get(0);
  script.answer(script.expect(a_get, 0), missing());
  CHECK(served.succeeded());

  script.begin_outage(0);
  CHECK(has_failed_fast(script.get(0)));
  CHECK(has_failed_fast(script.put(0)));
  CHECK(has_failed_fast(script.snapshot(1)));
  CHECK(script.quiet());

  script.end_outage(1);
  CHECK(script.get(0).pending());
}

TEST_CASE("Without fail_fast an operation waits through an outage, and a bulk write does so with it") {
  Led patient;
  patient.begin_outage(0);
  CHECK(patient.get(0).pending());
  Led fast{failing_fast()};
  fast.begin_outage(0);
  CHECK(fast.put(0, {.is_bulk = true}).pending());
}

TEST_CASE("With fail_fast, an outage ends the operations that wait, and not those that the server has") {
  Led script{failing_fast()};
  const auto sent = script.put(0);
  const OnWire request = script.expect(a_put);
  const auto queued = script.put(0);
  script.begin_outage(0);
  CHECK(has_failed_fast(queued));
  script.answer(request, written(1));
  CHECK(sent.succeeded());
}

TEST_CASE("With fail_fast, an operation waits for the first attempt to connect, and for no retry") {
  Script script{failing_fast()};
  const auto get = script.get(0);
  CHECK(get.pending());
  script.begin_outage(0);
  script.answer(script.expect(a_get), not_sent());
  CHECK(has_failed_fast(get));
}

TEST_CASE("With fail_fast, missing views fail no operation") {
  Led script{failing_fast()};
  script.wait(20s);
  const auto get = script.get(0);
  script.answer(script.expect(a_get), missing());
  CHECK(get.succeeded());
}

TEST_CASE("With fail_fast, waiting operations end when the last reachable node is removed") {
  Led script{failing_fast(2)};
  script.put(0);
  const auto queued = script.put(0);
  script.begin_outage(1);
  script.session().set_nodes({address_of(1)}, script.now());
  script.wait(0s);
  CHECK(has_failed_fast(queued));
}

TEST_CASE("A node that refuses connections is not ready, whatever arrives on its old one") {
  Led script;
  script.get(0);
  script.begin_outage(0);
  const auto ready = script.wait_ready(Need::any_node, 1s);
  script.claims(0, {0, 1});
  script.answer(script.expect(a_get), missing());
  CHECK(health_of(script) == NodeHealth::down);
  script.wait(1s);
  REQUIRE(ready.failed_with(ErrorCode::deadline_exceeded));
  CHECK(ready.error().cause == ErrorCause::connection_refused);

  script.end_outage(0);
  script.claims(0, {0, 1});
  CHECK(script.wait_ready(Need::any_node).ready());
}

TEST_CASE("The error of wait_ready does not name an outage that is over") {
  Script script{watched_nodes(1)};
  script.end_stream(0, 14, "Connection refused", core::Incident::connection_refused);
  script.wait(200ms);
  script.claims(0, {0});
  script.wait(4s);
  const auto ready = script.wait_ready(Need::any_node, 100ms);
  script.wait(100ms);
  REQUIRE(ready.failed_with(ErrorCode::deadline_exceeded));
  CHECK(!ready.error().message.contains("refused"));
  CHECK(ready.error().message.contains("silent"));
}

TEST_CASE("Without views and requests, the client reconnects until the node is back") {
  Script script{nodes(1)};
  lead(script, 0, 0);
  script.begin_outage(0);
  script.wait(1s);
  CHECK(script.reconnects == 5);
  script.end_outage(0);
  CHECK(health_of(script) == NodeHealth::up);
  CHECK(script.session().held().timers == 0);
}

TEST_CASE("With fail_fast, operations wait for one new attempt after a pause of the loop, or new TLS settings") {
  Led script{failing_fast()};
  script.begin_outage(0);
  script.wait(1s);
  script.topology.clear();
  if (GENERATE(true, false)) {
    script.block(600ms);
  } else {
    script.session().on_new_tls_settings(script.now());
  }
  const auto put = script.put(0);
  script.begin_outage(0);  // This report has waited for the loop.
  CHECK(put.pending());
  script.oversleep(0s);
  CHECK(script.new_starts == 1);
  CHECK((put.pending() && script.quiet()));
  CHECK(script.topology.empty());

  const bool is_back = GENERATE(true, false);
  if (is_back) {
    script.end_outage(0);
    script.claims(0, {0});
    script.answer(script.expect(a_put), written(1));
    CHECK(put.succeeded());
  } else {
    script.begin_outage(0);
    CHECK(put.failed_with(ErrorCode::unavailable));
    CHECK(script.get(0).failed_with(ErrorCode::unavailable));
    CHECK(script.topology.empty());
  }
}

TEST_CASE("With fail_fast, a new attempt goes on after another pause, but its failure does not count") {
  Led script{failing_fast()};
  script.begin_outage(0);
  for (int pause = 0; pause < 3; ++pause) script.oversleep(600ms);
  CHECK(script.new_starts == 1);
  const auto get = script.get(0);
  script.begin_outage(0);
  script.oversleep(0s);
  CHECK(script.new_starts == 2);
  CHECK(get.pending());
  script.begin_outage(0);
  CHECK(get.failed_with(ErrorCode::unavailable));
}

TEST_CASE("With fail_fast, an operation waits for a prolonged doubt as long as one attempt takes, without pauses") {
  ClientOptions options = failing_fast();
  options.connection.connect_timeout = 3s;
  Led script{options};
  static_cast<void>(script.put(0, {.timeout = 1h}));  // It is sent, so later writes wait in its lane.
  script.begin_outage(0);
  script.oversleep(1min);
  const auto start = [&, writes = GENERATE(false, true)] {
    return writes ? script.put(0, {.timeout = 1h}) : script.get(0, {.timeout = 1h});
  };
  const auto first = start();
  script.wait(1s);
  const auto second = start();
  // The first 200 ms of a pause count, because the loop may have been idle in them.
  script.oversleep(1min);
  script.begin_outage(0);  // The attempt has failed, which does not count.
  script.wait(600ms);
  script.oversleep(1min);
  script.wait(999ms);
  CHECK(first.pending());
  script.wait(1ms);
  CHECK(has_failed_fast(first));
  script.wait(999ms);
  CHECK(second.pending());
  script.wait(1ms);
  CHECK(has_failed_fast(second));
}

TEST_CASE("With fail_fast, a loop that pauses in each iteration still ends its operations") {
  Led script{failing_fast()};
  script.begin_outage(0);
  script.oversleep(600ms);
  const auto get = script.get(0);
  for (int iteration = 0; iteration < 5; ++iteration) script.oversleep(600ms);
  CHECK(has_failed_fast(get));
}

TEST_CASE("With fail_fast, TLS settings that keep changing prolong no operation's wait") {
  Led script{failing_fast()};
  script.begin_outage(0);
  script.session().on_new_tls_settings(script.now());
  const auto get = script.get(0);
  for (int change = 0; change < 4; ++change) {
    CHECK(get.pending());
    script.wait(250ms);
    script.session().on_new_tls_settings(script.now());
  }
  CHECK(has_failed_fast(get));
}

TEST_CASE("With fail_fast, an operation waits for the whole of an attempt that nothing disturbs") {
  Led script{failing_fast()};
  script.begin_outage(0);
  for (int pause = 0; pause < 10; ++pause) script.oversleep(600ms);
  for (int attempt = 0; attempt < 2; ++attempt) {  // The second one ends that doubt.
    script.begin_outage(0);
    script.oversleep(0s);
  }
  REQUIRE(has_failed_fast(script.get(0)));
  script.block(1min);
  const auto get = script.get(0);
  script.wait(3s);  // as for a slow name server
  CHECK(get.pending());
}

TEST_CASE("With fail_fast, a new operation waits for a new attempt, however long the doubt has lasted") {
  Led script{failing_fast()};
  script.begin_outage(0);
  for (int pause = 0; pause < 10; ++pause) script.oversleep(600ms);
  script.block(1min);
  const auto get = script.get(0);
  script.begin_outage(0);
  script.wait(900ms);
  script.end_outage(0);
  script.claims(0, {0});
  script.answer(script.expect(a_get), missing());
  CHECK(get.succeeded());
}

TEST_CASE("With fail_fast, an operation that waits for a new attempt goes on when a node is added") {
  Led script{failing_fast()};
  script.begin_outage(0);
  script.oversleep(1s);
  static_cast<void>(script.get(0));
  REQUIRE(script.quiet());
  script.session().set_nodes({address_of(0), address_of(1)}, script.now());
  script.wait(1ms);
  CHECK_FALSE(script.quiet());
}

TEST_CASE("With fail_fast, an outage that is first reported after a pause of the loop is in doubt") {
  Led script{failing_fast()};
  script.block(10s);
  // A real loop runs its overdue timer before it reads the report.
  if (GENERATE(false, true)) script.session().on_turn_without_timers(script.now());
  script.begin_outage(0);
  CHECK(script.get(0).pending());
}

TEST_CASE("With fail_fast, the outages of all nodes that are first reported after a pause are in doubt") {
  ClientOptions options = watched_nodes(2);
  options.fail_fast = true;
  Script script{options};
  script.wait(1ms);
  script.block(10s);
  for (const std::size_t node : {0U, 1U})
    script.session().on_outage(address_of(node), {"refused", core::Incident::connection_refused}, script.now());
  script.oversleep(0s);
  CHECK(script.new_starts == 2);
}

TEST_CASE("With fail_fast, a loop that is only busy gets its errors at once throughout an outage") {
  Led script{failing_fast()};
  script.begin_outage(0);
  for (const TimePoint end = script.now() + 1min; script.now() < end; script.oversleep(0s)) {
    script.block(400ms);
    REQUIRE(script.get(0).failed_with(ErrorCode::unavailable));
  }
  CHECK(script.new_starts == 0);
}

TEST_CASE("Without fail_fast a pause of the loop does not restart the attempts to connect") {
  Led script{1};
  script.begin_outage(0);
  script.oversleep(10s);
  CHECK(script.new_starts == 0);
}

TEST_CASE("A get that has only waited behind others is unavailable if connecting fails, but not at a frozen node") {
  ClientOptions options = watched_nodes(1);
  options.limits.in_flight_per_node = 1;
  Led script{options};
  static_cast<void>(script.get(0));
  const auto behind = script.get(1, {.timeout = 50ms});
  const bool is_frozen = GENERATE(false, true);
  if (is_frozen) {
    script.session().on_outage(address_of(0), core::unanswered_check(address_of(0)), script.now());
  } else {
    script.begin_outage(0);
  }
  script.wait(50ms);
  CHECK(behind.failed_with(is_frozen ? ErrorCode::deadline_exceeded : ErrorCode::unavailable));
  CHECK(behind.error().cause == (is_frozen ? ErrorCause::no_answer : ErrorCause::connection_refused));
}

TEST_CASE("A refused get is unavailable, also if its deadline interrupts an attempt") {
  Script script{nodes(1)};
  const auto get = script.get(0, {.timeout = 50ms});
  script.answer(script.expect(a_get), not_sent());
  script.wait(49ms);
  REQUIRE_FALSE(script.quiet());
  script.wait(1ms);
  CHECK(get.failed_with(ErrorCode::unavailable));
}

}  // namespace norikv::core_session_fail_fast_test
