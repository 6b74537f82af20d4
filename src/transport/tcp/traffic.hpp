#pragma once

#include <cstdint>
#include <optional>

#include <norikv/types.hpp>

// The kernel's statistics of an open TCP connection, whichever library does its I/O. Available only on Linux.
namespace norikv::transport::tcp {

struct Traffic {
  std::uint64_t received = 0;      ///< Bytes, since the connection was made.
  std::uint64_t acknowledged = 0;  ///< Bytes that the peer's kernel has acknowledged.
  bool sending = false;            ///< The send buffer has unsent bytes.
  Duration quiet_for{0};           ///< Time since data was last received.
  bool unreachable = false;        ///< Repeated retransmissions are unacknowledged.
};

/// Returns nullopt if the descriptor is not an established TCP connection, or statistics are unavailable.
[[nodiscard]] std::optional<Traffic> traffic_of(int descriptor) noexcept;

/// An id of the socket that is unique until reboot; 0 = unknown.
[[nodiscard]] std::uint64_t identity_of(int descriptor) noexcept;

}  // namespace norikv::transport::tcp
