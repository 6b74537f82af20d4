#include "transport/tcp/silence.hpp"

#include <algorithm>
#include <utility>

namespace norikv::transport::tcp {

void SilenceDetector::on_request(TimePoint now) noexcept {
  requested_ = true;
  if (!since_) since_ = now;
}

void SilenceDetector::on_answer(std::size_t waiting) noexcept {
  limit_ = shortest_limit;
  // While requests are pending, `advance_to` gets the time of the last data from `traffic`, when the limit expires.
  if (stage_ == Stage::listening && waiting == 0) since_.reset();
}

void SilenceDetector::on_replacement_ready(TimePoint now) noexcept {
  if (stage_ != Stage::dialling) return;
  stage_ = Stage::comparing;
  due_ = now + (before_.estimated ? estimated_grace : grace);
}

void SilenceDetector::on_replacement_failed(TimePoint now, std::size_t waiting) noexcept {
  if (stage_ != Stage::dialling && stage_ != Stage::comparing) return;
  stage_ = Stage::paused;
  is_unresponsive_ = true;
  if (waiting > 0) requested_ = true;
  due_ = dialled_ + pause;
  replacement_was_silent_ = now >= due_;
}

void SilenceDetector::end_backoff(TimePoint now) noexcept {
  if (stage_ != Stage::paused) return;
  due_ = now;
  replacement_was_silent_ = false;
}

std::optional<TimePoint> SilenceDetector::next_deadline() const noexcept {
  if (!since_ || stage_ == Stage::dialling) return std::nullopt;
  if (stage_ == Stage::listening) return *since_ + limit_;
  if (stage_ == Stage::paused && !requested_) return std::nullopt;  // no request needs the connection
  return due_;
}

SilenceDetector::Step SilenceDetector::advance_to(TimePoint now, const std::optional<Traffic>& traffic,
                                                  std::size_t waiting) noexcept {
  if (!since_) return Step::none;
  if (!traffic) {
    listen(std::nullopt);
    return Step::none;
  }
  if (suspects() && shows_activity(*traffic)) {
    const bool has_replacement = stage_ == Stage::dialling || stage_ == Stage::comparing;
    listen(waiting > 0 ? std::optional{now} : std::nullopt);
    return has_replacement ? Step::keep : Step::none;
  }
  const std::optional<TimePoint> due = next_deadline();
  if (!due || now < *due) return Step::none;
  switch (stage_) {
    case Stage::listening:
      // The kernel's time is in milliseconds and imprecise, hence the tolerance.
      if (!traffic->unreachable && traffic->quiet_for < limit_ - limit_ / 16) {
        // This also holds if nobody waits any more, because requests that were given up are still unanswered.
        listen(now - traffic->quiet_for);
        return Step::none;
      }
      stage_ = Stage::asked;
      due_ = now + time_to_answer;
      before_ = *traffic;
      limit_ = std::min(limit_ * limit_growth, longest_limit);
      return Step::ask;
    case Stage::paused:
      // Backs off for a frozen peer, where new connections pile up, but not for an unreachable one.
      if (std::exchange(replacement_was_silent_, false) && !traffic->unreachable) {
        due_ = dialled_ + interval_;
        interval_ = std::min(interval_ * interval_growth, longest_interval);
        if (now < due_) return Step::none;
      }
      [[fallthrough]];
    case Stage::asked:
      stage_ = Stage::dialling;
      dialled_ = now;
      requested_ = false;
      return Step::dial;
    case Stage::comparing:
      listen(std::nullopt);
      return Step::replace;
    case Stage::dialling:
      break;
  }
  return Step::none;
}

// Progress in sending a large request on a slow network counts as activity. After an outage, data from the peer can
// arrive long before the kernel retransmits our requests; until then the connection is unusable.
bool SilenceDetector::shows_activity(const Traffic& traffic) const noexcept {
  if (traffic.unreachable) return false;
  return traffic.received != before_.received || (traffic.sending && traffic.acknowledged != before_.acknowledged);
}

void SilenceDetector::listen(std::optional<TimePoint> since) noexcept {
  stage_ = Stage::listening;
  is_unresponsive_ = false;
  since_ = since;
  interval_ = shortest_interval;
}

}  // namespace norikv::transport::tcp
