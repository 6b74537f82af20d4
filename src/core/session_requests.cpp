#include <algorithm>
#include <utility>

#include "core/server_assumptions.hpp"
#include "core/session.hpp"

// Sending the requests of an operation.
namespace norikv::core {

void Session::launch(Operation& op, std::size_t node, AttemptReason reason, TimePoint now) {
  const Request& request = op.request();
  const Dialect dialect = calls_.dialect(node);
  auto& call = std::get<Call>(env_.out.actions.emplace_back(std::in_place_type<Call>));
  call.address = topology_.cluster().address(node);
  call.method = op.method();
  call.payload = op.payload();
  call.decided = now;
  call.deadline = call.latest = request.deadline;
  if (op.repeatable()) call.deadline = std::min(call.deadline, now + env_.options.retry.attempt_timeout);
  call.suffix = op.suffix(dialect);
  if (request.trace) {
    call.metadata.emplace_back("traceparent", request.trace->traceparent);
    if (!request.trace->tracestate.empty()) call.metadata.emplace_back("tracestate", request.trace->tracestate);
  }
  router_.count_in_round(op, node, now);

  CallRecord record{request.id, node, request.shard, call.method, dialect, op.in_flight.total() + 1, now};
  if (topology_.cluster().has_led(node, request.shard)) record.role = Role::leader;
  record.opens = is_of_key(call.method) && !topology_.cluster().has_opened(node, request.shard);
  if (record.runs_on())
    call.deadline = call.latest = now + std::max(server::longest_opening, env_.options.retry.attempt_timeout);
  if (tokens_.enabled()) {
    const TokenCache::Usable& token = *tokens_.use(now);  // not null: callers have checked `may_send`
    call.metadata.emplace_back(tokens_.metadata_key(), token.value);
    record.token = token.generation;
  }
  call.id = calls_.add(record, op.repeatable());
  if (record.opens) openings_.watch(node, request.shard, call.id, now);
  op.in_flight.add(call.id);
  op.wait_for(Waits::answer);
  op.route.on_sent(node);
  observer_.on_attempt(op, record, reason);
}

// --- second requests, for a first one that is slow ---

void Session::schedule_second(Operation& op, TimePoint now) {
  env_.timers.cancel(op.timers.second);
  if (const std::optional<Duration> after = router_.second_request_after(op))
    op.timers.second =
        env_.timers.schedule(now + *after, {TimerKind::operation_second, static_cast<std::uint64_t>(op.id())});
}

/// A search tries the next node, a replica read another replica, and any other read the shard's new leader. A write is
/// never in flight twice: its request is cancelled, which leads to a retry.
void Session::send_second(Operation& op, TimePoint now) {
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
    if (op.stage_effect() == Effect::read && !router_.can_send_to(op, leader, now)) return schedule_second(op, now);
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
