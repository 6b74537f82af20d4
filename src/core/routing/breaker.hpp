#pragma once

#include <algorithm>
#include <cstdint>

#include <norikv/options.hpp>
#include <norikv/stats.hpp>

#include "core/operations/backoff.hpp"

namespace norikv::core {

/// One node's circuit breaker: failures in a row open it, after a pause one request tries the node, and its answer
/// closes it again. Owned by `Calls`. (M. Nygard, "Release It!": closed, open, half open.)
class Breaker {
 public:
  using State = BreakerState;

  explicit Breaker(const BreakerOptions& options) : options_(options) {}

  [[nodiscard]] State state() const { return state_; }
  /// Whether a request that has a choice may go to the node now.
  [[nodiscard]] bool allows(TimePoint now) const {
    return state_ == State::closed || (state_ == State::open && now >= retry_at_);
  }

  void on_sent(TimePoint now) {
    if (state_ == State::open && now >= retry_at_) state_ = State::half_open;
  }
  /// The node itself has answered, with any status.
  void on_answer() {
    state_ = State::closed;
    failures_ = 0;
    openings_ = 0;
  }
  /// The node could not be reached, or did not answer. True if that opened the breaker. `fraction` is a random number
  /// in (0, 1], for the jitter.
  bool on_failure(TimePoint now, double fraction) {
    // While open, failures come from earlier requests and are ignored.
    if (options_.failures == 0 || state_ == State::open) return false;
    if (state_ == State::closed && ++failures_ < options_.failures) return false;
    state_ = State::open;
    retry_at_ = now + backoff_delay(options_.open, openings_++, fraction);
    return true;
  }
  /// Allows a trial request at once, and resets the backoff.
  void allow_trial(TimePoint now) {
    retry_at_ = std::min(retry_at_, now);
    openings_ = 0;
  }
  /// The trial request was cancelled without an answer, so another one is allowed.
  void on_abandoned() {
    if (state_ == State::half_open) state_ = State::open;
  }

 private:
  BreakerOptions options_;
  State state_ = State::closed;
  std::uint32_t failures_ = 0;  // in a row, while it is closed
  std::uint32_t openings_ = 0;  // in a row
  TimePoint retry_at_{};
};

}  // namespace norikv::core
