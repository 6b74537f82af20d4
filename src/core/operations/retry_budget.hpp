#pragma once

#include <algorithm>

#include <norikv/options.hpp>

namespace norikv::core {

/// The token bucket that all retries of a client share. It tells when a retry may go; it never refuses one.
///
/// Kept as the time at which the bucket is full again (the "generic cell rate algorithm" of ATM): each token taken
/// moves it on by one interval, so that a bucket in debt hands out times that lie one interval apart.
class RetryBudget {
 public:
  explicit RetryBudget(const norikv::RetryBudget& options)
      : interval_(options.per_second == 0 ? Duration{0} : Duration{std::chrono::seconds{1}} / options.per_second),
        depth_(interval_ * options.burst) {}

  /// The moment at which a retry may go that wants to go at `wanted`, not before `now`, and goes at `latest` in any
  /// case. It takes a token, unless there is none until then: what nobody waits for would be a debt that those who come
  /// later have to pay.
  TimePoint take(TimePoint wanted, TimePoint latest, TimePoint now) {
    if (interval_ == Duration{0}) return wanted;
    latest = std::max(wanted, latest);
    const TimePoint after = std::max(full_at_, now) + interval_;
    if (after - depth_ > latest) return latest;
    full_at_ = after;
    return std::max(wanted, after - depth_);
  }
  /// Takes a token only if there is one.
  [[nodiscard]] bool try_take(TimePoint now) {
    if (interval_ == Duration{0}) return true;
    const TimePoint after = std::max(full_at_, now) + interval_;
    if (after - depth_ > now) return false;
    full_at_ = after;
    return true;
  }
  /// Gives a token back: the cluster works.
  void on_success(TimePoint now) {
    if (full_at_ > now) full_at_ -= interval_;
  }

 private:
  Duration interval_;  // between tokens; 0 = unlimited
  Duration depth_;
  TimePoint full_at_{};
};

}  // namespace norikv::core
