#pragma once

#include <algorithm>

#include <norikv/options.hpp>

namespace norikv::core {

/// The token bucket that all retries of a client share, so that they do not flood a failing cluster. `take` delays a
/// retry, but never rejects one. `try_take` refuses requests that an operation can do without, such as a second attempt
/// beside a slow one.
///
/// Stored as the time at which the bucket is full again (the "generic cell rate algorithm" of ATM). Each token taken
/// advances that time by one interval, so an empty bucket spaces retries one interval apart.
class RetryBudget {
 public:
  explicit RetryBudget(const norikv::RetryBudget& options)
      : interval_(options.per_second == 0 ? Duration{0} : Duration{std::chrono::seconds{1}} / options.per_second),
        depth_(interval_ * options.burst) {}

  /// Takes a token and returns when the retry may be sent, at `wanted` or later. If no token is available by `latest`,
  /// the retry is sent then without one, so that it does not delay later retries.
  TimePoint take(TimePoint wanted, TimePoint latest, TimePoint now) {
    if (interval_ == Duration{0}) return wanted;
    latest = std::max(wanted, latest);
    const TimePoint after = std::max(full_at_, now) + interval_;
    if (after - depth_ > latest) return latest;
    full_at_ = after;
    return std::max(wanted, after - depth_);
  }
  /// As `take`, but a retry that is sent at `latest` counts too. Otherwise hundreds of searches that are all sent that
  /// way would leave the whole budget to others, and double the load.
  TimePoint take_or_borrow(TimePoint wanted, TimePoint latest, TimePoint now) {
    const TimePoint after = std::max(full_at_, now) + interval_;
    const TimePoint allowed = take(wanted, latest, now);
    if (after - depth_ <= now + longest_debt) full_at_ = after;
    return allowed;
  }
  /// Takes a token only if there is one.
  [[nodiscard]] bool try_take(TimePoint now) {
    if (interval_ == Duration{0}) return true;
    const TimePoint after = std::max(full_at_, now) + interval_;
    if (after - depth_ > now) return false;
    full_at_ = after;
    return true;
  }
  /// Refunds one token.
  void on_success(TimePoint now) {
    if (full_at_ > now) full_at_ -= interval_;
  }

 private:
  // An outage must not delay retries for long after it has ended.
  static constexpr Duration longest_debt = std::chrono::seconds{2};

  Duration interval_;  // between tokens; 0 = unlimited
  Duration depth_;
  TimePoint full_at_{};
};

}  // namespace norikv::core
