#pragma once

#include <optional>
#include <utility>

#include <norikv/types.hpp>

namespace norikv::flow {

/// A stopwatch for the time since the last answer. Its times are readings of a `core::StallClock`.
class Silence {
 public:
  void run(TimePoint time) {
    if (!since_) since_ = time;
  }
  void suspend(TimePoint time) { before_ += time - std::exchange(since_, std::nullopt).value_or(time); }
  /// Starts again from zero, and keeps running if it was.
  void reset(TimePoint time) {
    before_ = {};
    if (since_) since_ = time;
  }
  [[nodiscard]] Duration at(TimePoint time) const { return before_ + (time - since_.value_or(time)); }

 private:
  Duration before_{};
  std::optional<TimePoint> since_;
};

}  // namespace norikv::flow
