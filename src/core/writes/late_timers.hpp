#pragma once

#include <algorithm>
#include <chrono>
#include <cstdint>
#include <optional>

#include <norikv/types.hpp>

#include "util/timer_step.hpp"

namespace norikv::core {

/// Tells whether a slow loop limits the writes of a lane. Each write waits for a timer, which keeps it apart from the
/// one before. So a lane sends at most one write in each iteration of the loop. This only chooses the words of errors.
///
/// The loop is slow if the lane has spent at least half of its time waiting for late timers, several times in a row.
class LateTimers {
 public:
  /// On an idle loop a timer can be one step late. libuv's rounding and the wake-up add to that.
  static constexpr Duration usual = util::timer_step + std::chrono::milliseconds{2};
  /// One pause is no slow loop, and neither are the short delays of a busy machine.
  static constexpr std::uint32_t least_count = 3;
  static constexpr Duration least_total = std::chrono::milliseconds{100};
  /// For how long the verdict holds after the next timer should have fired.
  static constexpr Duration lifetime = std::chrono::seconds{1};

  /// A write that has waited until `due` goes on.
  void on_timer(TimePoint due, TimePoint now) {
    const Duration lateness = now - due;
    if (lateness <= usual || due < last_) return;  // A delay counts once, however many timers it has held up.
    if (due - last_ > std::max(lateness, last_lateness_)) {
      count_ = 0;
      total_ = Duration{0};
    }
    ++count_;
    total_ += lateness;
    last_ = now;
    last_lateness_ = lateness;
    if (count_ < least_count || total_ < least_total) return;
    mean_lateness_ = std::chrono::round<std::chrono::milliseconds>(total_ / count_);
    is_slow_until_ = now + lateness + lifetime;
  }

  /// How late the timers are; none if the loop is not slow.
  [[nodiscard]] std::optional<Duration> lateness(TimePoint now) const {
    return now < is_slow_until_ ? std::optional{mean_lateness_} : std::nullopt;
  }

 private:
  // The latest series of late timers.
  std::uint32_t count_ = 0;
  Duration total_{0};
  TimePoint last_{};
  Duration last_lateness_{0};
  // The latest series that was long enough.
  Duration mean_lateness_{0};
  TimePoint is_slow_until_{};
};

}  // namespace norikv::core
