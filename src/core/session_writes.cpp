#include <utility>
#include <variant>

#include "core/session.hpp"

// Queues writes in their lane, passes events to their `WriteFsm`, and executes the steps that it returns.
namespace norikv::core {
namespace {

/// The end of a write that has too little time left to be sent, whether it notices that in its lane or later. If it has
/// spent the time on a node that it could not reach, that explains more than the queue.
step::Fail too_late(const Operation& op) {
  const Verdict& last = op.retries.last_verdict();
  const bool is_unreached = op.failures.count() > 0 && !op.has_recovered && last.code == ErrorCode::unavailable;
  if (is_unreached && !op.request().can_restart) return {last};
  return op.write.failure_by_conflict().value_or(
      step::Fail{verdict_of(ErrorCode::overloaded), Ending::waited_too_long});
}

}  // namespace

// --- lanes ---

void Session::enter_lane(Operation& op, TimePoint now) {
  // While the shard count is unknown, the next view can divide a long lane into many short ones. A limit on its length
  // would refuse writes that are about to start.
  const auto limits = op.request().lane ? WritePipeline::Limits::waived : WritePipeline::Limits::apply;
  switch (writes_.enter(op.request().as_queued(), now, limits)) {
    case WritePipeline::Entry::started:
      return execute(op, op.write.start(write_context(now)), now);
    case WritePipeline::Entry::queued:
      return;
    case WritePipeline::Entry::full:
      op.request().ticket.refused = true;
      return fail(op, Ending::queue_full, verdict_of(ErrorCode::overloaded), now);
    case WritePipeline::Entry::misses_deadline:
      op.request().ticket.refused = true;
      return fail(op, Ending::would_time_out, verdict_of(ErrorCode::overloaded), now);
  }
}

void Session::start_writes(std::uint32_t lane, TimePoint now) {
  const WritePipeline::Dequeued dequeued = writes_.take_ready(lane, now);
  for (const OpId id : dequeued.started) {
    Operation& op = operations_.at(id);
    if (op.is_requeued)
      resume_requeued(op);
    else
      execute(op, op.write.start(write_context(now)), now);
  }
  for (const OpId id : dequeued.late) {
    Operation& op = operations_.at(id);
    execute(op, too_late(op), now);
  }
}

void Session::leave_place(const Place& place, bool outcome_unknown, TimePoint now) {
  if (outcome_unknown && !writes_.unlimited()) env_.counters.writes.lanes_settling.add();
  writes_.leave(place, outcome_unknown ? WritePipeline::Leave::settle : WritePipeline::Leave::at_once, now);
}

// --- events and steps ---

/// The part of `advance` for a write. True if its next request may be routed now; otherwise it waits, or has ended.
bool Session::prepare_write(Operation& op, WriteFsm::Waited waited, TimePoint now) {
  const WriteContext context = write_context(now);
  if (std::optional<WriteStep> instead = op.write.on_resumed(context)) {
    execute(op, std::move(*instead), now);
    return false;
  }
  if (op.stage_effect() != Effect::write) return true;
  if (op.is_requeued) {
    op.wait_for(Waits::lane);
    return false;
  }
  if (!may_send(op, now)) return true;  // `advance` lets it wait for a token, before it uses up a send interval
  if (op.write.is_too_late(context)) {
    execute(op, too_late(op), now);
    return false;
  }
  if (try_yield_interval(op, waited, now)) return false;
  const step::Send next = op.write.on_ready_to_send(context, waited);
  if (op.stage() != Stage::request) op.set_reason(AttemptReason::confirm);
  if (next.not_before) pause(op, *next.not_before, Waits::send_interval);
  return !next.not_before;
}

/// Lets an older write whose timer is overdue use the send interval before `op`. A slow loop reads replies before it
/// fires timers, so in each iteration a write that has just read its key would otherwise overtake the one that waits.
bool Session::try_yield_interval(Operation& op, WriteFsm::Waited waited, TimePoint now) {
  const std::optional<OpId> id = writes_.take_overdue(op.request().place().lane, now);
  Operation* const overdue = id && *id < op.id() ? operations_.find(*id) : nullptr;
  if (overdue == nullptr || overdue->waits() != Waits::send_interval) return false;
  // These writes would lose their position or their slot, or would have to read their key again.
  if (waited != WriteFsm::Waited::otherwise || op.request().only_client_checks()) return false;
  operations_.resume(*overdue);
  operations_.resume(op);
  return true;
}

/// The request of a stage has succeeded.
void Session::on_write_answer(Operation& op, const CallRecord& call, Success&& answer, TimePoint now) {
  const WriteContext context = write_context(now);
  if (op.stage() == Stage::request)
    return execute(op, op.write.on_answer(context, call, std::move(answer), streams_.stream_to(call.node)), now);
  // A second request for this read may be in flight or scheduled. Its reply must not reach the next stage.
  env_.timers.cancel(op.timers.wake);
  env_.timers.cancel(op.timers.second);
  abandon_calls(op, ErrorCode::cancelled, now);
  op.route.prefer(std::nullopt);
  confirmer_.on_read(call, now);
  auto& found = std::get<std::optional<Entry>>(answer);
  if (op.stage() == Stage::first_read) {
    end_rechecks(op, now);  // they belong to the previous try
    return execute(op, op.write.on_first_read(context, std::move(found)), now);
  }
  execute(op, op.write.on_read_back(context, call, found, streams_.stream_to(call.node)), now);
}

void Session::on_decided(Decide decided, Result<Change> change, std::string_view idempotency_key, TimePoint now) {
  Operation* const op = operations_.find(decided.operation);
  if (op == nullptr) return;
  if (change) {
    execute(*op, op->write.on_decided(std::move(decided), *change, idempotency_key), now);
  } else if (Error& wrong = change.error(); wrong.option.empty()) {
    fail(op->id(), wrong.code, wrong.message, now);
  } else {
    Error error =
        report_error(facts_of(*op, Ending::interrupted, verdict_of(wrong.code, wrong.message), Duration{0}, now));
    error.option = std::move(wrong.option);
    error.problem = std::move(wrong.problem);
    finish(op->id(), tl::make_unexpected(std::move(error)), now);
  }
  run(now);
}

void Session::execute(Operation& op, WriteStep&& next, TimePoint now) {
  // A write that ends at its first read sends no write request, but it shortens the queue of its lane just as much.
  const bool ends = std::holds_alternative<Success>(next) || std::holds_alternative<step::Fail>(next);
  if (ends && op.has_place() && op.stage() == Stage::first_read)
    writes_.measure_interval(op.request().place().lane, now);

  if (const auto* const to_send = std::get_if<step::Send>(&next)) {
    if (op.stage() == Stage::request) op.retries.forget_ambiguous();
    if (op.write.confirms()) op.set_reason(AttemptReason::confirm);
    if (!to_send->not_before) return operations_.resume(op);
    pause(op, *to_send->not_before, op.stage() == Stage::read_back ? Waits::pause : Waits::write_backoff);
  } else if (auto* const decide = std::get_if<Decide>(&next)) {
    op.wait_for(Waits::decision);
    env_.out.deliveries.emplace_back(std::move(*decide));
  } else if (auto* const success = std::get_if<Success>(&next)) {
    finish(op.id(), std::move(*success), now);
  } else {
    const auto& failure = std::get<step::Fail>(next);
    fail(op, failure.ending, failure.why, now);
  }
}

}  // namespace norikv::core
