#pragma once

#include <cstdint>

// Socket helpers for listeners and proxies on 127.0.0.1. All sockets are non-blocking and close-on-exec, and the caller
// owns the descriptors. Any thread.
namespace norikv::testing::sockets {

/// A listening socket; -1 if the port is taken. `port` 0 = any free one.
[[nodiscard]] int listen(std::uint16_t port);
/// The next connection; -1 if there is none.
[[nodiscard]] int accept(int listening);
/// Starts connecting and returns the socket; -1 on immediate failure.
[[nodiscard]] int connect(std::uint16_t port);
/// Returns and clears SO_ERROR, the result of `connect`; 0 = no error.
[[nodiscard]] int take_error(int socket);
[[nodiscard]] int duplicate(int socket);
[[nodiscard]] std::uint16_t peer_port(int socket);
/// Bytes written but not yet acknowledged by the peer; 0 if the system does not report this.
[[nodiscard]] int under_way(int socket);

/// Creates a pipe for waking a thread that polls.
void make_pipe(int (&ends)[2]);
void drain(int pipe);

/// Closes it with RST.
void close_with_reset(int socket);

enum class Incoming : std::uint8_t { taken, dropped };

/// Tells the kernel what to do with the packets that arrive, including connection attempts. It needs no privilege. The
/// packets are taken anyway on macOS, and if the system sends with a time to live of 255.
void set_incoming(int socket, Incoming incoming);

}  // namespace norikv::testing::sockets
