#include <algorithm>
#include <utility>

#include "core/grpc_status.hpp"
#include "core/server_assumptions.hpp"
#include "core/session.hpp"

// What happens beside a request that is slow. A read is left running beside at most one further attempt, and the first
// answer counts. That attempt starts after `attempt_timeout`, or earlier if another node is more likely to answer.
namespace norikv::core {
namespace {

Verdict no_answer_in_time(const CallRecord& read) {
  Reply timeout;
  timeout.status = grpc_status::deadline_exceeded;
  timeout.message = "No answer in time";
  return classify(timeout, read.method, read.role);
}

}  // namespace

// --- a second request to another node, before `attempt_timeout` ---

void Session::schedule_second(Operation& op, TimePoint now) {
  env_.timers.cancel(op.timers.second);
  if (op.request().is_recheck()) return;  // a second request could come after its write's answer
  if (const std::optional<Duration> after = router_.second_request_after(op))
    op.timers.second = env_.timers.schedule(now + *after, {TimerKind::operation_second, std::to_underlying(op.id())});
}

/// A search tries the next node, a replica read another replica, and any other read the shard's new leader. A write is
/// never in flight twice: its request is cancelled, which leads to a retry.
void Session::send_second(Operation& op, TimePoint now) {
  postpone_deadline(op.request(), now);
  if (op.in_flight.has_late() && router_.hangs_at_old_leader(op)) drop_late_read(op, now);
  if (!op.in_flight.any() || op.in_flight.two() || op.request().is_out_of_time(now)) return;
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
    // Another key of the routed shard has found a new leader. If the shard count is wrong, this write may belong to
    // another shard and be at the right node, so it is not cancelled.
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

// --- a read that has passed `attempt_timeout` ---

/// Gives a read the rest of its operation's time, once. `on_slow_read` follows as an input of its own, because the
/// transport is asking from inside its timer.
bool Session::try_leave_running(CallId id, const Request& request, TimePoint now) {
  CallRecord& call = calls_.at(id);
  if (effect_of(call.method) != Effect::read || call.is_slow || call.opens) return false;
  if (std::min(call.latest, request.deadline) <= now) return false;
  call.is_slow = true;
  // The probe of a leader search has no deadline.
  call.deadline = call.latest == TimePoint::max() ? now + server::longest_opening : call.latest;
  env_.timers.schedule(now, {TimerKind::slow_read, std::to_underlying(id)});
  return true;
}

/// The node may be frozen, or the request lost, so the operation goes on as after a timeout.
void Session::on_slow_read(CallId id, TimePoint now) {
  const CallRecord* const found = calls_.find(id);
  if (found == nullptr || !found->operation) return;
  const CallRecord call = *found;
  Operation& op = operations_.at(*call.operation);
  if (op.in_flight.late() == id) return;
  // The reads in the queue of a busy node must not use up the retry budget for attempts that will not be sent.
  const bool is_queued = calls_.serves_slowly(call.node, now) && !call.opens && !op.route.searching();
  if (is_queued && !op.in_flight.two() && !allows_second_attempt(op, call.node, now))
    return await_slow_read(op, id, now);
  const Verdict timeout = no_answer_in_time(call);
  op.wait_for(Waits::answer);
  // Of two slow reads the older one stays, because a slow server answers it first.
  if (op.in_flight.has_late() && !router_.is_likelier_to_answer(call, calls_.at(op.in_flight.late()))) {
    op.in_flight.remove(id);
    on_failure(op, call, timeout, now);
    return calls_.abandon(id, std::nullopt);
  }
  drop_late_read(op, now);
  op.in_flight.make_late(id);
  op.has_recovered = false;
  const Decision decision = decide_retry(op, call, timeout, std::nullopt, now);
  op.set_reason(decision.reason);
  // A search for another leader would only add requests to the queue of a busy node.
  if (!calls_.serves_slowly(call.node, now))
    learn_from_failure(op, call, timeout, std::nullopt, decision.kind == Decision::Kind::finish, now);
  calls_.end_trial(id);
  apply_decision(op, call, decision, now);
}

/// A read-back is exempt from the limit, because without it the outcome of a write would be unknown.
bool Session::allows_second_attempt(const Operation& op, std::size_t node, TimePoint now) {
  return op.stage() == Stage::read_back ||
         calls_.second_attempts(node).has_token(env_.options.retry.attempt_timeout, now);
}

/// Applies the limit on second attempts to a request for this node, if the node has the operation's late read.
bool Session::try_postpone_second_attempt(Operation& op, std::size_t node, TimePoint now) {
  const CallId late = op.in_flight.late();
  if (!op.in_flight.has_late() || calls_.at(late).node != node) return false;
  if (allows_second_attempt(op, node, now)) {
    calls_.second_attempts(node).take();
    return false;
  }
  op.in_flight.await_late();
  await_slow_read(op, late, now);
  return true;
}

/// The operation waits for this read for another `attempt_timeout`, or until a token is given back.
void Session::await_slow_read(Operation& op, CallId id, TimePoint now) {
  op.wait_for(Waits::answer);
  calls_.second_attempts(calls_.at(id).node).add_waiter(id);
  env_.timers.cancel(op.timers.wake);
  op.timers.wake =
      env_.timers.schedule(now + env_.options.retry.attempt_timeout, {TimerKind::slow_read, std::to_underlying(id)});
  schedule_second(op, now);
}

/// The operation has an answer while its late read has none.
void Session::on_overtaken_read(Operation& op, const CallRecord& answered, TimePoint now) {
  const bool was_stuck = calls_.at(op.in_flight.late()).node == answered.node && op.stage() != Stage::read_back &&
                         now - answered.started < env_.options.retry.attempt_timeout;
  drop_late_read(op, now);
  if (!was_stuck) return;
  SecondAttempts& limit = calls_.second_attempts(answered.node);
  limit.give_back();
  while (const std::optional<CallId> read = limit.take_waiter()) {
    const std::optional<OpId> waiter = calls_.at(*read).operation;
    if (waiter && operations_.at(*waiter).in_flight.first() == *read)
      return env_.timers.bring_forward(operations_.at(*waiter).timers.wake, now);
  }
}

/// An operation that would end waits for its late read instead, unless a node's own answer is what ends it.
bool Session::try_await_late_read(Operation& op) {
  if (!op.in_flight.has_late() || op.retries.last_verdict().node_answered) return false;
  op.in_flight.await_late();
  op.wait_for(Waits::answer);
  return true;
}

void Session::drop_late_read(Operation& op, TimePoint now) {
  if (!op.in_flight.has_late()) return;
  const CallId id = op.in_flight.late();
  op.in_flight.remove(id);
  end_without_answer(op, calls_.at(id), no_answer_in_time(calls_.at(id)), now);
  calls_.abandon(id, std::nullopt);
}

/// If the node has answered the late read, the operation stops whatever it was doing instead, to handle that answer.
/// Any other reply changes nothing, because the operation has already gone on as after a failure.
bool Session::takes_late_reply(Operation& op, const CallRecord& call, const Reply& reply, TimePoint now) {
  if (reply.status != 0) {
    Verdict verdict = classify(reply, call.method, call.role);
    tokens_.redact(verdict.detail);
    if (!verdict.node_answered) {
      end_without_answer(op, call, verdict, now);
      return false;
    }
  }
  leave_all_queues(op);
  env_.timers.cancel(op.timers.wake);
  op.wait_for(Waits::answer);
  return true;
}

/// A read-back that has failed may mean a restarted or frozen server, so the write draws fewer conclusions from the
/// next one. It learns of the failure only here, because a read that is merely slow suggests neither.
void Session::end_without_answer(Operation& op, const CallRecord& call, const Verdict& verdict, TimePoint now) {
  end_attempt(op, call, verdict, now);
  if (op.writes()) static_cast<void>(op.write.on_failure(write_context(now), verdict, op.failures.count(), {}));
}

}  // namespace norikv::core
