#include "platform/sockets.hpp"

#include <netinet/in.h>
#include <sys/socket.h>
#include <sys/uio.h>
#include <unistd.h>

#ifdef __linux__
#include <linux/tcp.h>  // glibc's netinet/tcp.h lacks the newer fields
#else
#include <netinet/tcp.h>
#endif

#include <algorithm>
#include <array>
#include <cerrno>
#include <chrono>
#include <utility>

#include "platform/posix/cork.hpp"
#include "platform/posix/descriptors.hpp"

namespace norikv::platform {
namespace {

void tune_tcp(Socket socket, [[maybe_unused]] Duration user_timeout) noexcept {
  const int on = 1;
  setsockopt(socket, IPPROTO_TCP, TCP_NODELAY, &on, sizeof on);
#ifdef TCP_USER_TIMEOUT
  const auto wait = std::chrono::ceil<std::chrono::milliseconds>(user_timeout).count();
  const auto bounded = static_cast<unsigned>(std::clamp<std::int64_t>(wait, 0, 1'000'000'000));
  if (bounded > 0) setsockopt(socket, IPPROTO_TCP, TCP_USER_TIMEOUT, &bounded, sizeof bounded);
#endif
}

int transfer_error() noexcept { return errno == EWOULDBLOCK ? -EAGAIN : -errno; }

}  // namespace

int start_connecting(const Endpoint& endpoint, Duration user_timeout, Socket& socket) noexcept {
  const auto* const address = reinterpret_cast<const sockaddr*>(endpoint.bytes.data());
  socket = open_socket(endpoint.family == Family::ipv4   ? AF_INET
                       : endpoint.family == Family::ipv6 ? AF_INET6
                                                         : AF_UNIX);
  if (socket < 0) return -errno;
  if (endpoint.family != Family::unix_socket) tune_tcp(socket, user_timeout);
  avoid_sigpipe(socket);
  if (::connect(socket, address, static_cast<socklen_t>(endpoint.size)) == 0 || errno == EINPROGRESS) return 0;
  const int error = -errno;
  ::close(std::exchange(socket, no_socket));
  return error;
}

void set_corked([[maybe_unused]] int socket, [[maybe_unused]] bool is_corked) noexcept {
#ifdef __linux__
  const int value = is_corked ? 1 : 0;
  setsockopt(socket, IPPROTO_TCP, TCP_CORK, &value, sizeof value);
#endif
}

int connect_error(Socket socket, int poll_status) noexcept {
  int error = -poll_status;
  socklen_t size = sizeof error;
  // libuv reports POLLERR as UV_EBADF.
  if (error == 0 || error == EBADF) getsockopt(socket, SOL_SOCKET, SO_ERROR, &error, &size);
  return -error;
}

std::ptrdiff_t receive(Socket socket, char* to, std::size_t room) noexcept {
  for (;;) {
    const ssize_t count = ::recv(socket, to, room, 0);
    if (count >= 0) return count;
    if (errno != EINTR) return transfer_error();
  }
}

std::ptrdiff_t send(Socket socket, std::span<const Bytes> parts) noexcept {
  std::array<iovec, max_parts> buffers;
  const std::size_t used = std::min(parts.size(), buffers.size());
  for (std::size_t i = 0; i < used; ++i) buffers[i] = {const_cast<char*>(parts[i].data), parts[i].size};
  msghdr message{};
  message.msg_iov = buffers.data();
  message.msg_iovlen = static_cast<decltype(message.msg_iovlen)>(used);
  for (;;) {
    const ssize_t count = ::sendmsg(socket, &message, send_flags);
    if (count >= 0) return count;
    if (errno != EINTR) return transfer_error();
  }
}

void reset(Socket socket) noexcept { reset_connection(socket); }

void end_for_all_processes(Socket socket) noexcept { ::shutdown(socket, SHUT_RDWR); }

void close(Socket socket) noexcept { ::close(socket); }

std::optional<TcpStatistics> statistics_of([[maybe_unused]] Socket socket) noexcept {
#ifdef __linux__
  tcp_info info{};
  socklen_t size = sizeof info;
  constexpr std::size_t needed = offsetof(tcp_info, tcpi_notsent_bytes) + sizeof info.tcpi_notsent_bytes;
  if (getsockopt(socket, IPPROTO_TCP, TCP_INFO, &info, &size) != 0 || size < needed) return std::nullopt;
  constexpr int established = 1;  // TCP_ESTABLISHED of netinet/tcp.h, which conflicts with linux/tcp.h
  if (info.tcpi_state != established) return std::nullopt;
  // A single lost packet is normal. The retransmission count is unsuitable: an acknowledgement of older bytes clears
  // it, while newer bytes still wait for the backed-off retransmission timeout.
  const bool unreachable = info.tcpi_unacked > 0 && info.tcpi_backoff > 1;
  return TcpStatistics{info.tcpi_bytes_received, info.tcpi_bytes_acked, info.tcpi_notsent_bytes > 0,
                       std::chrono::milliseconds{info.tcpi_last_data_recv}, unreachable};
#else
  return std::nullopt;
#endif
}

}  // namespace norikv::platform
