#include "core/cluster/lockouts.hpp"

#include <chrono>
#include <utility>

namespace norikv::core {
namespace {

// Five seconds are far more than the renewal of a token or the reload of a proxy takes. They are counted in steps, so
// that a pause of the loop counts as one second at most.
constexpr Duration lockout_check_interval = std::chrono::seconds{1};
constexpr int checks_before_warning = 5;

}  // namespace

void Lockouts::on_refusal(std::size_t node, std::string cause, TimePoint now) {
  start(node, now).refusal = std::move(cause);
}

void Lockouts::on_token_wait(std::size_t node, TimePoint now) { start(node, now); }

/// Returns the node's lockout, which goes on if there is one already.
Lockouts::Lockout& Lockouts::start(std::size_t node, TimePoint now) {
  const auto [entry, is_new] = lockouts_.try_emplace(node);
  if (is_new) entry->second.timer = env_.timers.schedule(now + lockout_check_interval, {TimerKind::lockout, node});
  return entry->second;
}

void Lockouts::on_stream_opened(std::size_t node) {
  const auto found = lockouts_.find(node);
  if (found != lockouts_.end() && found->second.refusal.empty() && !found->second.is_reported) forget(node);
}

void Lockouts::on_other_failure(std::size_t node) {
  const auto found = lockouts_.find(node);
  if (found != lockouts_.end() && !found->second.is_reported) forget(node);
}

void Lockouts::forget(std::size_t node) {
  const auto found = lockouts_.find(node);
  if (found == lockouts_.end()) return;
  env_.timers.cancel(found->second.timer);
  lockouts_.erase(found);
}

void Lockouts::on_timer(std::size_t node, TimePoint now) {
  Lockout& lockout = lockouts_.at(node);
  lockout.checks = cluster_.health(node) == NodeHealth::down ? 0 : lockout.checks + 1;
  if (lockout.checks < checks_before_warning) {
    lockout.timer = env_.timers.schedule(now + lockout_check_interval, {TimerKind::lockout, node});
    return;
  }
  lockout.is_reported = true;
  const std::string& address = cluster_.address(node);
  const std::string cause = lockout.refusal.empty() ? "the token source has not answered" : lockout.refusal;
  env_.out.deliveries.emplace_back(
      warning(WarningKind::no_topology_stream, 0, address,
              "no topology stream from " + address + ", so members and health are not being updated: " + cause));
}

void Lockouts::close() {
  while (!lockouts_.empty()) forget(lockouts_.begin()->first);
}

}  // namespace norikv::core
