#include <string>

#include "support/session_script.hpp"

// The warning about a node whose topology stream is refused, or has no token.
namespace norikv::core_session_lockout_test {

using namespace norikv::test;
using namespace std::chrono_literals;
namespace status_code = core::grpc_status;

namespace {

bool awaits_token(Script& script) { return !script.asked.empty() && script.session().awaits(script.asked.back().id); }

/// Ends each stream to the node at once. The token source always gives the same token.
void end_streams(Script& script, Duration time, int code, const std::string& text = "HTTP status 403") {
  for (const TimePoint end = script.now() + time; script.now() < end; script.wait(10ms)) {
    if (awaits_token(script)) script.give_token("s3cret");
    if (script.streaming(0)) script.end_stream(0, code, text);
  }
}

void send_view(Script& script) {
  for (; !script.streaming(0); script.wait(10ms)) {
    if (awaits_token(script)) script.give_token("renewed");
  }
  script.claims(0, {0});
}

NodeHealth health(Script& script) { return script.session().cluster()->nodes[0].health; }

}  // namespace

TEST_CASE("A stream that is refused for five seconds raises one warning, and another only after a view") {
  Script script{watched_nodes(1)};
  const int code = GENERATE(status_code::unauthenticated, status_code::permission_denied, status_code::unimplemented);
  end_streams(script, 4900ms, code);
  CHECK(script.warnings.empty());
  end_streams(script, 200ms, code);
  REQUIRE(script.warnings.size() == 1);
  CHECK(script.warnings[0].kind == WarningKind::no_topology_stream);
  CHECK(script.warnings[0].node == "a:7447");
  CHECK(script.warnings[0].message ==
        "no topology stream from a:7447, so members and health are not being updated: HTTP status 403");
  CHECK(health(script) == NodeHealth::up);

  end_streams(script, 10s, status_code::unavailable);
  end_streams(script, 1min, code);
  CHECK(script.warnings.size() == 1);
  send_view(script);
  end_streams(script, 6s, code);
  CHECK(script.warnings.size() == 2);
}

TEST_CASE("Each node that refuses its stream has its own warning") {
  Script script{watched_nodes(3)};
  for (int step = 0; step < 100; ++step) {
    script.claims(0, {0});
    for (const std::size_t node : {1U, 2U}) {
      if (script.streaming(node)) script.end_stream(node, status_code::permission_denied);
    }
    script.wait(100ms);
  }
  REQUIRE(script.warnings.size() == 2);
  CHECK(script.warnings[0].node == "b:7447");
  CHECK(script.warnings[1].node == "c:7447");
}

TEST_CASE("A proxy that answers requests and has no route for streams raises the warning") {
  Script script{watched_nodes(1)};
  for (int step = 0; step < 300; ++step) {
    end_streams(script, 20ms, status_code::unavailable, "HTTP status 404");
    lead(script, 0, 0);
  }
  REQUIRE(script.warnings.size() == 1);
  CHECK(script.warnings[0].message.ends_with("HTTP status 404"));
}

TEST_CASE("The warning names a failing or silent token source") {
  Script script{with_tokens(watched_nodes(1))};
  const bool answers = GENERATE(true, false);
  for (const TimePoint end = script.now() + 5100ms; script.now() < end; script.wait(10ms)) {
    if (answers && awaits_token(script)) script.refuse_token("the vault is closed");
  }
  REQUIRE(script.warnings.size() == 1);
  CHECK(script.warnings[0].message.ends_with(answers ? "the vault is closed" : "the token source has not answered"));
}

TEST_CASE("The warning shows no token") {
  Script script{with_tokens(watched_nodes(1))};
  const bool source_fails = GENERATE(true, false);
  end_streams(script, source_fails ? 10ms : 6s, status_code::unauthenticated, "unknown token s3cret");
  for (; script.warnings.empty() && script.asked.size() < 100; script.wait(10ms)) {
    if (awaits_token(script)) script.refuse_token("can't renew s3cret");
  }
  REQUIRE(script.warnings.size() == 1);
  CHECK(script.warnings[0].message.ends_with(source_fails ? "can't renew <token>" : "unknown token <token>"));
}

TEST_CASE("A token's renewal raises no warning, even if the loop pauses during it") {
  Script script{with_tokens(watched_nodes(1))};
  for (int renewal = 0; renewal < 10; ++renewal) {
    send_view(script);
    end_streams(script, 1s, status_code::unauthenticated);
    script.oversleep(1min);
  }
  CHECK(script.warnings.empty());
}

TEST_CASE("An outage raises no warning, even if it begins with a refusal") {
  Script script{with_tokens(watched_nodes(1))};
  send_view(script);
  // After longer refusals, the backoff and the wait for a silent stream can add up to the five seconds of the warning.
  end_streams(script, 500ms, status_code::internal);
  SECTION("streams fail") { end_streams(script, 1min, status_code::unavailable); }
  SECTION("streams are silent") { script.wait(1min); }
  SECTION("connections fail, and streams are still refused") {
    script.begin_outage(0);
    end_streams(script, 1min, status_code::internal);
  }
  CHECK(health(script) == NodeHealth::down);
  CHECK(script.warnings.empty());
}

TEST_CASE("A stream that has got its token and is only slow raises no warning") {
  ClientOptions options = with_tokens(watched_nodes(1));
  options.connection.silence = 1min;
  Script script{options};
  script.give_token("s3cret");
  script.wait(30s);
  CHECK(script.warnings.empty());
}

TEST_CASE("No warning follows for a node that was removed, or after a close") {
  Script script{watched_nodes(2)};
  end_streams(script, 1s, status_code::permission_denied);
  SECTION("removed") { script.session().set_nodes({address_of(1)}, script.now()); }
  SECTION("closed") { script.close(); }
  script.wait(1min);
  CHECK(script.warnings.empty());
}

TEST_CASE("A client without topology streams is not warned of a missing token") {
  ClientOptions options = with_tokens(watched_nodes(1));
  options.connection.watch_topology = false;
  Script script{options};
  static_cast<void>(script.get(0, {.timeout = 1min}));
  script.wait(1min);
  CHECK(script.warnings.empty());
}

}  // namespace norikv::core_session_lockout_test
