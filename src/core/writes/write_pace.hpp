#pragma once

#include <algorithm>

#include <norikv/types.hpp>

#include "core/server_assumptions.hpp"

namespace norikv::core {

/// The rate limit for pipelined writes of a shard: additive increase, multiplicative decrease on loss. One rate serves
/// all shards, because the window in which a server loses writes is the same for all.
class WritePace {
 public:
  /// The minimum interval between two writes; 0 = unlimited.
  [[nodiscard]] Duration distance() const {
    if (!limited_) return Duration{0};
    return std::chrono::duration_cast<Duration>(std::chrono::duration<double>{1 / per_second_});
  }

  /// A write took effect.
  void on_kept() { per_second_ = std::min(per_second_ + increase, server::highest_write_rate); }
  /// A write took effect, but its read-back was almost too late to detect a loss.
  void on_late() { per_second_ = std::max(per_second_ * decrease, least); }
  /// A write was acknowledged and lost.
  void on_lost() {
    limited_ = true;
    on_late();
  }
  /// Removes the limit, for a server that loses no writes.
  void lift() { limited_ = false; }

 private:
  // Writes per second and shard. At 500 per second, `increase` and `decrease` balance when one write in 30 is lost.
  static constexpr double least = 20, increase = 0.6, decrease = 0.965;

  bool limited_ = true;
  double per_second_ = server::safe_write_rate;
};

}  // namespace norikv::core
