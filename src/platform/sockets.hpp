#pragma once

#include <cstddef>
#include <cstdint>
#include <optional>
#include <span>
#include <type_traits>

#include <norikv/types.hpp>

#include "platform/endpoints.hpp"
#include "platform/system.hpp"

// Non-blocking stream sockets, which raise no SIGPIPE and are not inherited by other programs. A libuv loop must have
// been created before, because that initialises Winsock.
namespace norikv::platform {

/// libuv's `uv_os_sock_t`.
using Socket = std::conditional_t<is_windows, std::uintptr_t, int>;
inline constexpr Socket no_socket = static_cast<Socket>(-1);

/// Opens a socket and starts connecting; `socket` is `no_socket` after an error. If the system can, it ends the
/// connection when data stays unacknowledged for `user_timeout` (zero = the system's default).
[[nodiscard]] int start_connecting(const Endpoint& endpoint, Duration user_timeout, Socket& socket) noexcept;
/// The result of connecting, once libuv has reported the socket as writable, or failed, with `poll_status`.
[[nodiscard]] int connect_error(Socket socket, int poll_status) noexcept;

/// Bytes to send. Unlike a `std::string_view`, an array of them needs no initialisation.
struct Bytes {
  const char* data;
  std::size_t size;
};
/// `send` takes no more than these at once.
inline constexpr std::size_t max_parts = 64;

/// Both return the number of bytes, or an error (UV_EAGAIN: it would block). `receive` returns 0 at the end.
[[nodiscard]] std::ptrdiff_t receive(Socket socket, char* to, std::size_t room) noexcept;
[[nodiscard]] std::ptrdiff_t send(Socket socket, std::span<const Bytes> parts) noexcept;

/// Drops unsent data, and sends the peer a reset, at the latest when the socket is closed.
void reset(Socket socket) noexcept;
/// Ends the connection even if a forked child has a copy of the socket, which `close` alone would leave open.
void end_for_all_processes(Socket socket) noexcept;
void close(Socket socket) noexcept;

/// What the kernel knows about a TCP connection. The fields are described at `tcp::Traffic`.
struct TcpStatistics {
  std::uint64_t received = 0;
  std::uint64_t acknowledged = 0;
  bool sending = false;
  Duration quiet_for{0};
  bool unreachable = false;
};

/// Nullopt if the socket is not an established TCP connection, and on all systems but Linux.
[[nodiscard]] std::optional<TcpStatistics> statistics_of(Socket socket) noexcept;

}  // namespace norikv::platform
