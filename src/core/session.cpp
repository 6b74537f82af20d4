#include "core/session.hpp"

#include <algorithm>
#include <utility>

#include "core/grpc_status.hpp"
#include "core/server_assumptions.hpp"
#include "util/assert.hpp"
#include "util/prefetch.hpp"

// The life cycle of an operation, from top to bottom. The other files of `Session` have the details of each step.
namespace norikv::core {
namespace {

SlotQueue::Group slot_group_of(const Operation& op) {
  if (op.request().is_recheck()) return SlotQueue::Group::rechecks;
  const bool has_waited = op.request().is_bulk_write() || op.stage() == Stage::read_back;
  return has_waited ? SlotQueue::Group::writes_under_way : SlotQueue::Group::others;
}

WriteFsm::Waited reason_of_wait(const Operation& op, bool has_got_slot) {
  if (has_got_slot) return WriteFsm::Waited::for_slot;
  return op.waits() == Waits::send_interval ? WriteFsm::Waited::for_interval : WriteFsm::Waited::otherwise;
}

}  // namespace

// --- 1. enter, and wait for earlier writes ---

void Session::submit(Request&& request, Callback&& callback, TimePoint now) {
  const OpId id = request.id;
  locate(request, now);
  leader_table().locate_new(request);
  Operation& op = operations_.add(std::move(request), std::move(callback));
  observer_.on_start(op, now);
  if (closing_.begun && (op.request().is_new_work() || now >= closing_.grace_ends))
    return fail(id, ErrorCode::closed, "the client is closed; the operation ended", now);
  env_.counters.operations.submitted.add();
  if (op.request().deadline <= now) return fail(id, ErrorCode::deadline_exceeded, "out of time", now);
  if (try_fail_fast(op, now)) return run(now);
  set_deadline_timer(op);
  if (op.writes())
    enter_lane(op, now);
  else
    advance(op, now);
  run(now);
}

void Session::set_deadline_timer(Operation& op) {
  op.timers.deadline =
      env_.timers.schedule(op.request().deadline, {TimerKind::operation_deadline, static_cast<std::uint64_t>(op.id())});
}

/// Processes all work that an input has made ready, until none is left.
void Session::run(TimePoint now) {
  own_requests_.start_delayed_writes(now);
  follow_shard_count(now);
  for (;;) {
    if (const std::optional<ClusterChanges> changes = topology_.take_changes()) {
      on_cluster_change(*changes, now);
    } else if (streams_.has_due()) {
      open_stream(streams_.take_due(), now);
    } else if (const std::optional<std::uint32_t> lane = writes_.take_changed()) {
      start_writes(*lane, now);
    } else if (const std::optional<Calls::Grant> grant = calls_.next_grant(now)) {
      Operation& op = operations_.at(grant->operation);
      op.leave_slot_queue();
      advance(op, now, grant->node);
    } else if (const std::optional<std::uint32_t> shard = search_.take_changed()) {
      update_search(*shard, now);
    } else if (Operation* const op = operations_.next()) {
      advance(*op, now);
    } else if (const std::optional<OpId> admitted = openings_.take_admitted()) {
      resume_opening_waiter(*admitted);
    } else if (!run_own_requests(now) && !try_continue_close(now)) {
      break;
    }
  }
  if (operations_.size() == 0) confirmer_.stop_checking_loop();
  if (has_ended_operations()) finish_own_work(now);
  if (tokens_.enabled()) poll_token_cache(now);
  if (util::checks_assertions()) assert_progress(now);
}

// --- 2. find the node ---

/// Sends the operation's next request, or makes it wait for the first thing that is missing. `admitted_at`: the node
/// whose queue has just granted it a slot.
void Session::advance(Operation& op, TimePoint now, std::optional<std::size_t> admitted_at) {
  env_.timers.cancel(op.timers.wake);
  leave_slot_queue(op);  // it waits for one thing at a time
  postpone_deadline(op.request(), now);
  op.stopped_at_deadline = op.request().is_out_of_time(now);
  // The next event is a reply to one of its two requests, or its deadline timer.
  if (op.in_flight.two() || op.stopped_at_deadline) return;
  if (try_fail_fast(op, now) || try_await_connection(op)) return;
  if (op.writes() && !prepare_write(op, reason_of_wait(op, admitted_at.has_value()), now)) return;
  // Checked before routing, which marks the chosen node as tried.
  if (!may_send(op, now)) return await_token(op);
  const Router::Target target = router_.next_target(op, now, admitted_at);
  if (target.node) return send(op, *target.node, now, admitted_at);
  op.write.on_no_node();
  if (target.at) return pause(op, *target.at, Waits::pause);
  await_leader(op, now);
}

// --- 3. send ---

void Session::send(Operation& op, std::size_t node, TimePoint now, std::optional<std::size_t> admitted_at) {
  op.stopped_at_deadline = op.request().is_out_of_time(now);
  // The pending reply or the deadline timer continues the operation.
  if (router_.has_request_at(op, node) || op.stopped_at_deadline) return;
  if (op.request().is_recheck() && !operations_.at(op.request().rechecks).awaits_write())
    return fail(op.id(), ErrorCode::cancelled, "its write has been answered", now);
  if (!may_send(op, now)) return await_token(op);
  leave_slot_queue(op);  // it waits for one slot at a time
  if (const TimePoint earliest = op.route.not_before(node); now < earliest) return pause(op, earliest, Waits::pause);
  if (router_.must_wait(op, node, now)) return await_opening(op, node, now);
  const bool is_next = admitted_at == node || !calls_.has_queue(node);
  if (!is_next || !calls_.has_slot(node, now)) {
    op.wait_for_slot(node);
    return calls_.enqueue(node, op.id(), op.shard(), slot_group_of(op));
  }
  if (try_postpone_second_attempt(op, node, now)) return;
  if (op.stage_effect() == Effect::write) op.write.on_sent(write_context(now));
  launch(op, node, op.take_reason(), now);
  // Not for a write, which may go to a former leader on purpose: that node may know the idempotency key.
  if (op.stage_effect() == Effect::read)
    schedule_second(op, now);
  else
    schedule_rechecks(op, now);
}

void Session::launch(Operation& op, std::size_t node, AttemptReason reason, TimePoint now) {
  const Request& request = op.request();
  NORIKV_ASSERT(now < request.deadline && calls_.has_slot(node, now) && !router_.must_wait(op, node, now));
  // A write that is in flight twice, or without its place, could be applied after a later write of its key.
  NORIKV_ASSERT(op.stage_effect() == Effect::read || (op.has_place() && !op.in_flight.any()));
  const Dialect dialect = calls_.dialect(node);
  auto& call = std::get<Call>(env_.out.actions.emplace_back(std::in_place_type<Call>));
  call.address = topology_.cluster().address(node);
  call.method = op.method();
  call.payload = op.payload();
  call.decided = now;
  call.latest = request.clock_stopped ? request.deadline + server::longest_opening : request.deadline;
  call.deadline = op.attempt_deadline(env_.options.retry, now);
  call.suffix = op.suffix(dialect);
  if (request.trace) {
    call.metadata.emplace_back("traceparent", request.trace->traceparent);
    if (!request.trace->tracestate.empty()) call.metadata.emplace_back("tracestate", request.trace->tracestate);
  }
  router_.count_in_round(op, node, now);

  CallRecord record{request.id, node, request.shard, call.method, dialect, op.in_flight.total() + 1, now};
  // While the shard count is unknown, two keys that are routed to one shard may be in different shards of the server. A
  // node that has served one may be a follower for the other, and its refusal would be mistaken for a loss of
  // leadership. So it must also have led the request's lane. The only node of a cluster is exempt, because there
  // `role_of` can't recognise a deposed leader by the time of its refusal.
  const ClusterState& cluster = topology_.cluster();
  record.had_peers = cluster.node_count() > 1;
  const std::uint32_t lane = request.lane && record.had_peers ? *request.lane : request.shard;
  if (cluster.has_led(node, request.shard) && cluster.has_led(node, std::min(lane, request.shard)))
    record.role = Role::leader;
  record.key = request.key;
  record.has_level_text = static_cast<bool>(request.consistency_text);
  Openings::Shards closed;
  if (is_of_key(call.method)) closed = shard_knowledge().may_open(node, request.shard, request.key);
  const bool reads_lock = locks_.forbid(op, node, now);
  if (reads_lock) read_lock_instead(call, record);
  record.opens = !closed.empty() && !reads_lock;
  record.lacks_lock =
      record.opens && locks_.is_unavailable(node) && !shard_knowledge().finds_open(node, request.shard, request.key);
  if (record.runs_on()) call.deadline = call.latest = now + openings_.time_limit();
  if (tokens_.enabled()) {
    const TokenCache::Usable& token = *tokens_.use(now);  // not null: callers have checked `may_send`
    call.metadata.emplace_back(tokens_.metadata_key(), token.value);
    record.token = token.generation;
  }
  record.bytes = call.payload->size();
  record.deadline = call.deadline;
  record.latest = call.latest;
  record.clock_stopped = stalls_.stopped_for_link(node, now);
  stalls_.link(node).on_message();
  call.id = calls_.add(record, op.may_be_resent());
  if (record.opens) {
    openings_.set_shards(call.id, node, now, std::move(closed));
    openings_.set_timer(call.id, now);
  }
  op.in_flight.add(call.id);
  op.wait_for(Waits::answer);
  op.route.on_sent(node);
  if (!reads_lock) return observer_.on_attempt(op, record, reason);
  op.in_flight.discount();
  locks_.on_first_read(node, call.id, now);
  op.set_reason(reason);
}

// --- 4. judge the answer ---

/// `handle_reply` continues with step 5 after a failure, with step 2 for the next stage of a write, or with step 6.
void Session::on_reply(Reply&& reply, TimePoint now) {
  std::optional<CallRecord> call = calls_.take(reply.id);
  if (!call) return;
  call->arrived = reply.arrived;
  stalls_.link(call->node).on_reply(call->bytes + (reply.body ? reply.body->size() : 0), now - call->started);
  if (reply.status == 0 && call->own == CallRecord::Own::none) stalls_.on_answer(call->shard);
  Operation* op = call->operation ? operations_.find(*call->operation) : nullptr;
  if (op != nullptr) {
    util::prefetch(op, sizeof *op);  // with many operations in flight it has left the processor's cache
    const bool is_late = op->in_flight.late() == reply.id;
    op->in_flight.remove(reply.id);
    if (is_late && !takes_late_reply(*op, *call, reply, now)) op = nullptr;
  }
  // A snapshot can discard a write that has its index in the log, such as one of the lock. That lowers the offset.
  if (call->method == wire::Method::snapshot_shard) confirmer_.on_leader_change(call->shard);
  if (call->opens) end_opening(reply, *call, now);
  // A refused token does not make a node unready while its topology stream is connected. That stream has already been
  // accepted, so if no further request went to the node, `wait_ready` would time out even with a renewed token.
  // A proxy may refuse just the lock in this way, so only the user's own request shows whether the token is bad.
  const bool refuses_token = reply.status == grpc_status::unauthenticated && call->own != CallRecord::Own::lock;
  if (refuses_token && !streams_.is(call->node, ConnectionState::connected)) readiness_.on_refused(call->node);
  if (reply.status == 0 && readiness_.on_accepted(call->node)) update_readiness(now);
  if (reply.status == 0) tokens_.on_accepted(call->token, call->node);
  if (refuses_token) tokens_.on_refused(call->token, call->node, now, env_.random.unit());
  if (op != nullptr) postpone_deadline(op->request(), now);
  if (call->own != CallRecord::Own::none) {
    on_own_reply(op, *call, reply, now);
  } else if (op != nullptr) {
    handle_reply(*op, *call, reply, now);
  } else {
    handle_abandoned_reply(*call, reply, now);
  }
  // An operation whose request has failed must not wait for its retry.
  if (fail_fast_cutoff(now) && call->operation) {
    if (Operation* const pending = operations_.find(*call->operation)) try_fail_fast(*pending, now);
  }
  run(now);
}

// --- 5. retry, wait or give up ---

void Session::apply_decision(Operation& op, const CallRecord& call, const Decision& decision, TimePoint now) {
  // If another request is in flight, wait for its reply. Only a search, or a repeat with the other name of the
  // consistency level, continues in parallel.
  const bool in_parallel = op.route.searching() || decision.kind == Decision::Kind::repeat;
  if (op.in_flight.any() && (!in_parallel || decision.kind == Decision::Kind::finish)) return schedule_second(op, now);
  switch (decision.kind) {
    case Decision::Kind::reroute:
      if (decision.until > now) return pause(op, decision.until, Waits::pause);
      return operations_.resume(op);
    case Decision::Kind::repeat:
      // The node may have been removed while the request was in flight.
      return topology_.cluster().present(call.node) ? send(op, call.node, now) : operations_.resume(op);
    case Decision::Kind::wait:
      return retry_at(op, decision.until, now);
    case Decision::Kind::start_over:
      return execute(op, op.write.start(write_context(now)), now);
    case Decision::Kind::finish:
      if (try_await_late_read(op)) return;
      drop_late_read(op, now);  // a write can go on to its next stage
      if (op.writes()) return execute(op, op.write.on_no_retry(write_context(now), op.retries.last_verdict()), now);
      return fail(op, Ending::attempt_failed, op.retries.last_verdict(), now);
  }
}

void Session::pause(Operation& op, TimePoint until, Waits waits) {
  op.wait_for(waits);
  env_.timers.cancel(op.timers.wake);
  op.timers.wake = env_.timers.schedule(until, {TimerKind::operation_wake, static_cast<std::uint64_t>(op.id())});
}

// --- 6. finish ---

/// The only function that completes an operation of the session. `ClientCore::deliver` calls the user after the input
/// has returned.
void Session::finish(OpId id, Outcome&& outcome, TimePoint now) {
  const Operations::Taken taken = operations_.take(id);
  if (taken.empty()) return;
  Operation& op = taken.mapped();
  for (TimerId* const timer : {&op.timers.deadline, &op.timers.wake, &op.timers.second}) env_.timers.cancel(*timer);
  stop_waiting(op);
  const bool writing = op.in_flight.any() && op.stage_effect() == Effect::write;
  CallId last_write = op.corrected.empty() ? CallId{} : op.corrected.back();  // It takes over the operation's place.
  if (writing) last_write = op.in_flight.first();
  abandon_calls(op, outcome ? ErrorCode::cancelled : outcome.error().code, now);
  observer_.on_end(op, outcome, now);
  if (op.has_place() && last_write == CallId{})
    leave_place(op.request().place(), op.write.may_still_apply(now), now);
  else if (op.writes() && !op.has_place())
    writes_.abandon(op.request().place(), id, now);
  if (op.writes()) end_rechecks(op, now);
  if (last_write != CallId{}) abandon_correction(op, last_write, now);
  if (op.request().is_recheck()) on_recheck_end(op, outcome, now);
  if (op.is_probe()) return;

  const Request& request = op.request();
  const bool is_admitted = !request.is_group && !request.is_background();
  env_.out.deliveries.emplace_back(Completion{op.take_callback(), std::move(outcome),
                                              is_admitted ? std::optional{request.ticket} : std::nullopt,
                                              op.writes() ? std::optional{request.key} : std::nullopt});
  if (!request.is_background()) operations_.leave_generation(op);
}

}  // namespace norikv::core
