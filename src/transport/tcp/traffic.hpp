#pragma once

#include <cstdint>
#include <optional>
#include <utility>

#include <norikv/types.hpp>

#include "platform/sockets.hpp"

// The statistics of an open TCP connection: the kernel's, which only Linux provides, or else the transport's own.
namespace norikv::transport::tcp {

struct Traffic {
  std::uint64_t received = 0;      ///< Bytes, since the connection was made.
  std::uint64_t acknowledged = 0;  ///< Bytes that the peer's kernel has acknowledged.
  bool sending = false;            ///< The send buffer has unsent bytes.
  Duration quiet_for{0};           ///< Time since data was last received.
  bool unreachable = false;        ///< Repeated retransmissions are unacknowledged.
  bool estimated = false;          ///< From a `TrafficEstimate`, which may miss the progress of a large message.
};

/// What a transport itself sees of a connection. Its counts are of events instead of bytes. Pure.
class TrafficEstimate {
 public:
  void on_received(TimePoint now) noexcept {
    ++received_;
    heard_ = now;
  }
  void on_write_blocked() noexcept { blocked_ = true; }
  /// A write shows that the peer takes data only if the send buffer was full before.
  void on_written() noexcept {
    if (std::exchange(blocked_, false)) ++unblocked_;
  }

  [[nodiscard]] Traffic at(TimePoint now) const noexcept {
    return {.received = received_,
            .acknowledged = unblocked_,
            .sending = true,
            .quiet_for = now - heard_,
            .estimated = true};
  }

 private:
  std::uint64_t received_ = 0;
  std::uint64_t unblocked_ = 0;
  TimePoint heard_{};
  bool blocked_ = false;
};

/// Returns nullopt if the socket is not an established TCP connection, or statistics are unavailable.
[[nodiscard]] std::optional<Traffic> traffic_of(platform::Socket socket) noexcept;

}  // namespace norikv::transport::tcp
