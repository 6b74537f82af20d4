#pragma once

#include <chrono>
#include <cstddef>
#include <optional>
#include <vector>

#include <norikv/types.hpp>

#include "transport/h2/socket.hpp"

namespace norikv::transport::h2 {

/// Decides which address of a node is dialled next, and when. Follows RFC 8305 ("Happy Eyeballs"): addresses are tried
/// in order, and a slow attempt does not hold up the next one. Owned by a `Line`. Pure.
class DialPlan {
 public:
  /// The delay before the next attempt starts in parallel, as recommended by RFC 8305, section 5.
  static constexpr Duration attempt_delay = std::chrono::milliseconds{250};

  /// Sets the addresses of a look-up, best first, and starts from the first. IPv6 and IPv4 alternate (section 4), so an
  /// unreachable family costs one delay instead of one per address.
  void assign(std::vector<Endpoint> found);
  /// Restarts from the first address. It is due after `attempt_delay`, which gives a new look-up time to finish.
  void restart(TimePoint now) noexcept {
    next_ = 0;
    last_ = now;
  }

  /// Whether an address is left to dial.
  [[nodiscard]] bool has_next() const noexcept { return next_ < endpoints_.size(); }
  /// Returns the next address and records that it is dialled `now`. Requires `has_next`.
  [[nodiscard]] const Endpoint& take(TimePoint now) noexcept;
  /// When the next address is due even if the last attempt has not failed. Nullopt if no address is left.
  [[nodiscard]] std::optional<TimePoint> next_at() const noexcept;

 private:
  std::vector<Endpoint> endpoints_;
  std::size_t next_ = 0;
  TimePoint last_{};  // time of the last `take` or `restart`
};

}  // namespace norikv::transport::h2
