#include <algorithm>
#include <chrono>
#include <utility>

#include "core/session.hpp"
#include "core/writes/stage_policy.hpp"

// The stages of a write: it waits for its turn, reads its key, writes, and reads the key again, because NoriKV 0.1.0
// acknowledges writes that it loses. It holds its `Place` in the write order throughout.
namespace norikv::core {
namespace {

// The maximum jitter of a contended write, so that writes of several clients rarely collide. The server commits every
// 150 ms and polls for the commit every 50 ms. A write that starts within this time after a reply avoids the next
// commit, during which the server would compare against an outdated version. That leaves 40 ms for the first read and
// for a busy machine.
constexpr Duration spread = std::chrono::milliseconds{60};

std::string advice(const WriteOptions& options) {
  return options.in_flight_per_shard == 1 ? "; norikv::pipelined is faster" : "";
}

}  // namespace

// --- turns ---

void Session::await_turn(Operation& op, TimePoint now) {
  const OpId id = op.id();
  const WritePipeline::Write waiting{id, op.request().place(), op.request().deadline, op.request().share()};
  switch (writes_.enter(waiting, now)) {
    case WritePipeline::Entry::started:
      return start_write(op, now);
    case WritePipeline::Entry::queued:
      return;
    case WritePipeline::Entry::full:
      op.ticket().refused = true;
      return fail(id, ErrorCode::overloaded,
                  "too many writes wait for this shard (WriteOptions::queued_per_shard)" + advice(env_.options.writes),
                  now);
    case WritePipeline::Entry::misses_deadline:
      op.ticket().refused = true;
      return fail(id, ErrorCode::overloaded,
                  "the write would time out in this shard's queue" + advice(env_.options.writes), now);
  }
}

void Session::start_writes(std::uint32_t lane, TimePoint now) {
  const WritePipeline::Turns turns = writes_.take_ready(lane, now);
  for (const OpId id : turns.started) start_write(*operations_.find(id), now);
  for (const OpId id : turns.late)
    fail(id, ErrorCode::overloaded, "the write waited in this shard's queue until too little time was left", now);
}

void Session::start_write(Operation& op, TimePoint now) {
  op.write.on_turn();
  const Duration settle = env_.options.writes.lane_settle;
  if (op.request().method != wire::Method::snapshot_shard || settle == Duration{0}) return begin_stages(op, now);
  // The server acknowledges a write before it applies it, and a snapshot discards unapplied writes.
  pause(op, now + settle, Waits::turn);
}

void Session::leave_place(const Place& place, bool outcome_unknown, TimePoint now) {
  if (outcome_unknown && !writes_.unlimited()) env_.counters.writes.lanes_settling.add();
  writes_.leave(place, outcome_unknown ? WritePipeline::Leave::settle : WritePipeline::Leave::at_once, now);
}

// --- the first read ---

bool Session::trusts_leader(const Operation& op) const {
  return confirmer_.trusts(topology_.cluster().known_leader(op.shard()));
}

/// Starts or restarts a write that holds its place, after a random delay if other clients compete with it.
void Session::begin_stages(Operation& op, TimePoint now) {
  op.enter(reads_first(op, trusts_leader(op)) ? Stage::first_read : Stage::request);
  const std::uint32_t commits = confirmer_.commits_to_spread(op, topology_.cluster().known_leader(op.shard()),
                                                             writes_.contention(op.request().place(), now), now);
  if (commits == 0) return operations_.resume(op);
  const auto skipped = static_cast<int>(env_.random.below(commits));
  pause(op, now + skipped * commit_interval + env_.random.jitter(spread), Waits::turn);
}

/// The answer to the first read or to the read-back.
void Session::on_key_read(Operation& op, const CallRecord& call, std::optional<Entry> found, TimePoint now) {
  // A second request for this read may be in flight or scheduled. Its reply must not reach the next stage.
  env_.timers.cancel(op.timers.wake);
  env_.timers.cancel(op.timers.second);
  abandon_calls(op, ErrorCode::cancelled, now);
  op.route.prefer(std::nullopt);
  confirmer_.on_read(call, now);
  if (op.stage() == Stage::first_read) return on_first_read(op, std::move(found), now);
  on_read_back(op, call, found, now);
}

void Session::on_first_read(Operation& op, std::optional<Entry> found, TimePoint now) {
  const Request& request = op.request();
  op.write.on_first_read(found, now);
  if (!request.conditional) return write(op);
  const Conditional& conditional = *request.conditional;
  const bool has_value = !request.is_update() || conditional.decided;
  if (has_value && version_of(found) == request.expected) return write(op);
  if (!conditional.may_decide_again()) return fail_condition(op, found, now);
  env_.out.deliveries.emplace_back(
      Decide{op.id(), std::move(found), op.begin_round(), request.has_idempotency_key, conditional.key.size()});
}

void Session::on_decided(Decide decided, Result<Change> change, std::string_view idempotency_key, TimePoint now) {
  Operation* const op = operations_.find(decided.operation);
  if (op == nullptr) return;
  const std::optional<Version> version = version_of(decided.found);
  if (!change) {
    fail(op->id(), change.error().code, change.error().message, now);
  } else if (!change->value()) {
    finish(op->id(), Success{Updated{version, false, op->request().conditional->rounds}}, now);
  } else {
    op->end_round(std::move(decided.update), *change, version, idempotency_key);
    write(*op);
  }
  run(now);
}

// --- the write itself ---

void Session::write(Operation& op) {
  op.enter(Stage::request);
  operations_.resume(op);
}

/// Enforces the send interval between the writes of a shard; returns false if this one has to wait. A write whose first
/// read has become stale uses its interval to read again.
bool Session::keep_pace(Operation& op, TimePoint now, std::optional<std::size_t> admitted_at) {
  const std::uint32_t lane = op.request().place().lane;
  const TimePoint earliest = writes_.next_send(lane);
  const bool has_read_again = op.write.interval_ends().has_value();
  // After reading again it is sent at once, because the read-back detects a loss. Without a read-back it must still
  // keep the interval.
  const bool is_next =
      has_read_again && (env_.options.writes.confirm != Confirm::never || earliest == op.write.interval_ends());
  if (now < earliest && !is_next) {
    pause(op, earliest, Waits::turn);
    return false;
  }
  // Not after waiting for a slot: at a busy node the read would become stale again each time.
  if (!admitted_at && (is_next || !has_read_again) && first_read_is_stale(op, trusts_leader(op), now)) {
    writes_.sent(lane, now);
    if (const TimePoint ends = writes_.next_send(lane); ends != TimePoint{})
      op.write.reserve_interval(ends);  // else writes are not paced
    op.enter(op.write.unknown_outcome() ? Stage::read_back : Stage::first_read);
    op.set_reason(AttemptReason::confirm);
  }
  return true;
}

void Session::on_acknowledged(Operation& op, const CallRecord& call, Version version, TimePoint now) {
  if (confirmer_.proves_reliable(call.node, version)) writes_.on_reliable_server();
  if (!reads_back(op, env_.options.writes.confirm, version)) {
    confirmer_.detect_collision(op, call, topology_.cluster().address(call.node), version, writes_.taken(op.shard()),
                                now);
    return complete(op, version, now);
  }
  op.write.on_acknowledged(confirmer_.acknowledgement(call, version, streams_.stream_to(call.node), now));
  op.enter(Stage::read_back);
  operations_.resume(op);
}

// --- the read-back ---

void Session::on_read_back(Operation& op, const CallRecord& call, const std::optional<Entry>& found, TimePoint now) {
  const Request& request = op.request();
  const bool acknowledged = op.write.acknowledged().has_value();
  // The server may apply an unanswered write after this read, which then proves nothing.
  if (!acknowledged && (confirmer_.detect_stall(call, now) || op.write.may_still_apply(now))) {
    const TimePoint settled = now + env_.options.writes.lane_settle;
    op.write.may_apply_until(settled);
    return pause(op, settled, Waits::pause);
  }
  const Confirmer::Finding finding = confirmer_.judge(op, found, now);
  switch (finding.fate) {
    case Fate::kept:
    case Fate::replaced:
      writes_.on_kept(request.place(), finding.late);
      return complete(op, finding.version, now);
    case Fate::lost:
      op.write.on_not_applied(now);
      if (!acknowledged) return write(op);
      env_.counters.writes.lost_writes_repeated.add();
      writes_.on_lost(request.place(), now);
      if (request.has_idempotency_key) op.replace_idempotency_key(env_.random.token());
      return begin_stages(op, now);
    case Fate::conflict:
      op.write.on_not_applied(now);
      writes_.on_conflict(request.place(), now);
      if (!request.conditional || !request.conditional->may_decide_again()) return fail_condition(op, found, now);
      op.discard_round();
      return begin_stages(op, now);
    case Fate::unknown:
      return on_unknown_fate(op, found, now);
  }
}

/// The write ends with `maybe_applied`.
void Session::on_unknown_fate(Operation& op, const std::optional<Entry>& found, TimePoint now) {
  const Request& request = op.request();
  if (!op.write.acknowledged()) return fail(op, op.error_of(*op.write.unknown_outcome()), now);
  // Either the write is lost or the server is overloaded: both call for a lower rate.
  if (op.write.acknowledged()->version.term == 0) writes_.on_lost(request.place(), now);
  Error error = op.error(request.has_condition() ? ErrorCode::precondition_failed : ErrorCode::aborted,
                         "the key does not show this write");
  if (request.has_condition()) error.mismatch = VersionMismatch{request.expected, version_of(found)};
  fail(op, std::move(error), now);
}

// --- failed requests ---

/// Decides about a retry as for a read, and chooses the stage in which the write continues.
Decision Session::on_stage_failed(Operation& op, FailedAttempt attempt) {
  const Verdict& verdict = attempt.verdict;
  const Duration settle = env_.options.writes.lane_settle;
  if (op.stage() == Stage::read_back)
    op.write.on_read_back_failed(verdict.code);
  else if (verdict.applied_unknown)
    op.write.on_unknown_outcome(verdict, attempt.now + settle);
  else if (op.stage() == Stage::request)
    op.write.on_known_outcome();

  const bool reads = reads_before_retry(op, verdict, trusts_leader(op));
  if (reads || !writes_.unlimited()) attempt.settle = settle;
  const Decision decision = op.retries.after(attempt, op.route);
  if (first_read_keeps_failing(op, verdict)) return {Decision::Kind::finish};
  if (reads && decision.kind != Decision::Kind::finish) op.enter(Stage::read_back);
  if (!reads_again_after(op, verdict)) return decision;

  op.enter(Stage::first_read);
  if (verdict.code != ErrorCode::precondition_failed) return decision;
  op.discard_round();
  if (!trusts_leader(op)) writes_.on_conflict(op.request().place(), attempt.now);
  return {Decision::Kind::read_again};
}

void Session::on_read_forbidden(Operation& op) {
  op.write.on_read_forbidden();
  confirmer_.warn_unconfirmed(op.shard(), topology_.cluster().address(*op.route.last_node()));
}

/// Called when the first read will not be retried. If the node itself has failed it, the write proceeds without it.
void Session::give_up_first_read(Operation& op, TimePoint now) {
  const Verdict& verdict = op.retries.last_verdict();
  const bool server_fails = verdict.failure == Failure::permanent || verdict.failure == Failure::ambiguous;
  if (!verdict.node_answered || !server_fails) return fail(op, op.last_error(), now);
  if (verdict.code == ErrorCode::permission_denied) on_read_forbidden(op);
  write(op);
}

/// The write ends with `maybe_applied`; it proceeds unconfirmed only if the server forbids reading. A write whose node
/// stays down usually does not get here: it waits for a leader until `on_deadline`.
void Session::give_up_read_back(Operation& op, TimePoint now) {
  if (op.retries.last_verdict().code != ErrorCode::permission_denied) {
    Error error = op.write.acknowledged() ? op.last_error() : op.error_of(*op.write.unknown_outcome());
    return fail(op, std::move(error), now);
  }
  on_read_forbidden(op);
  if (op.write.acknowledged()) return complete(op, op.write.acknowledged()->version, now);
  write(op);
}

// --- the end ---

void Session::complete(Operation& op, Version version, TimePoint now) {
  Success success = version;
  if (op.request().is_update()) success = Updated{version, true, op.request().conditional->rounds};
  finish(op.id(), std::move(success), now);
}

void Session::fail_condition(Operation& op, const std::optional<Entry>& found, TimePoint now) {
  const std::optional<Version>& expected = op.request().expected;
  const char* const message = !found     ? "the key does not exist"
                              : expected ? "the key has another version"
                                         : "the key already exists";
  Error error = op.error(ErrorCode::precondition_failed, message);
  error.mismatch = VersionMismatch{expected, version_of(found)};
  fail(op, std::move(error), now);
}

}  // namespace norikv::core
