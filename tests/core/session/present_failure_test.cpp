#include <algorithm>
#include <optional>

#include "support/session_script.hpp"

// What the subscribers of a key are told about a poll that is still pending.
namespace norikv::core_session_present_failure_test {

using namespace norikv::test;
using namespace std::chrono_literals;

namespace {

std::optional<Error> failure_of(Script& script, const Submitted& read) {
  REQUIRE(read.pending());
  return script.session().present_failure(read.id(), script.now());
}

}  // namespace

TEST_CASE("A read that may be opening its shard is failing once all nodes are down") {
  Led script;
  const auto read = script.get(5, {.timeout = 1min});
  if (GENERATE(false, true)) script.answer(script.expect(a_get), not_leader());
  script.wait(6s);
  const Error error = failure_of(script, read).value();
  CHECK(error.code == ErrorCode::unavailable);
  CHECK(error.message == "the server does not answer");
}

TEST_CASE("The errors of a frozen server say that it does not answer, and blame neither a leader nor an opening") {
  Led script;
  const std::uint32_t shard = GENERATE(1U, 5U);
  script.get(shard, {.timeout = 1min});
  for (int round = 0; round < 7; ++round) {
    const auto read = script.get(shard, {.timeout = 1500ms});
    script.wait(1500ms);
    const Error& error = read.error();
    CAPTURE(round, error.describe());
    CHECK((error.code == ErrorCode::deadline_exceeded && error.cause == ErrorCause::no_answer));
    CHECK_FALSE((error.describe().contains("leader") || error.describe().contains("opened")));
    CHECK(std::ranges::all_of(error.attempts, [](const Attempt& attempt) { return attempt.duration <= 1500ms; }));
    for (const OnWire& request : script.unanswered()) {
      if (request.cancelled || request.deadline <= script.now()) script.answer(request, timed_out());
    }
  }
}

TEST_CASE("A timeout has no cause while the node sends its views") {
  Led script;
  const auto read = script.get(1, {.timeout = 1500ms});
  script.wait(1s);
  script.claims(0, {0, 1});
  script.wait(500ms);
  CHECK(read.error().cause == ErrorCause::none);
}

TEST_CASE("A read without a failed attempt is not failing while a node is not down") {
  Led script{2};
  const auto read = script.get(5, {.timeout = 1min});
  script.begin_outage(1);
  script.wait(900ms);
  CHECK_FALSE(failure_of(script, read));
}

TEST_CASE("A read whose attempt has timed out says that the server does not answer") {
  Led script;
  const auto read = script.get(0, {.timeout = 1min});
  const OnWire first = script.expect(a_get);
  script.wait(1s);
  script.answer(first, timed_out());
  const Error error = failure_of(script, read).value();
  CHECK(error.code == ErrorCode::unavailable);
  CHECK(error.message == "the server does not answer");
}

TEST_CASE("An internal timeout is not blamed, whether the client's timer or the server's answer ends the read") {
  Led script;
  const auto read = script.get(0, {.timeout = 500ms, .has_internal_timeout = true});
  const OnWire request = script.expect(a_get);
  script.wait(499ms);
  SECTION("the client's timer") { script.wait(1ms); }
  SECTION("the server's answer") {
    script.block(1ms);
    script.answer(request, GENERATE(timed_out(), status(1, "Timeout expired")));
  }
  CHECK(read.error().code == ErrorCode::unavailable);
  CHECK(read.error().message == "the server does not answer");
}

TEST_CASE("A pending read has the code of its latest failure") {
  Script script{with_tokens(nodes(1))};
  const auto read = script.get(0, {.timeout = 1min});
  script.give_token("first");
  SECTION("a refused token, before and after its renewal") {
    script.answer(script.expect(a_get), status(16, "who are you?"));
    CHECK(failure_of(script, read).value().code == ErrorCode::unauthenticated);
    script.wait(100ms);
    script.give_token("second");
    CHECK(failure_of(script, read).value().code == ErrorCode::unauthenticated);
    CHECK(failure_of(script, read).value().message == "who are you?");
  }
  SECTION("an election") {
    script.answer(script.expect(a_get), not_leader());
    CHECK(failure_of(script, read).value().code == ErrorCode::not_leader);
    static_cast<void>(script.get(1));
    script.answer(script.expect(a_get), status(16));  // Another read now waits for a new token.
    CHECK(failure_of(script, read).value().code == ErrorCode::not_leader);
  }
  SECTION("no connection") {
    script.answer(script.expect(a_get), not_sent());
    CHECK(failure_of(script, read).value().code == ErrorCode::unavailable);
  }
}

}  // namespace norikv::core_session_present_failure_test
