#include "transport/tcp/resets.hpp"

#include <utility>

namespace norikv::transport::tcp {

bool ResetSchedule::try_postpone(RequestId request, Urgency urgency, TimePoint now, std::uint64_t received) {
  observe(now, received);
  if (request <= accepted_ || try_count_unaccepted(request, urgency)) return false;
  if (postponed_.size() == max_postponed) return false;
  if (postponed_.empty()) interval_ends_ = now + interval;
  postponed_.insert(request);
  return true;
}

std::optional<TimePoint> ResetSchedule::next_deadline() const noexcept {
  if (postponed_.empty()) return std::nullopt;
  return has_accepted_postponed() ? observed_ : interval_ends_;
}

std::optional<ResetSchedule::RequestId> ResetSchedule::take_due(TimePoint now, std::uint64_t received) {
  observe(now, received);
  if (postponed_.empty()) return std::nullopt;
  if (!has_accepted_postponed()) {
    if (now < interval_ends_) return std::nullopt;
    interval_ends_ = now + interval;
    if (!std::exchange(may_free_stream_, false)) return std::nullopt;
  }
  // The oldest goes first, because a newer request may still wait inside gRPC, and have no stream to free.
  return postponed_.extract(postponed_.begin()).value();
}

void ResetSchedule::observe(TimePoint now, std::uint64_t received) noexcept {
  observed_ = now;
  if (std::exchange(received_, received) == received) return;
  resets_in_silence_ = 0;
  may_free_stream_ = true;
}

bool ResetSchedule::try_count_unaccepted(RequestId request, Urgency urgency) {
  if (resets_in_silence_ == max_in_silence) return false;
  if (urgency == Urgency::low) {
    std::erase_if(unaccepted_, [this](RequestId each) { return each <= accepted_; });
    if (unaccepted_.size() == max_unaccepted) return false;
    unaccepted_.push_back(request);
  }
  ++resets_in_silence_;
  return true;
}

bool ResetSchedule::has_accepted_postponed() const noexcept {
  return !postponed_.empty() && *postponed_.begin() <= accepted_;
}

}  // namespace norikv::transport::tcp
