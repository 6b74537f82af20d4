#include "support/session_script.hpp"

namespace norikv::core_session_retry_test {

using namespace norikv::test;
using namespace std::chrono_literals;

TEST_CASE("A read is repeated after an unknown outcome") {
  Led script;
  const auto read = script.get(0);
  script.answer(script.expect(a_get), status(13, "Get failed: Internal"));
  CHECK(script.quiet());
  script.wait(25ms);
  script.answer(script.expect(a_get), found("value"));
  CHECK(read.succeeded());
  CHECK(script.counters().requests.retries.value() == 1);
}

TEST_CASE("A read is repeated after its connection was lost") {
  Led script{2};
  const auto read = script.get(0);
  script.answer(script.expect(a_get, 0), lost());
  CHECK(script.leader(0) == -1);
  script.wait(25ms);
  script.answer(script.expect(a_get), found("value"));
  CHECK(read.succeeded());
}

TEST_CASE("A write that surely was not sent is repeated") {
  for (const Sent sent : {Sent::not_sent, Sent::refused_unprocessed}) {
    Led script;
    const auto write = script.put(0);
    Answer answer = not_sent();
    answer.sent = sent;
    script.answer(script.expect(a_put), answer);
    script.wait(20ms);
    if (sent == Sent::not_sent) script.answer(script.expect(a_get), missing());  // the leader is in doubt
    script.answer(script.expect(a_put), written(1));
    CHECK(write.succeeded());
  }
}

TEST_CASE("A write without idempotency key is not repeated after an unknown outcome") {
  for (const Answer& answer : {lost(), timed_out(), status(13, "Put failed: CommitTimeout { elapsed_ms: 5000 }"),
                               status(2, "what"), status(8, "busy"), garbage(), no_message(), status(77)}) {
    INFO(answer.status << " " << answer.message);
    Led script;
    const auto write = script.put(0);
    script.answer(script.expect(a_put), answer);
    REQUIRE_FALSE(write.pending());
    CHECK(write.error().maybe_applied);
    CHECK(write.error().phase == Phase::sent);
    CHECK(write.error().attempts_made == 1);
    script.wait(10s);
    CHECK(script.quiet());
    CHECK(script.counters().operations.maybe_applied.value() == 1);
  }
}

TEST_CASE("A write that the server definitely refused surely was not applied") {
  for (const Answer& answer :
       {status(3, "Key size 1025 exceeds limit 1024"), status(9, "CAS failed: key does not exist"),
        status(11, "Error, message length too large: found 5242890 bytes, the limit is: 4194304 bytes"), status(12),
        status(7), status(16)}) {
    INFO(answer.status);
    Led script;
    const auto write = script.put(0);
    script.answer(script.expect(a_put), answer);
    CHECK_FALSE(write.error().maybe_applied);
  }
}

TEST_CASE("A write with idempotency key is repeated after its lane has settled, to the node that may know the key") {
  Led script{2};
  const auto write = script.put(0, {.idempotent = true});
  script.answer(script.expect(a_put, 0), lost());
  script.wait(499ms);
  script.claims(1, {0});  // another leader meanwhile
  CHECK(script.quiet());
  script.wait(1ms);
  script.answer(script.expect(a_put, 0), written(1));
  CHECK(write.succeeded());
}

TEST_CASE("The second repetition of a write goes to the leader") {
  Led script{2};
  const auto write = script.put(0, {.idempotent = true});
  script.answer(script.expect(a_put, 0), lost());
  script.wait(500ms);
  script.claims(1, {0});
  const auto repeated = script.expect(a_put, 0);
  script.answer(repeated, lost());
  script.wait(600ms);
  static_cast<void>(script.expect(a_put, 1));
}

TEST_CASE("A mismatch after an ambiguous attempt may be the write's own doing") {
  Led script;
  const auto write = script.put(0, {.idempotent = true});
  script.answer(script.expect(a_put), lost());
  script.wait(600ms);
  script.answer(script.expect(a_put), status(9, "Version mismatch: expected term=0 index=3, got term=0 index=4"));
  CHECK(write.failed_with(ErrorCode::precondition_failed));
  CHECK(write.error().maybe_applied);
  REQUIRE(write.error().mismatch);
  CHECK(write.error().mismatch->expected == Version{0, 3});
  CHECK(write.error().mismatch->actual == Version{0, 4});
}

TEST_CASE("A mismatch at the first attempt is not the write's own doing") {
  Led script;
  const auto write = script.put(0, {.idempotent = true});
  script.answer(script.expect(a_put), status(9, "Version mismatch: expected term=0 index=3, got term=0 index=4"));
  CHECK_FALSE(write.error().maybe_applied);
}

TEST_CASE("A write that met an unknown outcome stays ambiguous whatever comes later") {
  Led script;
  const auto write = script.put(0, {.timeout = 2s, .idempotent = true});
  script.answer(script.expect(a_put), lost());
  script.wait(600ms);
  script.answer(script.expect(a_put), not_leader());
  script.wait(2s);
  CHECK(write.failed_with(ErrorCode::deadline_exceeded));
  CHECK(write.error().maybe_applied);
}

TEST_CASE("An attempt that may be repeated is given a second, any other the operation's whole time") {
  Led script;
  static_cast<void>(script.get(0));
  CHECK(script.expect(a_get).deadline == script.now() + 1s);
  static_cast<void>(script.put(0, {.idempotent = true}));
  const auto keyed = script.expect(a_put);
  CHECK(keyed.deadline == script.now() + 1s);
  script.answer(keyed, written(1));
  static_cast<void>(script.put(0));
  CHECK(script.expect(a_put).deadline == script.now() + 5s);
}

TEST_CASE("A read that got no answer is asked once more where it was, then the leader is in doubt") {
  Led script{2};
  static_cast<void>(script.get(0));
  const auto first = script.expect(a_get, 0);
  script.wait(1s);
  script.answer(first, timed_out());
  CHECK(script.leader(0) == 0);
  script.wait(25ms);
  const auto second = script.expect(a_get, 0);
  script.wait(1s);
  script.answer(second, timed_out());
  CHECK(script.leader(0) == -1);
  script.wait(50ms);
  static_cast<void>(script.expect(a_get));
}

TEST_CASE("A retry that the deadline can't fit is not waited for") {
  Led script;
  const auto write = script.put(0, {.timeout = 400ms, .idempotent = true});
  script.wait(1ms);
  script.answer(script.expect(a_put), lost());  // its lane settles for 500 ms
  CHECK(write.failed_with(ErrorCode::unavailable));
  CHECK(write.error().maybe_applied);
}

TEST_CASE("Chance does not decide whether an operation has time left when its node returns") {
  for (std::uint64_t seed = 1; seed <= 50; ++seed) {
    Script script{nodes(1), seed};
    const auto read = script.get(0, {.timeout = 2s});
    const TimePoint end = script.now() + 2s;
    TimePoint last = script.now();
    while (read.pending()) {
      for (const OnWire& request : script.unanswered()) {
        last = script.now();
        script.answer(request, not_sent());
      }
      script.wait(1ms);
    }
    INFO("seed " << seed);
    CHECK(read.failed_with(ErrorCode::unavailable));
    CHECK(end - last <= 50ms);
  }
}

TEST_CASE("A throttled write with idempotency key is repeated after a pause") {
  Led script;
  const auto write = script.put(0, {.idempotent = true});
  script.answer(script.expect(a_put), status(8, "busy"));
  script.wait(500ms);
  script.answer(script.expect(a_put), written(1));
  CHECK(write.succeeded());
}

TEST_CASE("A pause that a throttling server asks for is kept") {
  Led script;
  static_cast<void>(script.get(0));
  Answer busy = status(8, "busy");
  busy.metadata.emplace_back("grpc-retry-pushback-ms", "1500");
  script.answer(script.expect(a_get), busy);
  script.wait(1499ms);
  CHECK(script.quiet());
  script.wait(1ms);
  static_cast<void>(script.expect(a_get));
}

TEST_CASE("A read ends at once if the server's pushback forbids a retry") {
  Led script;
  const auto read = script.get(0);
  Answer busy = status(8, "busy");
  busy.metadata.emplace_back("grpc-retry-pushback-ms", "-1");
  script.answer(script.expect(a_get), busy);
  CHECK(read.failed_with(ErrorCode::throttled));
}

TEST_CASE("A missing key is a success without entry, told as an error or not") {
  for (const Answer& answer : {missing(), status(5, "no such key")}) {
    Led script;
    const auto read = script.get(0);
    script.answer(script.expect(a_get), answer);
    CHECK(read.succeeded());
    CHECK_FALSE(read.entry());
  }
}

TEST_CASE("An empty value is an entry") {
  Led script;
  const auto read = script.get(0);
  script.answer(script.expect(a_get), found("", 9));
  REQUIRE(read.entry());
  CHECK(read.entry()->value.empty());
  CHECK(read.entry()->version == Version{0, 9});
}

TEST_CASE("Garbage is an error of the protocol, never a success") {
  for (const Answer& answer : {garbage(), no_message()}) {
    Led script;
    const auto read = script.get(0);
    script.answer(script.expect(a_get), answer);
    CHECK(read.failed_with(ErrorCode::protocol));
    CHECK_FALSE(read.error().maybe_applied);
    const auto write = script.put(0);
    script.answer(script.expect(a_put), answer);
    CHECK(write.failed_with(ErrorCode::protocol));
    const auto removal = script.remove(0);
    script.wait(500ms);
    script.answer(script.expect(a_remove), ok(""));  // lacks its version
    CHECK(removal.failed_with(ErrorCode::protocol));
  }
}

TEST_CASE("A read before a compare-and-swap that failed is safe to repeat") {
  Led script;
  const auto write = script.put(0);
  script.answer(script.expect(a_put), status(13, "Failed to check current version: Timeout"));
  script.wait(20ms);
  script.answer(script.expect(a_put), written(1));
  CHECK(write.succeeded());
}

TEST_CASE("An error keeps the first and the last attempts, and counts them all") {
  Led script;
  const auto read = script.get(0, {.timeout = 30s});
  int made = 0;
  for (; read.pending() && made < 40; ++made) {
    while (script.quiet() && read.pending()) script.wait(1ms);
    if (!read.pending()) break;
    script.answer(script.expect(a_get), status(13, "attempt " + std::to_string(made)));
  }
  script.cancel(read);
  REQUIRE(read.error().attempts.size() == 16);
  CHECK(read.error().attempts_made == static_cast<std::uint32_t>(made));
  CHECK(read.error().attempts.front().detail == "attempt 0");
  CHECK(read.error().attempts.back().detail == "attempt " + std::to_string(made - 1));
}

TEST_CASE("A text of the server's is shortened and kept to one line") {
  Led script;
  const auto write = script.put(0);
  script.answer(script.expect(a_put), status(3, "first\nsecond" + std::string(5000, 'x')));
  CHECK(write.error().message.size() < 300);
  CHECK(write.error().describe().find('\n') == std::string::npos);
}

TEST_CASE("A read that ends at an outage is still retried after a timeout, and waits for an election") {
  Led script;
  const auto read = script.get(0);
  script.session().end_at_outage(read.id());
  const auto next_request = [&] {
    script.wait(50ms);
    return script.expect(a_get);
  };
  script.answer(next_request(), timed_out());
  script.answer(next_request(), not_leader());
  script.answer(next_request(), GENERATE(not_sent(), lost()));
  CHECK(read.failed_with(ErrorCode::unavailable));
}

// --- slow answers ---

TEST_CASE("A read that passes attempt_timeout runs on beside one further attempt, and the first answer counts") {
  Led script;
  const auto read = script.get(0);
  const auto first = script.expect(a_get);
  script.reach_deadline(first);
  script.wait(25ms);
  const auto further = script.expect(a_get);
  CHECK_FALSE(script.cancelled(first));
  const bool first_answers = GENERATE(true, false);
  script.answer(first_answers ? first : further, found("value"));
  CHECK(read.succeeded());
  CHECK(script.cancelled(first_answers ? further : first));
}

TEST_CASE("Of two slow reads the older one stays, and its answer restores the leader that timeouts have cost") {
  Led script;
  const auto read = script.get(0, {.timeout = 12s});
  const auto first = script.expect(a_get);
  script.reach_deadline(first);
  script.wait(25ms);
  const auto further = script.expect(a_get);
  script.reach_deadline(further);
  CHECK(script.cancelled(further));
  CHECK_FALSE(script.cancelled(first));
  CHECK(script.leader(0) == -1);
  script.answer(further, called_off());
  script.wait(300ms);
  script.answer(first, found("value"));
  CHECK(read.succeeded());
  CHECK(script.leader(0) == 0);
}

TEST_CASE("A slow read is waited for if there is no time for a further attempt") {
  Led script;
  const auto read = script.get(0, {.timeout = 1s + 1ns});
  const auto only = script.expect(a_get);
  script.reach_deadline(only);
  CHECK(read.pending());
  script.answer(only, found("value"));
  CHECK(read.succeeded());
}

TEST_CASE("The error of a read that the retry budget ends also lists its slow attempt") {
  ClientOptions options = watched_nodes(1);
  options.retry.budget = {.burst = 1, .per_second = 1};
  Led script{options};
  const auto read = script.get(0, {.timeout = 1100ms});
  script.reach_deadline(script.expect(a_get));
  script.wait(50ms);
  script.answer(script.expect(a_get), status(13, "disk error"));
  REQUIRE(read.error().attempts.size() == 2);
  CHECK(read.error().attempts[1].outcome == ErrorCode::deadline_exceeded);
}

TEST_CASE("A slow read gives way to a request to the shard's new leader") {
  Led script{2};
  const auto read = script.get(0);
  const auto first = script.expect(a_get, 0);
  script.reach_deadline(first);
  script.wait(25ms);
  script.expect(a_get, 0);
  script.claims(1, {0});
  script.wait(100ms);
  CHECK(script.cancelled(first));
  script.answer(script.expect(a_get, 1), found("value"));
  CHECK(read.succeeded());
}

TEST_CASE("A slow read that ends without an answer changes nothing for the further attempt") {
  Led script;
  const auto read = script.get(0);
  const auto first = script.expect(a_get);
  script.reach_deadline(first);
  script.answer(first, lost());
  script.wait(25ms);
  script.answer(script.expect(a_get), found("value"));
  CHECK(read.succeeded());
  CHECK(script.quiet());
}

TEST_CASE("A put succeeds if its reads are slow, and its write request is cancelled at attempt_timeout as before") {
  ClientOptions options = watched_nodes(1);
  options.writes.confirm = Confirm::automatic;
  Led script{options};
  const auto answer_slowly = [&](Answer answer) {
    const auto read = script.expect(a_get);
    script.reach_deadline(read);
    script.wait(300ms);
    script.claims(0, {0, 1});
    const auto further = script.expect(a_get);
    script.answer(read, std::move(answer));
    script.answer(further, called_off());
  };
  const auto put = script.put(0, {.timeout = 12s});
  answer_slowly(missing());
  script.answer(script.expect(a_put), written(1));
  answer_slowly(found("value"));
  CHECK(put.succeeded());

  script.put(0, {.idempotent = true});
  script.answer(script.expect(a_get), missing());
  const auto request = script.expect(a_put);
  script.wait(request.deadline - script.now());
  CHECK_FALSE(script.session().postpone_timeout(request.id, script.now()));
}

}  // namespace norikv::core_session_retry_test
