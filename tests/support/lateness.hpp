#pragma once

#include <algorithm>
#include <atomic>
#include <chrono>
#include <thread>

namespace norikv::test {

/// Measures the machine's scheduling delay since construction, with an independent thread that wakes every millisecond.
/// Real-time checks add it to their bounds, to tolerate a busy machine.
class Lateness {
 public:
  Lateness() = default;
  ~Lateness() {
    stop_ = true;
    pulse_.join();
  }
  Lateness(const Lateness&) = delete;
  Lateness& operator=(const Lateness&) = delete;
  /// It includes the present delay, because after a pause of the process the caller may run before that thread does.
  [[nodiscard]] std::chrono::nanoseconds worst() const {
    const std::chrono::nanoseconds present = Clock::now() - due_.load();
    return std::max(worst_.load(), present);
  }

 private:
  using Clock = std::chrono::steady_clock;

  std::atomic<Clock::time_point> due_{Clock::now()};
  std::atomic<bool> stop_{false};
  std::atomic<std::chrono::nanoseconds> worst_{std::chrono::nanoseconds{0}};
  std::thread pulse_{[this] {
    while (!stop_) {
      std::this_thread::sleep_until(due_.load());
      const Clock::time_point now = Clock::now();
      worst_ = std::max(worst_.load(), std::chrono::nanoseconds{now - due_.load()});
      due_ = now + std::chrono::milliseconds{1};
    }
  }};
};

}  // namespace norikv::test
