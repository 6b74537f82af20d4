#include "support/session_script.hpp"
#include "support/write_modes.hpp"

// What deposed leaders, new leaders, proxies and failing shards prove about a write.
namespace norikv::core_session_outcome_test {

using namespace norikv::test;
using namespace std::chrono_literals;

ClientOptions confirming(std::size_t count) {
  ClientOptions options = watched_nodes(count);
  options.writes = test::ordered_writes;
  return options;
}

Answer from_proxy(int http_status) {
  Answer answer = status(12, "HTTP " + std::to_string(http_status));
  answer.http_status = http_status;
  return answer;
}

Change append(const std::optional<Entry>& entry) { return Change::store((entry ? entry->value : "") + "+"); }

TEST_CASE("A write that its leader refuses without a hint may have been applied, and is not repeated") {
  Led script{2};
  const auto put = script.put(1);
  script.answer(script.expect(a_put, 0), not_leader());
  CHECK(put.failed_with(ErrorCode::not_leader));
  CHECK(put.error().maybe_applied);
  CHECK(script.quiet());
  CHECK(script.leader(1) == -1);
}

TEST_CASE("A refusal with a hint, or before the comparison of versions, is followed without an error") {
  Led script{2};
  const auto put = script.put(1, {.expected = Version{0, 3}});
  script.answer(script.expect(a_put, 0),
                GENERATE(not_leader(address_of(1)), status(14, "NOT_LEADER: CAS requires leader")));
  script.claims(1, {1});
  script.answer(script.unanswered().back(), written(4));
  CHECK(put.succeeded());
}

TEST_CASE("A node that was only hinted at may have appended a write that it refuses slowly") {
  const Duration took = GENERATE(1ms, 50ms);
  Led script{2};
  const auto put = script.put(0);
  script.answer(script.expect(a_put, 0), not_leader(address_of(1)));
  script.wait(took);
  script.answer(script.expect(a_put, 1), not_leader());
  CHECK((took == 1ms ? put.pending() : put.error().maybe_applied));
}

TEST_CASE("A former leader that recognises an idempotency key is not taken for the leader") {
  Led script{2};
  const auto put = script.put(1, {.idempotent = true});
  script.answer(script.expect(a_put, 0), status(13));
  script.claims(1, {1});
  script.wait(500ms);
  script.answer(script.expect(a_put, 0), written(4));
  CHECK(put.succeeded());
  CHECK(script.leader(1) == 1);
}

TEST_CASE("A cold shard refuses the write of a client that may not read without an error") {
  Script script{nodes(1)};
  const auto put = script.put(5);
  for (const Answer& answer : {not_leader(), written(1)}) {
    script.answer(script.expect(a_get), status(7));
    script.answer(script.expect(a_put), answer);
  }
  CHECK(put.succeeded());
}

TEST_CASE("A read-back across a change of leader can confirm a write, but not disprove it") {
  const std::size_t successor = GENERATE(0U, 1U);
  const std::string value = GENERATE("old", "other", "old+");
  Led script{confirming(2)};
  script.claims(1, {}, {1});
  const auto update = script.update(1, append);
  script.answer(script.expect(a_get, 0), found("old", 3));
  const auto write = script.expect(a_put, 0);
  script.wait(150ms);
  script.skip_rechecks();
  script.answer(write, written(4));
  script.answer(script.expect(a_get, 0), not_leader());
  if (successor == 0) script.answer(script.expect(a_get, 1), not_leader());
  script.answer(script.expect(a_get, successor), missing());  // the search
  script.answer(script.expect(a_get, successor), found(value, value == "old" ? 3 : 4));
  CHECK((value == "old+" ? update.succeeded() : update.error().maybe_applied));
}

TEST_CASE("With several nodes an entry from before a put does not count as having replaced it") {
  Led script{confirming(2)};
  const auto put = script.put(1);
  script.answer(script.expect(a_get), found("stale", 2));
  script.answer(script.expect(a_put), written(4));
  script.answer(script.expect(a_get), found("older", 3));
  CHECK(put.error().maybe_applied);
}

// Seen on three real nodes: the update found its own value at the successor, and was applied again.
TEST_CASE("A write that its leader has lost may be stored on other nodes") {
  const bool leader_changes = GENERATE(true, false);
  Led script{confirming(2)};
  const auto update = script.update(1, append);
  script.answer(script.expect(a_get, 0), found("old", 3));
  script.answer(script.expect(a_put, 0), written(4));
  script.answer(script.expect(a_get, 0), found("old", 3));
  REQUIRE(update.pending());
  if (leader_changes)
    script.claims(1, {1});
  else
    script.cancel(update);
  CHECK(update.error().maybe_applied);
}

TEST_CASE("A repeatable write starts over after a lost answer, once the server can no longer apply it") {
  Led script{confirming(1)};
  const auto put = script.put(0, {.repeatable = true});
  script.answer(script.expect(a_get), missing());
  script.answer(script.expect(a_put), status(13));
  script.wait(499ms);
  CHECK(script.quiet());
  script.wait(1ms);
  SECTION("and overwrites what it finds") {
    script.answer(script.expect(a_get), found("other", 2));
    script.answer(script.expect(a_put), written(3));
    script.answer(script.expect(a_get), found("value", 3));
    CHECK(put.version() == Version{0, 3});
  }
  SECTION("and may have been applied however it ends") {
    script.cancel(put);
    CHECK(put.error().maybe_applied);
  }
}

TEST_CASE("A repeatable write waits for a slow answer for half of its time") {
  Led script;
  static_cast<void>(script.put(0, {.timeout = 6s, .repeatable = true}));
  const auto write = script.expect(a_put);
  CHECK(write.deadline - write.started == 3s);
}

TEST_CASE("An unconfirmed put is sent again if it is repeatable, and otherwise its error names the option") {
  const bool repeatable = GENERATE(false, true);
  Led script{confirming(1)};
  const auto put = script.put(0, {.repeatable = repeatable});
  script.answer(script.expect(a_get), missing());
  script.answer(script.expect(a_put), written(1));
  script.wait(100ms);
  script.answer(script.expect(a_get), missing());
  if (repeatable) {
    script.wait(60ms);
    script.answer(script.expect(a_get), missing());
    script.answer(script.expect(a_put), written(2));
    script.answer(script.expect(a_get), found("value", 2));
    CHECK(put.succeeded());
  } else {
    CHECK(put.error().message.contains("repeatable"));
  }
}

TEST_CASE("A write whose first read has taken most of its time ends unsent") {
  Led script{confirming(1)};
  static_cast<void>(script.put(0));
  const auto late = script.put(0, {.timeout = 1s});
  script.answer(script.expect(a_get), missing());
  script.wait(150ms);
  script.answer(script.expect(a_put), written(1));
  script.answer(script.expect(a_get), found("value", 1));
  script.wait(750ms);
  script.answer(script.expect(a_get), missing());
  script.wait(100ms);
  CHECK(script.quiet());
  CHECK_FALSE(late.error().maybe_applied);
}

TEST_CASE("A write that has less time left than the writes of its shard take ends unsent") {
  const bool is_bulk = GENERATE(false, true);
  const Duration waited = GENERATE(3s, 4s);
  Led script;
  for (std::uint64_t index = 1; index <= 2; ++index) {
    static_cast<void>(script.put(0));
    const OnWire slow = script.expect(a_put);
    script.wait(1s);
    script.answer(slow, written(index));
  }
  const auto put = script.put(0, {.is_bulk = is_bulk});
  const OnWire refused = script.expect(a_put);
  script.wait(waited);
  script.answer(refused, not_sent());
  script.wait(300ms);
  if (waited == 3s) {
    script.answer(script.expect(a_get), missing());  // the search for the leader
    script.answer(script.expect(a_put), written(3));
    CHECK(put.succeeded());
  } else {
    CHECK(script.quiet());
    script.wait(700ms);
    CHECK_FALSE(put.error().maybe_applied);
  }
}

TEST_CASE("A proxy's answer leaves a write unknown, and a read is retried") {
  const int http_status = GENERATE(200, 400, 404, 500, 502, 503, 504);
  Led script;
  const auto put = script.put(0);
  script.answer(script.expect(a_put), from_proxy(http_status));
  CHECK(put.failed_with(ErrorCode::unavailable));
  CHECK(put.error().maybe_applied);
  const auto read = script.get(1);
  script.answer(script.expect(a_get), from_proxy(http_status));
  script.wait(25ms);
  script.answer(script.expect(a_get), missing());
  CHECK(read.succeeded());
}

TEST_CASE("A write that a proxy throttles is retried, and ends as not applied") {
  Led script;
  const auto put = script.put(0, {.timeout = 2s});
  while (put.pending()) {
    script.wait(1ms);
    if (!script.quiet()) script.answer(script.expect(a_put), from_proxy(429));
  }
  CHECK(put.failed_with(ErrorCode::throttled));
  CHECK(put.error().attempts_made > 1);
  CHECK_FALSE(put.error().maybe_applied);
}

TEST_CASE("Requests that a GOAWAY has not taken open no breaker and forget no leader") {
  Led script;
  Answer not_taken = lost();
  not_taken.sent = Sent::refused_unprocessed;
  for (int i = 0; i < 10; ++i) script.get(1);
  for (int i = 0; i < 10; ++i) script.answer(script.expect(a_get), not_taken);
  CHECK(script.counters().requests.breaker_opens.value() == 0);
  CHECK(script.leader(1) == 0);
  script.wait(20ms);
  CHECK(script.unanswered().size() == 10);
}

TEST_CASE("A shard that drops every write is named in the errors, and in one warning") {
  Led script{confirming(1)};
  for (int i = 0; i < 3; ++i) {
    const auto put = script.put(0);
    while (put.pending()) {
      script.wait(10ms);
      for (const OnWire& request : script.unanswered()) {
        if (request.method == a_put) script.wait(150ms);
        script.answer(request, request.method == a_put ? written(9) : found("old", 3));
      }
    }
    CHECK(put.failed_with(ErrorCode::aborted));
    CHECK_FALSE(put.error().maybe_applied);
    CHECK(put.error().message.contains("never stored (see docs/server.md"));
  }
  REQUIRE(script.warnings.size() == 1);
  CHECK(script.warnings.front().kind == WarningKind::writes_dropped);
}

TEST_CASE("A shard that drops new keys is noticed although it answers too slowly to prove a loss") {
  Led script{confirming(1)};
  for (int i = 1; i <= 6; ++i) {
    CHECK(script.warnings.empty());
    script.claims(0, {0});  // or the stream falls silent
    const auto put = script.put(0);
    while (script.quiet()) script.wait(10ms);
    for (const Answer& answer : {missing(), written(9), missing()}) {
      script.wait(150ms);
      script.answer(script.unanswered().at(0), answer);
    }
    CHECK(put.error().maybe_applied);
    CHECK((put.error().message.contains("never stored")) == (i >= 3));
    CHECK((put.error().advice() == Advice::do_not_retry) == (i == 6));
  }
  CHECK(script.warnings.size() == 1);
}

TEST_CASE("Keys that a very late read-back does not find are no sign of a shard that drops writes") {
  Led script{confirming(1)};
  for (int i = 1; i <= 6; ++i) {
    script.claims(0, {0});  // or the stream falls silent
    const auto put = script.put(0);
    while (script.quiet()) script.wait(10ms);
    script.answer(script.unanswered().at(0), missing());
    while (script.unanswered().empty()) script.wait(10ms);
    script.answer(script.unanswered().at(0), written(9));
    script.wait(500ms);
    script.answer(script.unanswered().at(0), missing());
    CHECK(put.error().maybe_applied);
    CHECK(!put.error().message.contains("never stored"));
  }
  CHECK(script.warnings.empty());
}

TEST_CASE("A slow read-back postpones the verdict on an unanswered write by exactly lane_settle") {
  Led script{confirming(1)};
  const Duration settle = WriteOptions{}.lane_settle;
  script.put(0, {.idempotent = true});
  script.answer(script.expect(a_get), missing());
  script.answer(script.expect(a_put), timed_out());
  script.wait(settle + 300ms);
  script.answer(script.expect(a_get), missing());
  script.wait(settle - 1ns);
  CHECK(script.quiet());
  script.wait(1ns);
  script.answer(script.expect(a_get), missing());
  script.expect(a_put);
}

TEST_CASE("A write that can only fail again is not advised to retry") {
  Led script{confirming(1)};
  const auto create = script.put(0, {.look_first = core::Conditional::Kind::absent});
  script.wait(60ms);
  script.answer(script.expect(a_get), found("old"));
  CHECK(create.error().advice() == Advice::do_not_retry);

  const auto reused = script.put(0, {.users_idempotency = true});
  script.answer(script.expect(a_get), found("later", 2));
  script.answer(script.expect(a_put), written(1));
  script.answer(script.expect(a_get), found("later", 2));
  CHECK(reused.error().advice() == Advice::do_not_retry);
}

}  // namespace norikv::core_session_outcome_test
