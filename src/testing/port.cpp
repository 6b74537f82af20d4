#include "testing/port.hpp"

#include <arpa/inet.h>
#include <netinet/in.h>
#include <sys/socket.h>
#include <unistd.h>

#include "platform/posix/descriptors.hpp"

namespace norikv::testing {

std::optional<ReservedPort> ReservedPort::take(std::uint16_t port) {
  int socket = platform::open_socket(AF_INET);
  if (socket < 0) return std::nullopt;
  // SO_REUSEADDR lets the server's socket bind to the same port, as long as only one of the two listens.
  const int on = 1;
  ::setsockopt(socket, SOL_SOCKET, SO_REUSEADDR, &on, sizeof on);

  sockaddr_in address{};
  address.sin_family = AF_INET;
  address.sin_addr.s_addr = htonl(INADDR_LOOPBACK);
  address.sin_port = htons(port);
  socklen_t size = sizeof address;
  auto* const generic = reinterpret_cast<sockaddr*>(&address);
  if (::bind(socket, generic, size) != 0 || ::getsockname(socket, generic, &size) != 0) {
    ::close(socket);
    return std::nullopt;
  }
  if (!platform::can_share_bound_port) ::close(std::exchange(socket, -1));
  return ReservedPort(socket, ntohs(address.sin_port));
}

ReservedPort::~ReservedPort() {
  if (socket_ >= 0) ::close(socket_);
}

}  // namespace norikv::testing
