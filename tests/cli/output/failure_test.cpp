#include "cli/output/failure.hpp"

#include <cerrno>
#include <string>
#include <utility>

#include "support/catch.hpp"

namespace norikv::failure_test {

using namespace norikv::cli;
using namespace std::chrono_literals;

namespace {

const Target target{{"127.0.0.1:7447"}, "the default", 1024, 5s};

Error error_of(ErrorCode code, std::vector<Attempt> attempts = {}) {
  Error error;
  error.code = code;
  error.message = "the client's own words";
  error.attempts_made = static_cast<std::uint32_t>(attempts.size());
  error.attempts = std::move(attempts);
  return error;
}

Failure failure_of(ErrorCode code, std::vector<Attempt> attempts = {}) {
  return client_failure(error_of(code, std::move(attempts)), target);
}

/// The message for a timeout of which the client knows the cause.
std::string message_for(ErrorCause cause, std::vector<Attempt> attempts = {}, const Target& where = target) {
  Error error = error_of(ErrorCode::deadline_exceeded, std::move(attempts));
  error.cause = cause;
  error.shard = 934;
  return client_failure(error, where).message;
}

Attempt not_connected(std::string detail) {
  return {"127.0.0.1:7447", ErrorCode::unavailable, std::move(detail), 1ms, ErrorCause::no_connection};
}

const Attempt refused{"127.0.0.1:7447", ErrorCode::unavailable, "", 1ms, ErrorCause::connection_refused};
const Attempt not_leader{"127.0.0.1:7447", ErrorCode::not_leader, "NOT_LEADER", 1ms};

bool contains(const std::string& text, const std::string& part) { return text.find(part) != std::string::npos; }

}  // namespace

TEST_CASE("key and value together have a limit that a flag lifts") {
  CHECK_FALSE(check_entry(131'062, false));
  CHECK_FALSE(check_entry(1'049'600, true));
  const auto failure = check_entry(131'063, false);
  REQUIRE(failure);
  CHECK(failure->exit_code == ExitCode::usage);
  CHECK(contains(failure->message, "131063 bytes"));
  CHECK(contains(failure->message, "--allow-large"));
}

TEST_CASE("the error for a rejected token names its source") {
  CHECK(contains(failure_of(ErrorCode::unauthenticated).message, "no token was sent"));
  Target with_token = target;
  with_token.token = "secret";
  with_token.token_source = "NORIKV_TOKEN";
  const std::string text = client_failure(error_of(ErrorCode::unauthenticated), with_token).message;
  CHECK(contains(text, "from NORIKV_TOKEN"));
  CHECK_FALSE(contains(text, "secret"));
}

TEST_CASE("every error code has its exit code") {
  CHECK(failure_of(ErrorCode::precondition_failed).exit_code == ExitCode::refused);
  CHECK(failure_of(ErrorCode::not_found).exit_code == ExitCode::refused);
  CHECK(failure_of(ErrorCode::invalid_argument).exit_code == ExitCode::usage);
  CHECK(failure_of(ErrorCode::unavailable).exit_code == ExitCode::unreachable);
  CHECK(failure_of(ErrorCode::deadline_exceeded).exit_code == ExitCode::unreachable);
  CHECK(failure_of(ErrorCode::not_leader).exit_code == ExitCode::unreachable);
  for (const ErrorCode code : {ErrorCode::closed, ErrorCode::overloaded, ErrorCode::protocol, ErrorCode::not_supported,
                               ErrorCode::server_error, ErrorCode::throttled, ErrorCode::permission_denied,
                               ErrorCode::data_loss, ErrorCode::unknown}) {
    CAPTURE(to_string(code));
    CHECK(failure_of(code).exit_code == ExitCode::other);
  }
}

TEST_CASE("when every connection was refused the user is told to start a server") {
  CHECK(message_for(ErrorCause::connection_refused) ==
        "nothing listens at 127.0.0.1:7447: start a server with `norikv serve`, or name its nodes with --nodes");
}

TEST_CASE("for an address that the user has given, a refused connection does not advise a test server") {
  for (const std::string source : {"--url", "NORIKV_URL", "--nodes", "NORIKV_NODES"}) {
    CHECK(message_for(ErrorCause::connection_refused, {}, {{"db:7447"}, source}) ==
          "nothing listens at db:7447: check that the server is running, and the addresses (" + source + ")");
  }
}

TEST_CASE("an invalid option is reported under the name that the user has typed") {
  Error error = error_of(ErrorCode::invalid_argument);
  error.problem = "is wrong";
  for (const auto& [option, name] : {std::pair{"TlsOptions::certificate", "--tls-cert"},
                                     {"ServerTls::client_ca", "--tls-client-ca"},
                                     {"PutOptions::idempotency_key", "--idempotency-key"},
                                     {"ClientOptions::nodes", "NORIKV_NODES"}}) {
    error.option = option;
    CHECK(client_failure(error, {{"a:1"}, "NORIKV_NODES"}).message == std::string{name} + " is wrong");
  }
}

TEST_CASE("an attempt in flight at the deadline does not hide why the others failed") {
  const Attempt tls = not_connected("the server's certificate was not signed by a CA");
  const Attempt unanswered{"127.0.0.1:7447", ErrorCode::deadline_exceeded, "no answer yet", 1ms};
  CHECK(contains(message_for(ErrorCause::no_connection, {tls, tls, unanswered}),
                 "can't reach 127.0.0.1:7447 (the server's certificate was not signed by a CA)"));
}

TEST_CASE("earlier attempts do not make a cause that the client has not named") {
  CHECK(contains(message_for(ErrorCause::none, {refused, refused}), "no answer from"));
}

TEST_CASE("a connection failure includes the system's error message") {
  CHECK(contains(message_for(ErrorCause::no_connection, {not_connected("No route to host"), refused}),
                 "can't reach 127.0.0.1:7447 (No route to host)"));
}

TEST_CASE("a timeout names the duration and the node") {
  Error error = error_of(ErrorCode::deadline_exceeded, {{"127.0.0.1:7447", ErrorCode::deadline_exceeded, "", 5s}});
  error.node = "127.0.0.1:7447";
  CHECK(contains(client_failure(error, target).message, "no answer from 127.0.0.1:7447 within 5s"));
}

TEST_CASE("a timeout names the lookup as a possible cause, but only for a host name") {
  const auto message = [](std::string node, std::vector<std::string> nodes) {
    Error error = error_of(ErrorCode::deadline_exceeded);
    error.node = std::move(node);
    return client_failure(error, {std::move(nodes), "--nodes", 1024, 5s}).message;
  };
  CHECK(message("db:7447", {"db:7447"}) ==
        "no answer from db:7447 within 5s: check the server and the DNS lookup of its name, or allow more time with "
        "--timeout");
  CHECK(contains(message("", {"10.0.0.1:7447", "db:7447"}), "DNS lookup"));
  CHECK(contains(message("10.0.0.1:7447", {"10.0.0.1:7447", "db:7447"}), "check that it is running"));
  CHECK(contains(message("", {"10.0.0.1:7447", "[::1]:7447", "unix:/run/norikv"}), "check that it is running"));
}

TEST_CASE("a timeout after answers does not say that the server is silent") {
  Error error = error_of(ErrorCode::deadline_exceeded, {});
  error.cause = ErrorCause::write_unconfirmed;
  CHECK(client_failure(error, target).message.starts_with("the server has answered"));
}

TEST_CASE("a timeout during the repetitions of a lost write does not say that the server is silent") {
  Error error = error_of(ErrorCode::deadline_exceeded, {});
  SECTION("in a pause") { error.phase = Phase::backing_off; }
  SECTION("in an attempt") {
    error = error_of(error.code, {{"127.0.0.1:7447", error.code, "no answer yet", 200ms}});
    error.phase = Phase::sent;
  }
  CHECK(client_failure(error, target).message.starts_with("the operation did not end within 5s"));
}

TEST_CASE("advice about a named leader or an unknown number of shards is passed on") {
  Error error = error_of(ErrorCode::deadline_exceeded, {});
  error.cause = ErrorCause::no_leader;
  error.message = "its leader is said to be node2";
  error.named_leader = "node2";
  CHECK(client_failure(error, target).message == error.message);
  error.cause = ErrorCause::shard_count_unknown;
  CHECK(client_failure(error, target).message == error.message);
  CHECK(client_failure(error, {}).message ==
        "the operation did not end within 5s, because the number of shards was not found yet: pass it with --shards");
}

TEST_CASE("a conditional write that may have been applied is not said to have stored nothing") {
  Error error = error_of(ErrorCode::precondition_failed);
  error.mismatch = VersionMismatch{std::nullopt, Version{0, 4}};
  CHECK(contains(client_failure(error, target).message, "has stored nothing"));
  error.maybe_applied = true;
  CHECK_FALSE(contains(client_failure(error, target).message, "has stored nothing"));
}

TEST_CASE("a write whose key may not be read says where to turn confirmation off") {
  Error error = error_of(ErrorCode::permission_denied);
  error.cause = ErrorCause::read_denied;
  CHECK(contains(client_failure(error, target).message, "confirm=never is a parameter of --url"));
}

TEST_CASE("a write that may have been applied says so") {
  Error error = error_of(ErrorCode::deadline_exceeded);
  error.maybe_applied = true;
  CHECK(contains(client_failure(error, target).message, "may have been applied"));
  CHECK_FALSE(contains(failure_of(ErrorCode::deadline_exceeded).message, "may have been applied"));
}

TEST_CASE("a shard without a leader has no number, and only a number of shards that was given is named") {
  const std::string message = message_for(ErrorCause::no_leader, {not_leader, not_leader});
  CHECK(contains(message, "no node leads the key's shard"));
  CHECK(contains(message, "disk"));
  for (const char* const text : {"934", "1024", "--shards"}) CHECK_FALSE(contains(message, text));
  Target given = target;
  given.shards_source = "NORIKV_SHARDS";
  CHECK(contains(message_for(ErrorCause::no_leader, {not_leader}, given), "1024 shards (NORIKV_SHARDS)"));
}

TEST_CASE("among several nodes without a leader only the silent one is named") {
  Error error = error_of(ErrorCode::deadline_exceeded,
                         {{"b:1", ErrorCode::unavailable, "", 1ms}, {"a:1", ErrorCode::not_leader, "", 1ms}});
  error.cause = ErrorCause::no_leader;
  CHECK(contains(client_failure(error, {{"a:1", "b:1"}, "--nodes"}).message,
                 "(no answer from b:1): see `norikv status`"));
}

TEST_CASE("a mismatch names both versions") {
  Error error = error_of(ErrorCode::precondition_failed);
  error.mismatch = VersionMismatch{Version{0, 5}, Version{0, 7}};
  CHECK(contains(client_failure(error, target).message, "the key has version 0:7, not 0:5"));
  error.mismatch->actual.reset();
  CHECK(contains(client_failure(error, target).message, "the key does not exist"));
}

TEST_CASE("a mismatch without versions includes the original message") {
  CHECK(contains(failure_of(ErrorCode::precondition_failed).message,
                 "--if-version did not match: the client's own words"));
}

TEST_CASE("a failure is one line, whatever the server said") {
  const Failure failure{ExitCode::other, "server_error", "one\ntwo\x1b[0m"};
  CHECK(to_line(failure) == "norikv: one two\\x1b[0m");
}

TEST_CASE("a failure in JSON has its name, message and exit code") {
  CHECK(to_json(usage_failure("no \"key\"")) == R"({"error":"usage","message":"no \"key\"","exit_code":2})");
}

TEST_CASE("a client error in JSON has the fields that scripts need") {
  Error error = error_of(ErrorCode::precondition_failed, {not_leader});
  error.node = "127.0.0.1:7447";
  error.shard = 3;
  error.mismatch = VersionMismatch{Version{0, 5}, std::nullopt};
  const std::string json = to_json(client_failure(error, target));
  CHECK(contains(json, R"("error":"precondition_failed")"));
  CHECK(contains(json, R"("exit_code":1,"node":"127.0.0.1:7447","shard":3,"attempts":1,"maybe_applied":false)"));
  CHECK(contains(json, R"("expected":"0:5","actual":null})"));
}

TEST_CASE("a client error in JSON has its cause, if one is known") {
  Error error = error_of(ErrorCode::deadline_exceeded);
  CHECK_FALSE(contains(to_json(client_failure(error, target)), R"("cause")"));
  error.cause = ErrorCause::shard_opening;
  CHECK(contains(to_json(client_failure(error, target)), R"("cause":"shard_opening")"));
}

TEST_CASE("a wrong number of shards is reported with its source") {
  Target given = target;
  given.shards_source = "the URL parameter shards";
  CHECK(message_for(ErrorCause::wrong_shard_count, {}, given) ==
        "the server's number of shards is not 1024: correct the URL parameter shards");
  CHECK_FALSE(contains(message_for(ErrorCause::wrong_shard_count), "--shards"));
}

TEST_CASE("a failed system call says what and why") {
  CHECK(system_failure("can't write to stdout", ENOSPC).message == "can't write to stdout: No space left on device");
}

TEST_CASE("a shard that is being opened needs a longer timeout, up to 15 minutes") {
  Error error = error_of(ErrorCode::deadline_exceeded, {refused});  // from before the restart
  error.cause = ErrorCause::shard_opening;
  const std::string text = client_failure(error, target).message;
  CHECK(contains(text, error.message));
  CHECK(contains(text, "longer --timeout, up to 15m"));
  Target patient = target;
  patient.timeout = 60s;
  CHECK(client_failure(error, patient).message == text);
  patient.timeout = 15min;
  CHECK(client_failure(error, patient).message == error.message);
}

TEST_CASE("a write that the server drops is not blamed on the timeout") {
  Error error = error_of(GENERATE(ErrorCode::aborted, ErrorCode::deadline_exceeded));
  error.cause = ErrorCause::writes_dropped;
  CHECK(client_failure(error, target).message == error.message);
}

TEST_CASE("a write that a deposed leader refused is not blamed on the configuration") {
  Error error = error_of(GENERATE(ErrorCode::not_leader, ErrorCode::deadline_exceeded), {not_leader});
  error.cause = ErrorCause::leader_lost;
  error.message = "the shard lost its leader during the write";
  error.maybe_applied = true;
  const std::string text = client_failure(error, target).message;
  CHECK(contains(text, "lost its leader during the write; the write may have been applied"));
  CHECK_FALSE(contains(text, "no node leads"));
}

TEST_CASE("a proxy's answer is passed on") {
  const Attempt answer{"a:1", ErrorCode::unavailable, "A proxy answered: 400", 1ms, ErrorCause::proxy_answer};
  Error error = error_of(ErrorCode::deadline_exceeded, {answer});
  error.cause = ErrorCause::proxy_answer;
  error.maybe_applied = GENERATE(false, true);
  const std::string text = client_failure(error, target).message;
  CHECK(contains(text, "A proxy answered: 400"));
  CHECK_FALSE(contains(text, "check th"));
}

}  // namespace norikv::failure_test
