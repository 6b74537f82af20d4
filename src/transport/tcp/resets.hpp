#pragma once

#include <cstdint>

namespace norikv::transport::tcp {

/// Limits how many timed-out or cancelled requests are reset on one connection. Servers close a connection on which
/// many streams are reset before they were accepted (Rust's HTTP/2 library after 20), and a hung server accepts none.
/// So only a few are reset until data arrives from the peer again. The others are abandoned: the peer knows their
/// deadline, and late responses are dropped. Pure.
class ResetAllowance {
 public:
  static constexpr int most = 10;

  /// Returns whether another reset is allowed, and counts it. `received`: total bytes received from the peer.
  [[nodiscard]] bool take(std::uint64_t received) noexcept {
    if (received != received_) taken_ = 0;
    received_ = received;
    if (taken_ == most) return false;
    ++taken_;
    return true;
  }

 private:
  std::uint64_t received_ = 0;
  int taken_ = 0;
};

}  // namespace norikv::transport::tcp
