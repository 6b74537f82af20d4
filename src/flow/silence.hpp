#pragma once

#include <optional>

#include <norikv/types.hpp>

namespace norikv::flow {

/// A stopwatch for the time since the last answer. Its times are readings of a `core::StallClock`.
class Silence {
 public:
  void run(TimePoint time) {
    if (!since_) since_ = time;
  }
  void suspend(TimePoint time) { *this = {at(time), std::nullopt}; }
  /// Starts again from zero, and keeps running if it was.
  void reset(TimePoint time) { *this = {{}, since_ ? std::optional{time} : std::nullopt}; }

  [[nodiscard]] Duration at(TimePoint time) const { return before_ + (time - since_.value_or(time)); }

  Silence() = default;

 private:
  Silence(Duration before, std::optional<TimePoint> since) : before_(before), since_(since) {}

  Duration before_{};
  std::optional<TimePoint> since_;
};

}  // namespace norikv::flow
