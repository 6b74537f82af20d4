#pragma once

#include <algorithm>
#include <optional>

#include "core/cluster/running_time.hpp"
#include "core/environment.hpp"

namespace norikv::core {

/// Decides whether an ending program waits for its openings, because a cancelled opening can damage its shard.
/// The program waits until the node has sent no view for twice `ConnectionOptions::silence`.
///
/// A loop that is blocked reads no views. So only a timer ends the wait, and the time by which that timer is late does
/// not count.
class OpeningWait {
 public:
  explicit OpeningWait(Environment& environment) : env_(environment) {}

  /// Call it after each input, with the latest view of the nodes that are opening a shard for this client.
  void update(std::optional<TimePoint> last_view, TimePoint now) {
    if (!last_view || *last_view <= expired_) return env_.timers.cancel(timer_);
    if (is_waiting()) return;
    // The part of a loop's pause before the timer is due goes unnoticed, so the timer is short compared with the limit.
    due_ = now + std::min(limit() / 6, *last_view - expired_);
    timer_ = env_.timers.schedule(due_, {TimerKind::opening_wait});
  }
  /// `update` must follow.
  void on_timer(TimePoint now) {
    running_.add_pause(due_, now);
    expired_ = running_.start_of_last(limit(), now).value_or(TimePoint{});
  }

  [[nodiscard]] bool is_waiting() const { return env_.timers.pending(timer_); }

 private:
  [[nodiscard]] Duration limit() const { return 2 * env_.options.connection.silence; }

  Environment& env_;
  RunningTime running_;
  TimePoint expired_{};  // A view from this time or earlier is too old.
  TimerId timer_;
  TimePoint due_{};
};

}  // namespace norikv::core
