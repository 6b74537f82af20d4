#include "testing/sockets.hpp"

#include <arpa/inet.h>
#include <fcntl.h>
#include <netinet/in.h>
#include <netinet/ip.h>
#include <netinet/tcp.h>
#include <sys/ioctl.h>
#include <sys/socket.h>
#include <unistd.h>
#include <cerrno>

#include <uv.h>

#include "platform/posix/descriptors.hpp"

namespace norikv::testing::sockets {
namespace {

sockaddr_in loopback(std::uint16_t port) {
  sockaddr_in address{};
  address.sin_family = AF_INET;
  address.sin_addr.s_addr = htonl(INADDR_LOOPBACK);
  address.sin_port = htons(port);
  return address;
}

/// Disables Nagle's algorithm and, where there is a socket option for it, SIGPIPE.
void prepare(int socket) {
  const int on = 1;
  ::setsockopt(socket, IPPROTO_TCP, TCP_NODELAY, &on, sizeof on);
  platform::avoid_sigpipe(socket);
}

}  // namespace

int listen(std::uint16_t port) {
  const int created = platform::open_socket(AF_INET);
  if (created < 0) return -1;
  const int on = 1;
  ::setsockopt(created, SOL_SOCKET, SO_REUSEADDR, &on, sizeof on);
  const sockaddr_in address = loopback(port);
  if (::bind(created, reinterpret_cast<const sockaddr*>(&address), sizeof address) == 0 &&
      ::listen(created, SOMAXCONN) == 0) {
    return created;
  }
  ::close(created);
  return -1;
}

int accept(int listening) {
  const int accepted = ::accept(listening, nullptr, nullptr);
  if (accepted < 0) return -1;
  platform::prepare_descriptor(accepted);
  prepare(accepted);
  return accepted;
}

int connect(std::uint16_t port) {
  const int created = platform::open_socket(AF_INET);
  if (created < 0) return -1;
  prepare(created);
  const sockaddr_in address = loopback(port);
  if (::connect(created, reinterpret_cast<const sockaddr*>(&address), sizeof address) == 0 || errno == EINPROGRESS) {
    return created;
  }
  ::close(created);
  return -1;
}

int take_error(int socket) {
  int error = 0;
  socklen_t size = sizeof error;
  return ::getsockopt(socket, SOL_SOCKET, SO_ERROR, &error, &size) == 0 ? error : errno;
}

int duplicate(int socket) { return ::fcntl(socket, F_DUPFD_CLOEXEC, 0); }

std::uint16_t peer_port(int socket) {
  sockaddr_in address{};
  socklen_t size = sizeof address;
  return ::getpeername(socket, reinterpret_cast<sockaddr*>(&address), &size) == 0 ? ntohs(address.sin_port) : 0;
}

int under_way(int socket) {
  int bytes = 0;
#ifdef TIOCOUTQ
  ::ioctl(socket, TIOCOUTQ, &bytes);
#endif
  return bytes;
}

void make_pipe(int (&ends)[2]) { (void)uv_pipe(ends, UV_NONBLOCK_PIPE, UV_NONBLOCK_PIPE); }

void drain(int pipe) {
  char bytes[64];
  while (::read(pipe, bytes, sizeof bytes) == sizeof bytes) {
  }
}

void close_with_reset(int socket) {
  platform::reset_on_close(socket);
  ::close(socket);
}

// The kernel discards a segment whose time to live is below the socket's minimum, before TCP sees it. A socket filter
// has the same effect, but newer kernels let only a privileged process attach one to a TCP socket.
void set_incoming([[maybe_unused]] int socket, [[maybe_unused]] Incoming incoming) {
#ifdef IP_MINTTL
  const int minimum = incoming == Incoming::dropped ? MAXTTL : 0;
  ::setsockopt(socket, IPPROTO_IP, IP_MINTTL, &minimum, sizeof minimum);
#endif
}

}  // namespace norikv::testing::sockets
