#include <cstddef>
#include <string>

#include "support/catch.hpp"
#include "support/certificates.hpp"
#include "transport/raw_peer.hpp"
#include "transport/scripted_server.hpp"
#include "transport/test_client.hpp"

// Connections that have older TLS material than new ones get. tests/real/proxies_test.py checks the effect behind
// nginx.
namespace norikv::test::outdated_test {
namespace {

core::TlsMaterial material() { return {.ca = certificates().ca}; }

ServerTls server_tls() { return {certificates().server.certificate, certificates().server.key}; }

/// Makes one call on each of the client's two connections to the server. Returns all connections that it has seen.
std::size_t connections_after_calls(TestClient& client, const ScriptedServer& server) {
  for (int call = 0; call < 2; ++call) REQUIRE(client.call(server.address()).status == 0);
  return server.connections();
}

// The scripted peer has no TLS, but a connection in plain text becomes outdated like any other.
TEST_CASE("a proxy's answer is reported as outdated only on a connection with older material") {
  const RawPeer proxy(Form::ipv4, answering({{":status", "400"}}, "<html>Bad certificate</html>"));
  TestClient client(each_kind(), {proxy.address()});
  const auto call_and_watch = [&] {
    REQUIRE(client.call(proxy.address()).http_status == 400);
    REQUIRE(client.end_of(client.watch(proxy.address())).http_status == 400);
  };
  call_and_watch();
  CHECK(client.outdated_answers.empty());
  client.transport().secure_new(material());
  call_and_watch();
  REQUIRE(client.outdated_answers.size() == 2);
  for (const core::OutdatedAnswer& answer : client.outdated_answers) {
    CHECK(answer.address == proxy.address());
    CHECK(answer.http_status == 400);
  }
  CHECK_FALSE(client.outdated_answers[0].is_stream);
  CHECK(client.outdated_answers[1].is_stream);
}

TEST_CASE("outdated connections are replaced for one node, and only once") {
  const ScriptedServer first(always({}), "127.0.0.1:0", server_tls());
  const ScriptedServer second(always({}), "127.0.0.1:0", server_tls());
  TestClient client(each_kind(), {first.address(), second.address()}, {.per_node = 2}, material());
  REQUIRE(connections_after_calls(client, first) == 2);
  REQUIRE(connections_after_calls(client, second) == 2);
  client.transport().secure_new(material());
  for (int refusal = 0; refusal < 2; ++refusal) {
    client.transport().replace_outdated(second.address());
    CHECK(connections_after_calls(client, first) == 2);
    CHECK(connections_after_calls(client, second) == 4);
  }
  client.transport().replace_outdated(first.address());
  CHECK(connections_after_calls(client, first) == 4);
  CHECK(client.outdated_answers.empty());
}

TEST_CASE("a node's connection with the newest material stays when its outdated one is replaced") {
  const ScriptedServer server(always({}), "127.0.0.1:0", server_tls());
  TestClient client(each_kind(), {server.address()}, {.per_node = 2}, material());
  REQUIRE(client.call(server.address()).status == 0);
  client.transport().secure_new(material());
  REQUIRE(connections_after_calls(client, server) == 2);
  client.transport().replace_outdated(server.address());
  CHECK(connections_after_calls(client, server) == 3);
}

TEST_CASE("a call in flight ends on its outdated connection after that is replaced") {
  const ScriptedServer server(silent(), "127.0.0.1:0", server_tls());
  TestClient client(each_kind(), {server.address()}, {}, material());
  const core::CallId call = client.start(server.address());
  REQUIRE(client.run_until([&] { return server.calls() == 1; }));
  client.transport().secure_new(material());
  client.transport().replace_outdated(server.address());
  client.turn();
  server.call(0).answer({});
  CHECK(client.reply_of(call).status == 0);
}

}  // namespace
}  // namespace norikv::test::outdated_test
