#include "core/cluster/readiness.hpp"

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

void Readiness::fail(std::uint64_t id, ErrorCode code, std::string_view why, ErrorCause cause) {
  Error error = util::make_error(code, why);
  error.cause = cause;
  end(id, tl::make_unexpected(std::move(error)));
}

void Readiness::fail_all(ErrorCode code, std::string_view why) {
  while (!waiters_.empty()) fail(waiters_.begin()->first, code, why);
}

void Readiness::on_nodes(std::size_t up, std::size_t all) {
  for (auto waiter = waiters_.begin(); waiter != waiters_.end();) {
    const auto& [id, each] = *waiter++;  // `end` erases it
    if (up >= (each.need == Need::any_node ? 1 : all)) end(id, {});
  }
}

}  // namespace norikv::core
