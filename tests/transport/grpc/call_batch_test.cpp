#include <netinet/in.h>
#include <netinet/tcp.h>
#include <sys/socket.h>
#include <unistd.h>

#include <array>
#include <cstdint>
#include <string>
#include <vector>

#include "support/catch.hpp"
#include "support/system_calls.hpp"
#include "transport/grpc/grpc_transport.hpp"
#include "transport/grpc/sockets.hpp"
#include "transport/scripted_server.hpp"
#include "transport/test_client.hpp"

#ifdef TCP_CORK
namespace norikv::transport::call_batch_test {
namespace {

bool is_corked(int descriptor) {
  int value = 0;
  socklen_t size = sizeof value;
  return getsockopt(descriptor, IPPROTO_TCP, TCP_CORK, &value, &size) == 0 && value != 0;
}

int corked_sockets() {
  int count = 0;
  for (int descriptor = 0; descriptor < 4096; ++descriptor) count += is_corked(descriptor) ? 1 : 0;
  return count;
}

/// The packets with data that this process has sent to the address, on connections that are still open.
std::uint32_t packets_to(const std::string& address) {
  std::uint32_t packets = 0;
  for (int descriptor = 0; descriptor < 4096; ++descriptor) {
    sockaddr_in6 peer{};  // IPv4 has its port at the same offset
    socklen_t size = sizeof peer;
    if (getpeername(descriptor, reinterpret_cast<sockaddr*>(&peer), &size) != 0) continue;
    if (!address.ends_with(":" + std::to_string(ntohs(peer.sin6_port)))) continue;
    // This is the kernel's `tcp_info` up to `tcpi_data_segs_out`, which the declaration of glibc lacks.
    std::array<std::uint32_t, 40> info{};
    size = sizeof info;
    if (getsockopt(descriptor, IPPROTO_TCP, TCP_INFO, info.data(), &size) == 0) packets += info.back();
  }
  return packets;
}

TEST_CASE("a cork holds only the channel's own socket, also if its descriptor is reused meanwhile") {
  const int own = test::checked("socket", socket(AF_INET, SOCK_STREAM | SOCK_NONBLOCK, 0));
  const int foreign = test::checked("socket", socket(AF_INET, SOCK_STREAM | SOCK_NONBLOCK, 0));
  const int known = test::checked("dup", dup(own));
  ChannelSockets sockets;
  REQUIRE(sockets.add(known));
  {
    const ChannelSockets::Cork cork{sockets};
    CHECK(is_corked(own));
    dup2(foreign, known);
  }
  CHECK_FALSE(is_corked(own));
  const ChannelSockets::Cork cork{sockets};
  CHECK(corked_sockets() == 0);
  for (const int descriptor : {own, foreign, known}) close(descriptor);
}

TEST_CASE("the calls of a batch share packets, and no socket stays corked") {
  test::ScriptedServer server(test::always({.body = "reply"}));
  test::TestClient client({"grpc", make_grpc_transport}, {server.address()});
  REQUIRE(client.call(server.address()).status == 0);
  const std::uint32_t before = packets_to(server.address());
  REQUIRE(before > 0);
  std::vector<core::CallId> ids(40);
  client.start_together([&] {
    for (core::CallId& id : ids) id = client.start(server.address());
  });
  if (ChannelSockets::available()) CHECK(packets_to(server.address()) - before < ids.size() / 2);
  CHECK(corked_sockets() == 0);
  for (const core::CallId id : ids) CHECK(client.reply_of(id).status == 0);
}

}  // namespace
}  // namespace norikv::transport::call_batch_test
#endif
