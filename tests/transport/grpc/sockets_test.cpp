#include "transport/grpc/sockets.hpp"

#include <grpcpp/channel.h>
#include <grpcpp/create_channel.h>
#include <grpcpp/security/credentials.h>
#include <grpcpp/support/channel_arguments.h>
#include <netinet/in.h>
#include <netinet/tcp.h>
#include <sys/socket.h>

#include <chrono>

#include "support/catch.hpp"
#include "transport/grpc/channels.hpp"
#include "transport/raw_peer.hpp"

namespace norikv::transport::grpc_sockets_test {
namespace {

#ifdef TCP_USER_TIMEOUT
int sockets_with_user_timeout(std::chrono::milliseconds expected) {
  int count = 0;
  for (int descriptor = 0; descriptor < 4096; ++descriptor) {
    int timeout = 0;
    socklen_t size = sizeof timeout;
    if (getsockopt(descriptor, IPPROTO_TCP, TCP_USER_TIMEOUT, &timeout, &size) == 0 && timeout == expected.count())
      ++count;
  }
  return count;
}

TEST_CASE("public arguments of gRPC make the kernel limit how long data stays unacknowledged") {
  const test::RawPeer peer(test::Form::ipv4, test::answer_all);
  grpc::ChannelArguments arguments;
  arguments.SetInt(GRPC_ARG_ENABLE_HTTP_PROXY, 0);
  ChannelSockets::limit_unacknowledged(arguments);
  const auto channel =
      grpc::CreateCustomChannel(grpc_target(peer.address()), grpc::InsecureChannelCredentials(), arguments);
  REQUIRE(channel->WaitForConnected(std::chrono::system_clock::now() + std::chrono::seconds{20}));
  CHECK(sockets_with_user_timeout(ChannelSockets::longest_unacknowledged) == 1);
}
#endif

}  // namespace
}  // namespace norikv::transport::grpc_sockets_test
