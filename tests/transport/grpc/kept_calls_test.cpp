#include "transport/grpc/kept_calls.hpp"

#include <chrono>
#include <cstdint>
#include <string>

#include "support/catch.hpp"
#include "transport/frames.hpp"
#include "transport/raw_peer.hpp"
#include "transport/scripted_server.hpp"
#include "transport/test_client.hpp"

// Which calls are kept depends on gRPC's texts, which these tests provoke. tests/real/error_pages_test.py provokes the
// crash itself.
namespace norikv::test::kept_calls_test {
namespace {

using namespace frames;
using namespace std::chrono_literals;

RawPeer::Script error_page() { return answering({{":status", "502"}}, "<html>Down</html>"); }

/// Answers with a message of 100 bytes that is marked as compressed, but is not. The stream stays open, because gRPC
/// 1.83 can report its end without the failure to decompress.
void answer_with_broken_gzip(RawConnection& connection) {
  const std::string block =
      header_block({{":status", "200"}, {"content-type", "application/grpc"}, {"grpc-encoding", "gzip"}});
  const std::string prefix("\1\0\0\0\x64", 5);
  connection.write_frame(settings, 0, 0);
  while (connection.read_until_frame(headers)) {
    connection.write_frame(headers, end_headers, connection.stream(), block);
    connection.write_frame(data, 0, connection.stream(), prefix + std::string(100, 'x'));
  }
}

/// Makes a call and opens a stream, and returns how many of the two were kept.
std::uint64_t kept_of_two(const std::string& address, const ConnectionOptions& options = {}) {
  const std::uint64_t before = transport::calls_kept();
  TestClient client(grpc_kind(), {address}, options);
  UNSCOPED_INFO(client.call(address).message);
  UNSCOPED_INFO(client.end_of(client.watch(address)).message);
  return transport::calls_kept() - before;
}

TEST_CASE("grpc: a call and a stream are kept after an error page") {
  const RawPeer proxy(Form::ipv4, error_page());
  CHECK(kept_of_two(proxy.address()) == 2);
}

TEST_CASE("grpc: a call and a stream are kept after a message that is too large") {
  const ScriptedServer server(always({.body = std::string(2000, 'x')}));
  CHECK(kept_of_two(server.address(), {.max_reply_size = 1000}) == 2);
}

TEST_CASE("grpc: a call and a stream are kept after a message that can't be decompressed") {
  const RawPeer peer(Form::ipv4, answer_with_broken_gzip);
  CHECK(kept_of_two(peer.address()) == 2);
}

TEST_CASE("grpc: a health check is kept after an error page") {
  const RawPeer proxy(Form::ipv4, error_page());
  const std::uint64_t before = transport::calls_kept();
  TestClient client(grpc_kind(), {proxy.address()});
  client.transport().reconnect(proxy.address());
  REQUIRE(client.run_until([&] { return !client.ended_outages.empty(); }));
  CHECK(transport::calls_kept() == before + 1);
}

TEST_CASE("grpc: a call is not kept after a success or an ordinary refusal") {
  namespace status = core::grpc_status;
  for (const int code :
       {status::ok, status::resource_exhausted, status::internal, status::unavailable, status::unauthenticated}) {
    const ScriptedServer server(always({.status = code, .message = "no"}));
    CAPTURE(code);
    CHECK(kept_of_two(server.address()) == 0);
  }
}

TEST_CASE("grpc: a call is not kept after a timeout or a cancellation") {
  const ScriptedServer server(silent());
  const std::uint64_t before = transport::calls_kept();
  TestClient client(grpc_kind(), {server.address()});
  client.start(server.address());
  client.watch(server.address());
  REQUIRE(client.run_until([&] { return server.calls() == 2; }));
  CHECK(client.call(server.address(), {.timeout = 50ms}).status != 0);
  client.close();
  CHECK(transport::calls_kept() == before);
}

// Takes up to a second, which is the grace period.
TEST_CASE("grpc: the connection of a kept call closes after the transport is gone") {
  const RawPeer proxy(Form::ipv4, error_page());
  REQUIRE(kept_of_two(proxy.address()) == 2);
  TestClient idle(grpc_kind(), {});
  CHECK(idle.run_until([&] { return proxy.finished() == 1; }));
}

}  // namespace
}  // namespace norikv::test::kept_calls_test
