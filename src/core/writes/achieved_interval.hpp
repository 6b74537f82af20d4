#pragma once

#include <algorithm>
#include <chrono>

#include <norikv/types.hpp>

namespace norikv::core {

/// The mean time between two writes of a queue in which writes wait. On a slow loop it is longer than the server and
/// `WritePace` require. One mean serves all queues of a kind, because they share the loop.
///
/// The mean does not expire, or each burst after idle time would overload a slow loop again. A loop that has become
/// fast corrects it with its first few writes.
class AchievedInterval {
 public:
  /// The mean covers about so much time. A fixed number of samples would cover less than one iteration of the loop if
  /// there are many queues.
  static constexpr std::chrono::duration<double> period = std::chrono::milliseconds{500};
  /// A longer interval is probably an outage or a single pause, and must not outweigh the later ones.
  static constexpr Duration longest = std::chrono::seconds{1};

  /// A queue has needed `interval` for a write.
  void add(Duration interval, TimePoint now) {
    const double kept = period / (period + std::max(now - updated_, Duration{0}));
    weight_ = weight_ * kept + 1;
    mean_ += std::chrono::duration_cast<Duration>((std::min(interval, longest) - mean_) / weight_);
    updated_ = now;
  }
  /// The same if no write was waiting, so that the queue might have been faster. Without these samples, a long mean
  /// could keep the queues so short that no write waits, and would never be corrected.
  void add_upper_bound(Duration interval, TimePoint now) {
    if (interval < mean_) add(interval, now);
  }

  /// 0 before the first `add`.
  [[nodiscard]] Duration mean() const { return mean_; }

 private:
  Duration mean_{0};
  double weight_ = 0;  // the number of samples, in which older ones count less
  TimePoint updated_{};
};

}  // namespace norikv::core
