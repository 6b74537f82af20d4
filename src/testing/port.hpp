#pragma once

#include <cstdint>
#include <optional>
#include <utility>

namespace norikv::testing {

/// Reserves a TCP port of 127.0.0.1 with a socket that is bound but does not listen.
///
/// Otherwise a stopped node's port could become the local port of an outgoing connection (even of one to that same
/// port, a TCP self-connect), and the restart would fail. Where a server could not listen beside that socket, as on
/// macOS, the port is only chosen. Owned by the cluster.
class ReservedPort {
 public:
  /// `port` 0 = any free port. Returns nullopt if the port is in use.
  [[nodiscard]] static std::optional<ReservedPort> take(std::uint16_t port);
  ReservedPort(ReservedPort&& other) noexcept : socket_(std::exchange(other.socket_, -1)), port_(other.port_) {}
  ReservedPort& operator=(ReservedPort&&) = delete;
  ~ReservedPort();

  [[nodiscard]] std::uint16_t number() const noexcept { return port_; }

 private:
  ReservedPort(int socket, std::uint16_t port) noexcept : socket_(socket), port_(port) {}
  int socket_;
  std::uint16_t port_;
};

}  // namespace norikv::testing
