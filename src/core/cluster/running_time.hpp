#pragma once

#include <deque>
#include <optional>

#include <norikv/types.hpp>

namespace norikv::core {

/// The time for which the loop has run since a moment, without its pauses.
class RunningTime {
 public:
  explicit RunningTime(TimePoint began = {}) : began_(began) {}

  [[nodiscard]] TimePoint began() const { return began_; }
  /// Requires that it follows the earlier pauses.
  void add_pause(TimePoint from, TimePoint to) { pauses_.push_back({from, to}); }

  /// The latest moment since which the loop has run for `time`; none if it has run for less in all. This forgets what
  /// lies before that moment, so `time` must always be the same.
  [[nodiscard]] std::optional<TimePoint> start_of_last(Duration time, TimePoint now) {
    TimePoint start = now - time;
    auto pause = pauses_.rbegin();
    for (; pause != pauses_.rend() && pause->to > start; ++pause) start -= pause->to - pause->from;
    pauses_.erase(pauses_.begin(), pause.base());
    return start >= began_ ? std::optional{start} : std::nullopt;
  }

 private:
  struct Pause {
    TimePoint from, to;
  };

  TimePoint began_;
  std::deque<Pause> pauses_;  // oldest first
};

}  // namespace norikv::core
