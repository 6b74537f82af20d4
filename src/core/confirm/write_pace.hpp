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

  /// A loss can end an ordinary write with an unknown outcome. It only delays a repeatable one.
  enum class Loss : std::uint8_t { costly, cheap };

  /// A write took effect.
  void on_kept() { per_second_ = std::min(per_second_ + increase, server::highest_write_rate); }
  /// A write took effect, but the server answered its read-back almost too late to detect a loss.
  /// A repeatable write does not need to detect one in time.
  void on_late(Loss loss) {
    if (loss == Loss::costly) slow_down(per_second_ * decrease);
  }
  /// A write was acknowledged and lost.
  void on_lost(Loss loss = Loss::costly) {
    const double cheap_step = std::clamp(per_second_ * cheap_decrease, increase, largest_cheap_step);
    slow_down(loss == Loss::cheap ? cheap_step : per_second_ * decrease);
  }
  /// A server that loses no writes needs no limit.
  void set_limited(bool limited) { limited_ = limited; }

 private:
  void slow_down(double step) { per_second_ = std::max(per_second_ - step, least); }

  // Writes per second and shard. At 500 per second, `increase` and `decrease` balance when one write in 30 is lost.
  static constexpr double least = 20, increase = 0.6, decrease = 0.035;
  // With these they balance when one write in 5 is lost, which stores the most per second. Below 500 per second the
  // balance tolerates more losses, up to one in 2, so a slow client speeds up while a fast one that collides with it
  // slows down.
  static constexpr double cheap_decrease = 0.005, largest_cheap_step = 2.5;

  bool limited_ = true;
  double per_second_ = server::safe_write_rate;
};

}  // namespace norikv::core
