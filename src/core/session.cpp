#include "core/session.hpp"

#include <algorithm>
#include <chrono>
#include <utility>

#include "util/text.hpp"

// The life cycle of an operation: submit, advance, finish.
namespace norikv::core {
namespace {

// A timer that fires this late means that the application has blocked the loop.
constexpr Duration noticeable_delay = std::chrono::milliseconds{100};

std::uint64_t number(OpId id) { return static_cast<std::uint64_t>(id); }

}  // namespace

Session::Session(const ClientOptions& options, std::uint64_t seed)
    : env_(options, seed),
      tokens_(options.tokens),
      topology_(env_),
      streams_(env_),
      observer_(env_, topology_.cluster()),
      operations_(options.total_shards, env_.out, &env_.memory),
      calls_(env_, topology_.cluster().index_count()),
      router_(env_, topology_.cluster(), calls_),
      writes_(options.writes, env_.timers, &env_.memory),
      confirmer_(env_, topology_.cluster().index_count()),
      readiness_(env_),
      budget_(options.retry.budget) {
  const ClusterState& cluster = topology_.cluster();
  for (std::size_t node = 0; node < cluster.index_count(); ++node) streams_.add(node, cluster.address(node), {});
}

void Session::start(TimePoint now) {
  streams_.start(now);
  run(now);
}

void Session::submit(Request&& request, Callback&& callback, TimePoint now) {
  const OpId id = request.id;
  Operation& op = operations_.add(std::move(request), std::move(callback));
  observer_.on_start(op, now);
  if (closing_.begun) return fail(id, ErrorCode::closed, "the client is closed; the operation ended", now);
  env_.counters.operations.submitted.add();
  if (op.request().deadline <= now) return fail(id, ErrorCode::deadline_exceeded, "out of time", now);
  op.timers.deadline = env_.timers.schedule(op.request().deadline, {TimerKind::operation_deadline, number(id)});
  if (op.writes())
    await_turn(op, now);
  else
    advance(op, now);
  run(now);
}

/// Processes all work that an input has made ready, until none is left.
void Session::run(TimePoint now) {
  for (;;) {
    if (const std::optional<Topology::Changes> changes = topology_.take_changes()) {
      on_cluster_change(*changes, now);
    } else if (streams_.has_due()) {
      open_stream(streams_.take_due(), now);
    } else if (const std::optional<std::uint32_t> lane = writes_.take_changed()) {
      start_writes(*lane, now);
    } else if (const std::optional<Calls::Turn> turn = calls_.next_turn(now)) {
      Operation& op = *operations_.find(turn->operation);
      op.leave_queue();
      advance(op, now, turn->node);
    } else if (const std::optional<std::uint32_t> shard = search_.take_changed()) {
      update_search(*shard, now);
    } else if (Operation* const op = operations_.next()) {
      advance(*op, now);
    } else {
      break;
    }
  }
  if (operations_.size() == 0) confirmer_.stop_checking_loop();
  if (tokens_.enabled()) poll_token_cache(now);
}

/// Sends the operation's next request, or makes it wait for the first thing that is missing. `admitted_at`: the node
/// whose queue has just granted it a slot.
void Session::advance(Operation& op, TimePoint now, std::optional<std::size_t> admitted_at) {
  env_.timers.cancel(op.timers.wake);
  leave_queue(op);  // it waits for one thing at a time
  // The next event is a reply to one of its two requests, or its deadline timer.
  if (op.in_flight.two() || op.request().deadline <= now) return;
  // Checked before routing, which marks the chosen node as tried.
  if (!may_send(op, now)) return await_token(op);
  if (op.effect() == Effect::write && !keep_pace(op, now, admitted_at)) return;
  const Router::Target target = router_.next_target(op, now, admitted_at);
  if (target.node) return send(op, *target.node, now, admitted_at);
  op.write.release_interval();  // its first read may be stale after the wait
  if (target.at) return pause(op, *target.at, Waits::pause);
  await_leader(op, now);
}

void Session::pause(Operation& op, TimePoint until, Waits waits) {
  op.wait_for(waits);
  env_.timers.cancel(op.timers.wake);
  op.timers.wake = env_.timers.schedule(until, {TimerKind::operation_wake, number(op.id())});
}

// --- the end of an operation ---

/// The only function that completes an operation.
void Session::finish(OpId id, Outcome&& outcome, TimePoint now) {
  const Operations::Taken taken = operations_.take(id);
  if (taken.empty()) return;
  Operation& op = taken.mapped();
  for (TimerId* const timer : {&op.timers.deadline, &op.timers.wake, &op.timers.second}) env_.timers.cancel(*timer);
  stop_waiting(op);
  const bool writing = op.in_flight.any() && op.effect() == Effect::write;
  abandon_calls(op, outcome ? ErrorCode::cancelled : outcome.error().code, now);
  observer_.on_end(op, outcome, now);
  if (op.write.has_place() && !writing)
    leave_place(op.request().place(), op.write.may_still_apply(now), now);
  else if (op.writes() && !op.write.has_place())
    writes_.abandon(op.request().place(), id, now);
  if (op.is_probe()) return;

  env_.out.deliveries.emplace_back(Completion{op.take_callback(), std::move(outcome), op.request().ticket});
  operations_.leave_generation(op);
}

/// Removes the operation from the leader search, the token waiters and its node's queue.
void Session::stop_waiting(Operation& op) {
  const OpId id = op.id();
  if (op.route.searching()) stop_searching(op);
  if (op.waits() == Waits::leader) search_.leave(op.shard(), id);
  if (op.waits() == Waits::token) token_waiters_.operations.erase(id);
  leave_queue(op);
}

void Session::stop_searching(Operation& op) {
  op.route.stop_search();
  search_.stop(op.shard(), op.id(), op.route.rotation());
}

void Session::leave_queue(Operation& op) {
  if (const std::optional<std::size_t> node = op.leave_queue()) calls_.leave_queue(*node, op.id());
}

/// Cancels the operation's requests, which stay in `Calls` until they complete. A write keeps its place until then.
void Session::abandon_calls(Operation& op, ErrorCode why, TimePoint now) {
  while (op.in_flight.any()) {
    const CallId id = op.in_flight.first();
    const CallRecord& call = calls_.at(id);
    observer_.on_attempt_end(op, call, why, now);
    const bool holds_place = effect_of(call.method) == Effect::write && op.write.has_place();
    calls_.abandon(id, holds_place ? std::optional{op.request().place()} : std::nullopt);
    op.in_flight.remove(id);
  }
}

void Session::fail(const Operation& op, Error error, TimePoint now) {
  if (op.write.acknowledged()) error.message += "; the write was acknowledged, but could not be confirmed";
  finish(op.id(), tl::make_unexpected(std::move(error)), now);
}

/// Ends an operation for a reason other than a reply, wherever it waits.
void Session::fail(OpId id, ErrorCode code, std::string_view why, TimePoint now) {
  Operation* const op = operations_.find(id);
  if (op == nullptr) return;
  std::vector<CallRecord> unanswered;
  for (const CallId call : {op->in_flight.first(), op->in_flight.second()}) {
    if (call == CallId{}) continue;
    unanswered.push_back(calls_.at(call));
    record_attempt(*op, unanswered.back(), code, "no answer yet", now);
  }
  const bool out_of_time = code == ErrorCode::deadline_exceeded;
  // A searcher backs off until its deadline, because a view may still name the leader. Its last failure then explains
  // more than a timeout would.
  const bool tried_all = out_of_time && op->route.searching() && !op->in_flight.any() && op->failures.count() > 0 &&
                         env_.timers.pending(op->timers.wake);
  Error error = tried_all ? op->last_error() : op->error(code, why);
  if (op->waits() == Waits::leader) search_.explain(op->shard(), error);
  const bool answer_is_late = out_of_time && now - op->request().deadline < noticeable_delay;
  fail(*op, std::move(error), now);
  if (!answer_is_late) return;  // if the loop was blocked, the node may have answered in time
  for (const CallRecord& call : unanswered) {
    calls_.on_no_answer(call.node, now);
    on_request_timeout(call, now);
  }
}

void Session::on_deadline(OpId id, TimePoint now) {
  const Operation* const op = operations_.find(id);
  if (op == nullptr) return;
  std::string why = "out of time";
  if (op->waits() == Waits::token && !tokens_.failure().empty()) why += "; " + tokens_.failure();
  if (const Duration late = now - op->request().deadline; late >= noticeable_delay)
    why += "; the event loop was blocked: it noticed this " + util::to_text(late) + " late";
  fail(id, ErrorCode::deadline_exceeded, why, now);
}

// --- other inputs ---

void Session::cancel(OpId id, TimePoint now) {
  fail(id, ErrorCode::cancelled, "cancelled", now);
  run(now);
}

void Session::refuse(Callback callback, Error error, OperationKind kind, TimePoint now) {
  observer_.on_refusal(kind, error.code, now);
  env_.out.deliveries.emplace_back(
      Completion{std::move(callback), tl::make_unexpected(std::move(error)), std::nullopt});
}

std::uint64_t Session::wait_ready(Need need, TimePoint deadline, ReadyCallback callback) {
  const std::uint64_t id = readiness_.wait(need, deadline, std::move(callback));
  if (closing_.begun) readiness_.fail(id, ErrorCode::closed, "the client is closed");
  readiness_.on_nodes(topology_.cluster().nodes_up(), topology_.cluster().node_count());
  return id;
}

void Session::advance_to(TimePoint now) {
  while (const std::optional<TimerToken> token = env_.timers.take_due(now)) on_timer(*token, now);
  run(now);
}

void Session::on_timer(const TimerToken& token, TimePoint now) {
  switch (token.kind) {
    case TimerKind::operation_deadline:
      return on_deadline(OpId{token.subject}, now);
    case TimerKind::operation_wake:
      if (Operation* op = operations_.find(OpId{token.subject})) {
        if (op->waits() == Waits::pause) op->route.on_pause_end();
        operations_.resume(*op);
      }
      return;
    case TimerKind::operation_second:
      if (Operation* op = operations_.find(OpId{token.subject})) send_second(*op, now);
      return;
    case TimerKind::loop_check:
      return confirmer_.check_loop(now);
    case TimerKind::lane:
      return start_writes(static_cast<std::uint32_t>(token.subject), now);
    case TimerKind::node_slot:
      return calls_.mark_changed(token.subject);
    case TimerKind::view:
      topology_.on_view_timer(token.subject, now);
      return after_view(now);
    case TimerKind::watch:
      return on_stream_timer(token.subject, now);
    case TimerKind::ready_deadline:
      return readiness_.fail(token.subject, ErrorCode::deadline_exceeded, why_not_ready());
    case TimerKind::token:
      // Operations for which this token was refused will wait again.
      if (tokens_.use(now) != nullptr) resume_token_waiters(now);
      return;
    case TimerKind::close_grace:
      return fail_all(now);
  }
}

void Session::close(Duration grace, TimePoint now) {
  const TimePoint ends = now + grace;
  if (!std::exchange(closing_.begun, true)) {
    streams_.close();
    topology_.close();
    readiness_.fail_all(ErrorCode::closed, "the client was closed");
  } else if (ends >= closing_.grace_ends) {
    return;  // the earliest end applies
  }
  closing_.grace_ends = ends;
  env_.timers.cancel(closing_.timer);
  if (grace <= Duration{0})
    fail_all(now);
  else
    closing_.timer = env_.timers.schedule(ends, {TimerKind::close_grace, 0});
  run(now);
}

void Session::fail_all(TimePoint now) {
  for (const OpId id : operations_.ids()) fail(id, ErrorCode::closed, "the client was closed", now);
}

// --- outputs ---

Ticket* Session::undecided(OpId id) {
  Operation* const op = operations_.find(id);
  return op == nullptr ? nullptr : &op->ticket();
}

bool Session::busy() const {
  return operations_.size() > 0 || !readiness_.empty() || !env_.out.deliveries.empty() || operations_.draining();
}

Session::Held Session::held() const {
  return {operations_.size(), calls_.size(),   search_.size(), env_.timers.size(), confirmer_.remembered_writes(),
          calls_.queued(),    writes_.places()};
}

NodeCounterList Session::node_counters() const {
  NodeCounterList list;
  for (std::size_t node = 0; node < calls_.nodes(); ++node) {
    if (topology_.cluster().present(node)) list.push_back(calls_.counters(node));
  }
  return list;
}

}  // namespace norikv::core
