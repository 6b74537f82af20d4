#include <algorithm>
#include <ranges>
#include <utility>

#include "core/session.hpp"

// The session as a whole: start, timers, close, and queries.
namespace norikv::core {

Session::Session(const ClientOptions& options, std::uint64_t seed, LoopFacts loop)
    : env_(options, seed),
      has_own_thread_(loop.has_own_thread),
      tokens_(options.tokens),
      topology_(env_),
      streams_(env_),
      observer_(env_, topology_.cluster()),
      operations_(shard_knowledge().total(), env_.out, &env_.memory),
      calls_(env_, topology_.cluster().index_count()),
      openings_(env_, shard_knowledge()),
      locks_(env_, topology_.cluster(), operations_, openings_),
      router_(env_, topology_.cluster(), calls_, openings_, locks_),
      capacity_(options.limits),
      writes_(options.writes, env_.timers, capacity_, &env_.memory),
      offsets_(shard_knowledge(), env_.random),
      confirmer_(env_, shard_knowledge(), offsets_, topology_.cluster().index_count()),
      readiness_(env_),
      budget_(options.retry.budget) {
  writes_.exclude_from_intervals(std::move(loop.time_in_repeated_turns));
  for (std::size_t node = 0; node < cluster_state().index_count(); ++node) add_stream(node, {});
  topology_.publish_queueing_range();
  move_operations({});
}

void Session::start(TimePoint now) {
  streams_.start(now);
  locks_.start(now);
  run(now);
}

void Session::cancel(OpId id, TimePoint now) {
  sleeps_.fail(id, ErrorCode::cancelled, "cancelled");
  fail(id, ErrorCode::cancelled, "cancelled", now);
  run(now);
}

void Session::end_at_outage(OpId id) {
  if (Operation* const op = operations_.find(id)) op->retries.end_at_outage();
}

void Session::refuse(Callback callback, Error error, OperationKind kind, TimePoint now) {
  observer_.on_refusal(kind, error.code, now);
  deliver(Completion{std::move(callback), tl::make_unexpected(std::move(error)), std::nullopt});
}

std::uint64_t Session::wait_ready(Need need, TimePoint deadline, ReadyCallback callback, TimePoint now) {
  const std::uint64_t id = readiness_.wait(need, deadline, std::move(callback));
  if (closing_.begun) readiness_.fail(id, ErrorCode::closed, "the client is closed");
  update_readiness(now);
  return id;
}

void Session::sleep(OpId id, TimePoint until, ReadyCallback callback) {
  sleeps_.start(id, until, std::move(callback));
  if (closing_.begun) sleeps_.fail(id, ErrorCode::closed, "the client is closed");
}

void Session::advance_to(TimePoint now) {
  outages_.on_turn(now);
  outages_.on_caught_up();
  while (const std::optional<TimerToken> token = env_.timers.take_due(now)) on_timer(*token, now);
  run(now);
}

void Session::on_timer(const TimerToken& token, TimePoint now) {
  switch (token.kind) {
    case TimerKind::operation_deadline:
      return on_deadline(OpId{token.subject}, now);
    case TimerKind::operation_wake:
      if (Operation* op = operations_.find(OpId{token.subject})) {
        if (op->waits() == Waits::pause || op->waits() == Waits::opening) op->route.on_pause_end();
        operations_.resume(*op);
      }
      return;
    case TimerKind::operation_second:
      if (Operation* op = operations_.find(OpId{token.subject})) send_second(*op, now);
      return;
    case TimerKind::recheck:
      return start_recheck(operations_.at(OpId{token.subject}), now);
    case TimerKind::correction:
      return start_correction(operations_.at(OpId{token.subject}), now);
    case TimerKind::correction_copy:
      return repeat_correction(operations_.at(OpId{token.subject}), now);
    case TimerKind::slow_read:
      return on_slow_read(CallId{token.subject}, now);
    case TimerKind::cancel_call:
      return calls_.cancel(CallId{token.subject});
    case TimerKind::loop_check:
      return confirmer_.on_loop_check(now);
    case TimerKind::lane:
      return start_writes(static_cast<std::uint32_t>(token.subject), now);
    case TimerKind::node_slot:
      return calls_.mark_changed(token.subject);
    case TimerKind::opening:
      return on_opening_timer(CallId{token.subject}, now);
    case TimerKind::opening_wait:
      return opening_wait_.on_timer(now);
    case TimerKind::own_requests:
      return;  // `run` follows
    case TimerKind::own_work_end:
      closing_.has_ended_own_work = true;
      return;
    case TimerKind::view:
      topology_.on_view_timer(token.subject, now);
      return after_view(now);
    case TimerKind::watch:
      return on_stream_timer(token.subject, now);
    case TimerKind::silence:
      return on_silence_timer(token.subject, now);
    case TimerKind::lockout:
      return lockouts_.on_timer(token.subject, now);
    case TimerKind::reconnect:
      return outages_.on_timer(token.subject, now);
    case TimerKind::doubt:
      outages_.on_doubt_timer(now);
      return fail_unsent_operations(now);
    case TimerKind::sleep:
      return sleeps_.succeed(OpId{token.subject});
    case TimerKind::ready_deadline:
      return on_ready_deadline(token.subject);
    case TimerKind::token:
      // Operations for which this token was refused will wait again.
      if (tokens_.use(now) != nullptr) resume_token_waiters(now);
      return;
    case TimerKind::close_grace:
      return end_grace(now);
  }
}

void Session::close(Duration grace, TimePoint now) {
  const TimePoint ends = now + grace;
  if (!std::exchange(closing_.begun, true)) readiness_.fail_all(ErrorCode::closed, "the client was closed");
  sleeps_.fail_all(ErrorCode::closed, "the client was closed");
  if (ends < closing_.grace_ends) {
    closing_.grace_ends = ends;
    if (grace <= Duration{0})
      end_grace(now);
    else
      schedule_end_of_grace(ends);
  }
  run(now);
}

void Session::release(Operations::Hold hold) {
  operations_.release(hold);
  if (is_grace_needless()) schedule_end_of_grace({});  // at once, since no further input may come
}

void Session::schedule_end_of_grace(TimePoint at) {
  env_.timers.cancel(closing_.timer);
  if (!closing_.has_grace_ended) closing_.timer = env_.timers.schedule(at, {TimerKind::close_grace, 0});
}

void Session::end_grace(TimePoint now) {
  env_.timers.cancel(closing_.timer);
  closing_.has_grace_ended = true;
  locks_.stop();
  for (const OpId id : operations_.ids()) fail(id, ErrorCode::closed, "the client was closed", now);
}

/// The streams go on until the end, because writes, the lock and the wait for openings need their views.
bool Session::try_continue_close(TimePoint now) {
  if (is_grace_needless()) {
    end_grace(now);
    return true;
  }
  if (!closing_.has_grace_ended || awaits_openings() || std::exchange(closing_.has_ended_streams, true)) return false;
  streams_.close();
  lockouts_.close();
  topology_.close();
  return true;
}

// --- outputs ---

Ticket* Session::undecided(OpId id) {
  Operation* const op = operations_.find(id);
  return op == nullptr ? nullptr : &op->request().ticket;
}

std::optional<OpId> Session::oldest_operation(std::uint32_t shard) {
  std::optional<OpId> oldest;
  operations_.for_each_of_shard(shard, [&](const Operation& op) {
    if (!op.is_probe()) oldest = op.id();  // the newest is visited first
  });
  return oldest;
}

bool Session::lacks_lock() const {
  return std::ranges::any_of(std::views::iota(0UZ, cluster_state().index_count()),
                             [this](std::size_t node) { return locks_.is_unavailable(node); });
}

bool Session::busy() const {
  if (!operations_.has_only_background_reads() || !env_.out.deliveries.empty()) return true;
  if (!readiness_.empty() || !sleeps_.empty()) return true;
  return !closing_.has_ended_own_work && (awaits_openings() || locks_.is_finishing() || offsets_.is_busy());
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
