#include "core/operations/operation.hpp"

#include "support/catch.hpp"

namespace norikv::core_operation_test {

using namespace norikv::core;
using namespace std::chrono_literals;

namespace {

constexpr TimePoint start{1h};

core::Operation operation(wire::Method method, std::optional<Version> expected = {}) {
  Request request;
  request.method = method;
  request.shard = 3;
  request.expected = expected;
  return {std::move(request), Callback{}};
}

Verdict server_error() {
  Verdict verdict;
  verdict.code = ErrorCode::server_error;
  verdict.detail = "why";
  return verdict;
}

Error error_of(const core::Operation& op, const Verdict& verdict) {
  return report_error(op.facts(Ending::attempt_failed, verdict));
}

Error cancelled(const core::Operation& op) {
  return report_error(op.facts(Ending::interrupted, verdict_of(ErrorCode::cancelled, "cancelled")));
}

}  // namespace

TEST_CASE("The error of a failed attempt has the server's code and text") {
  const Error error = error_of(operation(wire::Method::remove), server_error());
  CHECK(error.code == ErrorCode::server_error);
  CHECK(error.message == "why");
  CHECK(error.shard == 3u);
  CHECK_FALSE(error.maybe_applied);
}

TEST_CASE("A compare-and-swap on a missing key tells what it expected") {
  auto write = operation(wire::Method::put, Version{0, 7});
  Reply reply;
  reply.status = 9;
  reply.message = "CAS failed: key does not exist";
  const Error error = error_of(write, classify(reply, Effect::write));
  REQUIRE(error.mismatch);
  CHECK(error.mismatch->expected == Version{0, 7});
  CHECK_FALSE(error.mismatch->actual);
}

TEST_CASE("A write on the wire may be applied, a queued one not, and a read never") {
  auto write = operation(wire::Method::put);
  CHECK_FALSE(cancelled(write).maybe_applied);
  write.in_flight.add(CallId{1});
  CHECK(cancelled(write).maybe_applied);
  auto read = operation(wire::Method::get);
  read.in_flight.add(CallId{1});
  CHECK_FALSE(cancelled(read).maybe_applied);
}

TEST_CASE("An error that no reply caused reports the operation's phase, once") {
  auto write = operation(wire::Method::put);
  write.wait_for(core::Waits::leader);
  const Error error = report_error(write.facts(Ending::out_of_time, verdict_of(ErrorCode::deadline_exceeded)));
  CHECK(error.phase == Phase::awaiting_leader);
  CHECK(error.describe().starts_with("deadline_exceeded: out of time; while its shard had no known leader"));
  CHECK(cancelled(write).message == "cancelled");
}

TEST_CASE("A list of attempts keeps the first four and the last twelve") {
  AttemptLog log;
  for (int i = 0; i < 100; ++i) log.add({"a:1", ErrorCode::unavailable, std::to_string(i), {}});
  ErrorFacts facts;
  log.add_to(facts);
  CHECK(facts.attempts_made == 100);
  const std::vector<Attempt>& attempts = facts.attempts;
  REQUIRE(attempts.size() == AttemptLog::capacity);
  CHECK(attempts[3].detail == "3");
  CHECK(attempts[4].detail == "88");
  CHECK(attempts[15].detail == "99");
}

TEST_CASE("Writes and leader reads prove a leader, other reads do not") {
  Request request;
  request.method = wire::Method::put;
  CHECK(request.proves_leader());
  request.method = wire::Method::get;
  CHECK(request.proves_leader());
  request.consistency = Consistency::stale;
  CHECK_FALSE(request.proves_leader());
  request.consistency = Consistency::lease;
  request.consistency_text = "anything";
  CHECK_FALSE(request.proves_leader());
}

}  // namespace norikv::core_operation_test
