#include "core/session.hpp"

// Second requests, for a first one that is slow.
namespace norikv::core {

void Session::schedule_second(Operation& op, TimePoint now) {
  env_.timers.cancel(op.timers.second);
  if (const std::optional<Duration> after = router_.second_request_after(op))
    op.timers.second =
        env_.timers.schedule(now + *after, {TimerKind::operation_second, static_cast<std::uint64_t>(op.id())});
}

/// A search tries the next node, a replica read another replica, and any other read the shard's new leader. A write is
/// never in flight twice: its request is cancelled, which leads to a retry.
void Session::send_second(Operation& op, TimePoint now) {
  postpone_deadline(op.request(), now);
  if (!op.in_flight.any() || op.in_flight.two() || op.request().deadline <= now) return;
  if (!may_send(op, now)) return schedule_second(op, now);
  Counters& counters = env_.counters;
  if (op.route.searching()) {
    const std::size_t node = router_.next_in_round(op, now);
    if (!router_.can_send_to(op, node, now)) return;
    counters.requests.joined_probes.add();
    return launch(op, node, AttemptReason::joined, now);
  }
  if (op.route.wants_leader()) {
    if (!router_.hangs_at_old_leader(op)) return;
    const std::size_t leader = *topology_.cluster().known_leader(op.shard());
    // The leader that another key has found is no reason to cancel a write that may be in another shard.
    const bool must_wait =
        op.stage_effect() == Effect::write ? has_uncertain_shard(op) : !router_.can_send_to(op, leader, now);
    if (must_wait) return schedule_second(op, now);
    counters.requests.moved_attempts.add();
    if (op.stage_effect() == Effect::write) return calls_.cancel(op.in_flight.first());
    return launch(op, leader, AttemptReason::moved, now);
  }
  const std::optional<std::size_t> node = router_.rounds().other_replica(op.shard(), *op.route.last_node(), now);
  if (!node || !router_.can_send_to(op, *node, now) || !budget_.try_take(now)) return;
  counters.requests.hedges.add();
  launch(op, *node, AttemptReason::hedge, now);
}

}  // namespace norikv::core
