#include "core/cluster/readiness.hpp"

#include <algorithm>
#include <utility>

#include "util/make_error.hpp"

namespace norikv::core {

std::uint64_t Readiness::wait(Need need, TimePoint deadline, ReadyCallback callback) {
  const std::uint64_t id = next_++;
  const TimerId timer = env_.timers.schedule(deadline, {TimerKind::ready_deadline, id});
  waiters_.emplace(id, Waiter{need, std::move(callback), timer});
  return id;
}

void Readiness::end(std::uint64_t id, Result<void> result) {
  const auto found = waiters_.find(id);
  if (found == waiters_.end()) return;
  env_.timers.cancel(found->second.timer);
  env_.out.deliveries.emplace_back(ReadyResult{std::move(found->second.callback), std::move(result)});
  waiters_.erase(found);
}

void Readiness::cancel(std::uint64_t id) {
  end(id, tl::make_unexpected(util::make_error(ErrorCode::cancelled, "cancelled")));
}

void Readiness::fail(std::uint64_t id, ErrorCode code, std::string_view why, ErrorCause cause) {
  if (waiters_.at(id).has_enough_nodes) return end(id, {});
  Error error = util::make_error(code, why);
  error.cause = cause;
  end(id, tl::make_unexpected(std::move(error)));
}

void Readiness::fail_all(ErrorCode code, std::string_view why) {
  while (!waiters_.empty()) fail(waiters_.begin()->first, code, why);
}

void Readiness::on_nodes(const std::vector<TimePoint>& ready_at, std::size_t all, TimePoint now) {
  const TimePoint first = ready_at.empty() ? now : std::ranges::min(ready_at);
  const TimePoint last = ready_at.empty() ? now : std::ranges::max(ready_at);
  for (auto waiter = waiters_.begin(); waiter != waiters_.end();) {
    auto& [id, each] = *waiter++;  // `end` erases it
    if (ready_at.size() >= (each.need == Need::any_node ? 1 : all)) each.has_enough_nodes = true;
    if (!each.has_enough_nodes) continue;
    const TimePoint due = each.need == Need::any_node ? first : last;
    if (due <= now)
      end(id, {});
    else
      env_.timers.bring_forward(each.timer, due);
  }
}

}  // namespace norikv::core
