#include "transport/tcp/resets.hpp"

#include <utility>

namespace norikv::transport::tcp {

bool ResetSchedule::try_postpone(RequestId request, Urgency urgency, TimePoint now, std::uint64_t received) {
  observe(now, received);
  if (request <= accepted_ || is_overdue(urgency) || postponed_.size() == max_postponed) return false;
  if (urgency == Urgency::high && resets_in_silence_ < max_in_silence) {
    ++resets_in_silence_;
    return false;
  }
  if (postponed_.empty()) start_interval(now);
  postponed_.insert(request);
  if (urgency == Urgency::high) urgent_.insert(request);
  return true;
}

std::optional<TimePoint> ResetSchedule::next_deadline() const noexcept {
  if (postponed_.empty()) return std::nullopt;
  return first_due() ? observed_ : interval_ends_;
}

std::optional<ResetSchedule::RequestId> ResetSchedule::take_due(TimePoint now, std::uint64_t received) {
  observe(now, received);
  if (postponed_.empty()) return std::nullopt;
  if (now >= interval_ends_ && !first_due()) end_interval(now);
  const std::optional<RequestId> request = first_due();
  if (request) forget(*request);
  return request;
}

void ResetSchedule::observe(TimePoint now, std::uint64_t received) noexcept {
  observed_ = now;
  if (std::exchange(received_, received) == received) return;
  resets_in_silence_ = 0;
  if (!std::exchange(may_free_stream_, true)) interval_ends_ = std::max(interval_ends_, now + time_to_answer);
}

void ResetSchedule::start_interval(TimePoint now) noexcept {
  interval_ends_ = now + interval;
  interval_has_answer_ = false;
}

void ResetSchedule::end_interval(TimePoint now) noexcept {
  if (std::exchange(may_free_stream_, false)) {
    // The oldest is chosen, because a newer request may still wait inside gRPC, and have no stream to free.
    stream_to_free_ = *postponed_.begin();
    // If a stream counted just after an answer, a server that pauses at that moment could reach two.
    if (!interval_has_answer_) ++freed_streams_;
  }
  start_interval(now);
}

bool ResetSchedule::is_overdue(Urgency urgency) const noexcept {
  return freed_streams_ >= (urgency == Urgency::high ? urgent_overdue_at : all_overdue_at);
}

// Overdue resets go before the others, and newest first. Otherwise gRPC would give the freed streams to requests that
// were given up while they waited for one.
std::optional<ResetSchedule::RequestId> ResetSchedule::first_due() const noexcept {
  if (postponed_.empty()) return std::nullopt;
  if (is_overdue(Urgency::high) && !urgent_.empty()) return *urgent_.rbegin();
  if (is_overdue(Urgency::low)) return *postponed_.rbegin();
  if (*postponed_.begin() <= accepted_) return *postponed_.begin();
  if (postponed_.contains(stream_to_free_)) return stream_to_free_;
  return std::nullopt;
}

}  // namespace norikv::transport::tcp
