#include <optional>

#include "core/grpc_status.hpp"
#include "core/session.hpp"

// When the session sends requests for the client's own keys, and who gets their replies.
namespace norikv::core {

/// Returns whether there is more to do for `run`.
bool Session::run_own_requests(TimePoint now) {
  update_opening_wait(now);
  std::optional<TimePoint> wake;
  if (!closing_.has_ended_own_work) {
    if (const std::optional<LockStep> step = locks_.next_step(wake, now)) {
      execute(*step, now);
      return true;
    }
    while (const std::optional<MeasuredOffsets::Due> due = offsets_.take_due(wake, now))
      offsets_.on_sent(due->place, own_requests_.send(due->place.node, due->request, CallRecord::Own::offset, now),
                       now);
  }
  own_requests_.set_timer(wake);
  return false;
}

/// `op`: the operation that the request has stood in for, if any.
void Session::on_own_reply(Operation* op, const CallRecord& call, Reply& reply, TimePoint now) {
  if (call.own == CallRecord::Own::lock) return on_lock_reply(op, call, reply, now);
  const OwnAnswer answer = own_answer_of(call, reply);
  learn_from_abandoned_reply(call, reply, now);
  if (call.own == CallRecord::Own::offset) return offsets_.on_answer(reply.id, answer, now);
  if (reply.status == 0) topology_.shard_knowledge().on_served(call.node, call.key, call.started, now);
  locks_.on_opener_answer(call.node, call.key, call.cancelled ? std::nullopt : std::optional{answer.status});
}

void Session::on_lock_reply(Operation* op, const CallRecord& call, Reply& reply, TimePoint now) {
  using Status = OwnAnswer::Status;
  OwnAnswer answer = own_answer_of(call, reply);
  // A proxy sends a 4xx page for a key that it does not permit, but also while it has no route to the node. The missing
  // route is the likelier cause if the lock has been read before.
  const bool is_client_error = reply.http_status / 100 == 4 && reply.http_status != 429;
  if (answer.status == Status::unreached && is_client_error && locks_.was_never_read(call.node))
    answer.status = Status::rejected;
  // The refusal of an earlier token says nothing about the lock, and the waiting operations would carry the new one.
  const bool is_outdated =
      (answer.status == Status::rejected || answer.status == Status::denied) && tokens_.is_replaced(call.token);
  if (is_outdated) answer.status = Status::unsent;
  const std::optional<OpId> id = op != nullptr ? std::optional{op->id()} : std::nullopt;
  // While views arrive, a failure of the lock says nothing about the operation's own key.
  const bool is_silent = reply.status == grpc_status::deadline_exceeded;
  const bool is_unreachable =
      answer.status == Status::unreached && (is_silent || !shard_knowledge().has_view(call.node));
  const bool fails_operation = id && !call.cancelled && (is_unreachable || reply.sent == Sent::not_sent);
  // The proxy may refuse only these requests, whether the node is up or down. So they are a sign of neither.
  const bool may_be_refusal = is_outdated || answer.status == Status::rejected || answer.status == Status::denied ||
                              (answer.status == Status::unreached && call.method != wire::Method::get);
  if (may_be_refusal)
    calls_.on_dropped(call);
  else if (!fails_operation)
    learn_from_abandoned_reply(call, reply, now);
  if (locks_.awaits_answer(call.node, reply.id)) {
    const std::optional<LockStep> step = locks_.on_answer(call.node, answer, now);
    learn_from_lock(call.node, now);
    if (step) execute(*step, now);
  }
  op = id ? operations_.find(*id) : nullptr;
  if (op == nullptr) return;
  if (fails_operation) return handle_reply(*op, call, reply, now);
  continue_after_lock_read(*op, call, now);
}

/// Whether the client must still release the lock, or remove a key.
bool Session::has_own_work() const { return !closing_.has_ended_own_work && (locks_.is_busy() || offsets_.is_busy()); }

/// After the last operation of a close. The openings that are not awaited any more are cancelled, which lets the lock
/// go.
void Session::finish_own_work(TimePoint now) {
  // A write in flight, its read-back, the last write and its read-back, at a distance too.
  constexpr Duration longest_time = std::chrono::seconds{1};
  for (const CallId id : openings_.calls()) calls_.cancel(id);
  offsets_.stop();
  if (!has_own_work()) {
    closing_.has_ended_own_work = true;
    env_.timers.cancel(closing_.own_work_timer);
    own_requests_.stop();
    outages_.stop_reconnecting();
  } else if (!env_.timers.pending(closing_.own_work_timer)) {
    closing_.own_work_timer = env_.timers.schedule(now + longest_time, {TimerKind::own_work_end, 0});
  }
}

}  // namespace norikv::core
