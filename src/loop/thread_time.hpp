#pragma once

#include <chrono>

#include <norikv/types.hpp>

// How the calling thread spends its time. All clients and subjects of a loop share these totals.
namespace norikv::loop {

using Clock = TimePoint (*)();

/// While it exists, the thread works for this library. *Host time* is a clock that stands still during such work.
class OwnWork {
 public:
  explicit OwnWork(Clock clock = std::chrono::steady_clock::now) noexcept;
  ~OwnWork();
  OwnWork(const OwnWork&) = delete;
  OwnWork& operator=(const OwnWork&) = delete;

  [[nodiscard]] TimePoint began() const noexcept { return began_; }
  [[nodiscard]] TimePoint host_time() const noexcept { return host_time_; }

 private:
  const Clock clock_;
  const TimePoint began_;
  const TimePoint host_time_;
};

/// The thread repeats turns from the first of these calls until the second.
void begin_repeated_turns(TimePoint now) noexcept;
void end_repeated_turns(TimePoint now) noexcept;
/// The total time that the thread has spent in repeated turns, including the running ones.
[[nodiscard]] Duration time_in_repeated_turns(TimePoint now) noexcept;

}  // namespace norikv::loop
