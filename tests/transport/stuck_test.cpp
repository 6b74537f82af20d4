#include <grpcpp/channel.h>
#include <netinet/in.h>
#include <sys/socket.h>
#include <unistd.h>

#include <chrono>
#include <string>

#include "support/catch.hpp"
#include "support/system_calls.hpp"
#include "transport/grpc/channels.hpp"
#include "transport/raw_peer.hpp"
#include "transport/scripted_server.hpp"
#include "transport/test_client.hpp"

// Connections that are neither made nor refused.
namespace norikv::test::stuck_test {
namespace {

using namespace std::chrono_literals;

/// A port whose backlog is full, so that the system ignores attempts to connect.
struct FullPort {
  FullPort() {
    sockaddr_in local{};
    local.sin_family = AF_INET;
    local.sin_addr.s_addr = htonl(INADDR_LOOPBACK);
    socklen_t size = sizeof local;
    auto* const any = reinterpret_cast<sockaddr*>(&local);
    checked("bind", bind(listener, any, size));
    checked("listen", listen(listener, 0));
    checked("getsockname", getsockname(listener, any, &size));
    checked("connect", connect(filler, any, size));
    address = "127.0.0.1:" + std::to_string(ntohs(local.sin_port));
  }
  ~FullPort() {
    close(filler);
    close(listener);
  }

  int listener = checked("socket", socket(AF_INET, SOCK_STREAM | SOCK_CLOEXEC, 0));
  int filler = checked("socket", socket(AF_INET, SOCK_STREAM | SOCK_CLOEXEC, 0));
  std::string address;
};

TEST_CASE("a call with a long deadline waits for a connection only until connect_by") {
  const FullPort port;
  TestClient client(each_kind(), {port.address});
  const core::Reply reply = client.call(port.address, {.timeout = 60s, .connect_within = 50ms});
  CHECK(reply.status == core::grpc_status::deadline_exceeded);
  CHECK(reply.message.contains("connection"));
}

// Takes real time: connect_by has to pass.
TEST_CASE("a call that has got its connection outlasts connect_by") {
  ScriptedServer server(silent());
  TestClient client(each_kind(), {server.address()});
  const core::CallId id = client.start(server.address(), {.connect_within = 500ms});
  REQUIRE_FALSE(client.run_until([&] { return client.replied(id); }, 600ms));
  REQUIRE(client.run_until([&] { return server.calls() == 1; }));
  server.call(0).answer({});
  CHECK(client.reply_of(id).status == 0);
}

TEST_CASE("a gRPC channel that pauses for longer than it should is renewed") {
  const RawPeer refusing(Form::ipv4);
  TestClient client(transport_kinds().front(), {});  // keeps gRPC running
  transport::NodeChannels node(refusing.address(), {.reconnect = {10s, 10s}}, std::make_shared<transport::Security>());
  TimePoint now{};
  const std::shared_ptr<transport::Link> link = node.next(now);
  CHECK(node.next(now += 1h) == link);  // idle

  link->channel()->GetState(true);
  REQUIRE(client.run_until([&] { return link->sockets().opened() == 1 && link->connecting(); }));
  CHECK(node.next(now += 1h) == link);
  CHECK(node.next(now += 12s) == link);
  REQUIRE(link->sockets().add(-1));  // another attempt
  CHECK(node.next(now += 12s) == link);
  CHECK(node.next(now += 13s) != link);
}

}  // namespace
}  // namespace norikv::test::stuck_test
