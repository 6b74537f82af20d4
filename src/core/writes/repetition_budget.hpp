#pragma once

#include <algorithm>
#include <cstddef>
#include <cstdint>

#include <norikv/types.hpp>

#include "core/server_assumptions.hpp"

namespace norikv::core {

/// Decides whether there is time to send a replaced write once more. The write could succeed at once instead, so its
/// repetition must not endanger it or any write that waits behind it. The caller adds all of these writes.
///
/// The *delay* of a write is how long after the repetition it is expected to end, in durations of one write.
class RepetitionBudget {
 public:
  /// Measured with three programs on two keys: 1, 3 and 8 repetitions left 2, 1 and 0 of 12 anomalies.
  static constexpr std::uint32_t most_repetitions = 8;

  /// `sends`: when the repetition would be sent. `closes`: when the client ends all operations. `capacity`: how many
  /// operations the client accepts.
  RepetitionBudget(TimePoint sends, Duration one_write, TimePoint closes, std::size_t capacity)
      : sends_(sends), one_write_(one_write), closes_(closes), capacity_(capacity) {}

  /// The repeated write itself has delay 0.
  void add(TimePoint submitted, TimePoint deadline, double delay) {
    deadline = std::min(deadline, closes_);
    if (delay == 0) return require(sends_ + 2 * std::max(one_write_, server::slowest_prompt_answer) <= deadline);
    // A waiting write keeps half of its timeout for its own losses and conflicts.
    const TimePoint ends = sends_ + std::chrono::duration_cast<Duration>(one_write_ * (1 + delay));
    require(ends <= submitted + (deadline - submitted) / 2);
    add_queue(++waiting_, capacity_);
  }
  /// Half of each queue stays free for the writes that arrive during the repetition.
  void add_queue(std::size_t length, std::size_t limit) { require(2 * length <= limit); }

  [[nodiscard]] bool suffices() const { return suffices_; }
  [[nodiscard]] Duration one_write() const { return one_write_; }

 private:
  void require(bool condition) { suffices_ = suffices_ && condition; }

  TimePoint sends_;
  Duration one_write_;
  TimePoint closes_;
  std::size_t capacity_;
  std::size_t waiting_ = 0;
  bool suffices_ = true;
};

/// The writes of a key that wait outside the session, which sees only one request for all of them.
class CombinedWrites {
 public:
  /// Adds those that the request stands for with `delay`, and those behind them from `next_delay` on.
  virtual void add_to(RepetitionBudget& budget, double delay, double next_delay) const = 0;

 protected:
  ~CombinedWrites() = default;
};

}  // namespace norikv::core
