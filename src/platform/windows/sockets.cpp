#include "platform/sockets.hpp"

#include <uv.h>
// It needs Winsock first.
#include <mstcpip.h>

#include <algorithm>
#include <array>
#include <cstring>
#include <utility>

namespace norikv::platform {
namespace {

int socket_error() noexcept { return uv_translate_sys_error(WSAGetLastError()); }

template <class Value>
void set_option(Socket socket, int level, int name, const Value& value) noexcept {
  setsockopt(socket, level, name, reinterpret_cast<const char*>(&value), sizeof value);
}

bool is_loopback(const Endpoint& endpoint) noexcept {
  const char* const bytes = endpoint.bytes.data();
  if (endpoint.family == Family::ipv4) return bytes[offsetof(sockaddr_in, sin_addr)] == 127;
  constexpr IpAddress loopback{0, 0, 0, 0, 0, 0, 0, 0, 0, 0, 0, 0, 0, 0, 0, 1};
  return std::memcmp(bytes + offsetof(sockaddr_in6, sin6_addr), loopback.data(), loopback.size()) == 0;
}

/// Windows repeats a refused SYN for longer than the default `connect_timeout`. On loopback no SYN is lost, so it need
/// not be repeated. libuv does the same for its own sockets.
void report_refusal_at_once(Socket socket) noexcept {
  // TCP_INITIAL_RTO_PARAMETERS, which libuv's header hides with MinGW.
  struct {
    USHORT round_trip = TCP_INITIAL_RTO_UNSPECIFIED_RTT;
    UCHAR repetitions = TCP_INITIAL_RTO_NO_SYN_RETRANSMISSIONS;
  } parameters;
  DWORD size = 0;
  WSAIoctl(socket, SIO_TCP_INITIAL_RTO, &parameters, sizeof parameters, nullptr, 0, &size, nullptr, nullptr);
}

}  // namespace

int start_connecting(const Endpoint& endpoint, Duration /*user_timeout*/, Socket& socket) noexcept {
  socket = WSASocketW(endpoint.family == Family::ipv4 ? AF_INET : AF_INET6, SOCK_STREAM, 0, nullptr, 0,
                      WSA_FLAG_OVERLAPPED | WSA_FLAG_NO_HANDLE_INHERIT);
  if (socket == INVALID_SOCKET) return socket_error();
  set_option(socket, IPPROTO_TCP, TCP_NODELAY, BOOL{TRUE});
  if (endpoint.family == Family::ipv6) set_option(socket, IPPROTO_IPV6, IPV6_V6ONLY, DWORD{0});  // for ::ffff:1.2.3.4
  if (is_loopback(endpoint)) report_refusal_at_once(socket);
  const auto* const address = reinterpret_cast<const sockaddr*>(endpoint.bytes.data());
  u_long on = 1;
  if (ioctlsocket(socket, FIONBIO, &on) == 0 &&
      (::connect(socket, address, static_cast<int>(endpoint.size)) == 0 || WSAGetLastError() == WSAEWOULDBLOCK))
    return 0;
  const int error = socket_error();
  closesocket(std::exchange(socket, no_socket));
  return error;
}

int connect_error(Socket socket, int poll_status) noexcept {
  if (poll_status != 0) return poll_status;
  int error = 0;
  int size = sizeof error;
  if (getsockopt(socket, SOL_SOCKET, SO_ERROR, reinterpret_cast<char*>(&error), &size) != 0) return socket_error();
  return uv_translate_sys_error(error);
}

std::ptrdiff_t receive(Socket socket, char* to, std::size_t room) noexcept {
  const int count = ::recv(socket, to, static_cast<int>(room), 0);
  return count >= 0 ? count : socket_error();
}

std::ptrdiff_t send(Socket socket, std::span<const Bytes> parts) noexcept {
  std::array<WSABUF, max_parts> buffers;
  const std::size_t used = std::min(parts.size(), buffers.size());
  for (std::size_t i = 0; i < used; ++i)
    buffers[i] = {static_cast<ULONG>(parts[i].size), const_cast<char*>(parts[i].data)};
  DWORD count = 0;
  if (WSASend(socket, buffers.data(), static_cast<DWORD>(used), &count, 0, nullptr, nullptr) != 0)
    return socket_error();
  return count;
}

void reset(Socket socket) noexcept { set_option(socket, SOL_SOCKET, SO_LINGER, linger{1, 0}); }

// No other process has the socket. A `shutdown` would also send an orderly end before the reset.
void end_for_all_processes(Socket /*socket*/) noexcept {}

void close(Socket socket) noexcept { closesocket(socket); }

std::optional<TcpStatistics> statistics_of(Socket /*socket*/) noexcept { return std::nullopt; }

}  // namespace norikv::platform
