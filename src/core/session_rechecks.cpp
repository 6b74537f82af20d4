#include <utility>

#include "core/server_assumptions.hpp"
#include "core/session.hpp"

// NoriKV 0.1.0 can commit another client's write between the check of a condition and the conditional write, which then
// overwrites it. The read-back can't show that. So the key is read while the write waits for its own commit: these
// reads are its rechecks. The write does not wait for them, and if one finds another entry, it sends a `Correction`.
namespace norikv::core {

/// The write request has just been sent. A condition that the server does not check on arrival is rechecked at once,
/// because a slow loop or network would bring the later recheck after the write's own commit.
void Session::schedule_rechecks(Operation& write, TimePoint now) {
  if (!write.write.needs_recheck(write_context(now))) return;
  end_rechecks(write, now);
  if (const TimePoint at = now + server::correction_gap; write.write.may_repeat_correction(at))
    return set_recheck_timer(write, TimerKind::correction_copy, at);
  if (write.request().only_client_checks()) start_recheck(write, now);
  set_recheck_timer(write, TimerKind::recheck, now + server::recheck_delay);
}

void Session::set_recheck_timer(Operation& write, TimerKind kind, TimePoint at) {
  env_.timers.cancel(write.timers.recheck);
  write.timers.recheck = env_.timers.schedule(at, {kind, std::to_underlying(write.id())});
}

void Session::start_recheck(Operation& write, TimePoint now) {
  if (!write.awaits_write()) return;
  const Request& written = write.request();
  Request request;
  request.origin = Request::Origin::background;
  request.rechecks = write.id();
  request.key = written.key;
  request.shard = written.shard;
  request.payload = std::make_shared<const std::string>(wire::encode_get_of(*written.payload));
  request.deadline = written.deadline;
  request.trace = written.trace;
  Operation& read = add_own_read(std::move(request), now);
  read.set_reason(AttemptReason::confirm);
  write.rechecks.push_back(read.id());
  operations_.resume(read);
}

void Session::on_recheck_end(const Operation& read, const Outcome& outcome, TimePoint now) {
  if (!outcome) return;
  Operation& write = operations_.at(read.request().rechecks);
  const auto& found = std::get<std::optional<Entry>>(*outcome);
  const std::optional<TimePoint> at = write.write.on_recheck(write_context(now), found, read.request().submitted);
  if (at && write.awaits_write()) set_recheck_timer(write, TimerKind::correction, *at);
}

void Session::start_correction(Operation& write, TimePoint now) {
  if (!write.awaits_write() || calls_.at(write.in_flight.first()).cancelled) return;
  if (std::optional<WriteStep> next = write.write.try_correct(write_context(now)))
    go_on_beside_write(write, std::move(*next), now);
}

/// A copy that had to wait could come too late, and the operation would fail although its correction is on the way.
void Session::repeat_correction(Operation& write, TimePoint now) {
  if (!write.awaits_write()) return;
  const CallRecord& call = calls_.at(write.in_flight.first());
  const bool has_slot = calls_.has_slot(call.node, now) && !calls_.has_queue(call.node);
  if (!call.cancelled && has_slot && may_send(write, now) && write.write.may_repeat_correction(now))
    return go_on_beside_write(write, write.write.repeat_correction(), now);
  set_recheck_timer(write, TimerKind::recheck, call.started + server::recheck_delay);
}

/// The operation leaves its write request running, and goes on as if that had been refused.
void Session::go_on_beside_write(Operation& write, WriteStep next, TimePoint now) {
  end_rechecks(write, now);
  const CallId earlier = write.corrected.emplace_back(write.in_flight.first());
  write.in_flight.clear();
  CallRecord& first = calls_.at(earlier);
  first.corrected_by = write.id();
  report_failed_attempt(write, first, ErrorCode::precondition_failed, now);
  calls_.abandon(earlier, std::nullopt, write.request().deadline);
  write.set_reason(AttemptReason::retry);
  execute(write, std::move(next), now);
}

void Session::on_corrected_reply(const CallRecord& call, const Reply& reply, bool is_unknown, TimePoint now) {
  using Answer = Correction::Answer;
  Operation* const write = operations_.find(call.corrected_by);
  if (write == nullptr || std::erase(write->corrected, reply.id) == 0) return;
  const Answer answer = reply.status == 0 ? Answer::acknowledged : Answer::refused;
  if (write->write.on_earlier_answer(write_context(now), call, is_unknown ? Answer::unknown : answer) &&
      !write->in_flight.any())
    operations_.resume(*write);
}

/// The operation has ended. The key's next write must wait for both of its writes, of which only one can hold the
/// place.
void Session::abandon_correction(const Operation& write, CallId last_write, TimePoint now) {
  if (!write.write.may_earlier_write_apply(now)) return;
  for (const CallId earlier : write.corrected) calls_.cancel(earlier);
  CallRecord& last = calls_.at(last_write);
  last.place = write.request().place();
  last.settles = true;
}

void Session::end_rechecks(Operation& write, TimePoint now) {
  env_.timers.cancel(write.timers.recheck);
  for (const OpId read : std::exchange(write.rechecks, {}))
    fail(read, ErrorCode::cancelled, "its write has ended", now);
}

}  // namespace norikv::core
