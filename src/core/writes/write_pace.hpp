#pragma once

#include <algorithm>

#include <norikv/types.hpp>

namespace norikv::core {

/// How far apart the writes of a shard start where several are in flight: closer while nothing is lost, further apart
/// when something is. One for all shards, because the time in which a server loses writes is the same for all.
class WritePace {
 public:
  /// 0 = as they come.
  [[nodiscard]] Duration distance() const {
    if (!limited_) return Duration{0};
    return std::chrono::duration_cast<Duration>(std::chrono::duration<double>{1 / per_second_});
  }

  /// A write took effect.
  void on_kept() { per_second_ = std::min(per_second_ + increase, most); }
  /// A write took effect, which was known so late that a lost one would hardly have been recognised.
  void on_late() { per_second_ = std::max(per_second_ * decrease, least); }
  /// A write was acknowledged and lost.
  void on_lost() {
    limited_ = true;
    on_late();
  }
  /// The server does not lose writes.
  void lift() { limited_ = false; }

 private:
  // Writes per second and shard. Where `increase` for each write kept and `decrease` for each one lost balance, one in
  // 30 is lost at 500 per second.
  static constexpr double first = 100, least = 20, most = 1000, increase = 0.6, decrease = 0.965;

  bool limited_ = true;
  double per_second_ = first;
};

}  // namespace norikv::core
