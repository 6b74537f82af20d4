#include <algorithm>
#include <chrono>
#include <utility>

#include "core/session.hpp"

// The stages of a write: it waits for its turn, reads its key, writes, and reads the key again, because NoriKV 0.1.0
// acknowledges writes that it loses. It holds its place all the time.
namespace norikv::core {
namespace {

// Writes of several clients that start at random moments rarely meet. The server commits every 150 ms and is asked for
// it every 50 ms: this long after an answer a write does not run into the next commit, where the server compares
// against what the commit is about to change. That leaves 40 ms for the first read and for a busy machine.
constexpr Duration spread = std::chrono::milliseconds{60};

std::string advice(const WriteOptions& options) {
  return options.in_flight_per_shard == 1 ? "; norikv::pipelined is faster" : "";
}

std::optional<Version> version_of(const std::optional<Entry>& entry) {
  return entry ? std::optional{entry->version} : std::nullopt;
}

Error changed(const std::optional<Version>& expected, const std::optional<Entry>& found) {
  return *check_condition(expected ? Conditional::Kind::unchanged : Conditional::Kind::absent, expected, found);
}

// Whether a write that failed may read its key again instead: nothing of it was applied, and it is told now that the
// key has changed, or what it saw may be old by the time it is sent again.
bool reads_again_after(const Operation& op, const Verdict& verdict) {
  if (!op.request.conditional || op.effect() != Effect::write || op.writing.outcome_unknown) return false;
  const Conditional& conditional = *op.request.conditional;
  // A write without a condition can't have met a key that has changed.
  if (verdict.code == ErrorCode::precondition_failed)
    return conditional.server_checks && conditional.may_decide_again();
  const bool not_applied = verdict.failure == Failure::not_leader || verdict.failure == Failure::unavailable ||
                           verdict.code == ErrorCode::unauthenticated;
  return not_applied && !conditional.server_checks;
}

}  // namespace

// --- turns ---

void Session::await_turn(Operation& op, TimePoint now) {
  const OpId id = op.request.id;
  const WritePipeline::Write waiting{id, op.request.place(), op.request.deadline, op.request.share()};
  switch (writes_.enter(waiting, now)) {
    case WritePipeline::Entry::started:
      return start_write(op, now);
    case WritePipeline::Entry::queued:
      return;
    case WritePipeline::Entry::full:
      op.request.ticket.refused = true;
      return fail(id, ErrorCode::overloaded,
                  "too many writes wait for this shard (WriteOptions::queued_per_shard)" + advice(env_.options.writes),
                  now);
    case WritePipeline::Entry::misses_deadline:
      op.request.ticket.refused = true;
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
  op.writing.has_place = true;
  const Duration settle = env_.options.writes.lane_settle;
  if (op.request.method != wire::Method::snapshot_shard || settle == Duration{0}) return begin_stages(op, now);
  // The server acknowledges a write before it applies it, and a snapshot cuts off what is not applied.
  pause(op, now + settle, Operation::Waits::turn);
}

void Session::leave_place(const WritePipeline::Place& place, bool outcome_unknown, TimePoint now) {
  if (outcome_unknown && !writes_.unlimited()) env_.counters.lanes_settling.add();
  writes_.leave(place, outcome_unknown ? WritePipeline::Leave::settle : WritePipeline::Leave::at_once, now);
}

// --- the first read ---

void Session::begin_stages(Operation& op, TimePoint now) {
  op.enter(confirmer_.reads_first(op) ? Operation::Stage::first_read : Operation::Stage::request);
  if (op.reads_for_write()) op.route.reason = AttemptReason::confirm;
  const std::uint32_t commits = confirmer_.commits_to_spread(op, writes_.contention(op.request.place(), now), now);
  if (commits == 0) return operations_.resume(op);
  const auto skipped = static_cast<int>(env_.random.below(commits));
  pause(op, now + skipped * commit_interval + env_.random.jitter(spread), Operation::Waits::turn);
}

/// The answer to the first read or to the read-back.
void Session::on_key_read(Operation& op, const CallRecord& call, std::optional<Entry> found, TimePoint now) {
  // A second request for it may be on the wire, or planned: that has nothing to say to what follows.
  env_.timers.cancel(op.timers.wake);
  env_.timers.cancel(op.timers.second);
  abandon_calls(op, ErrorCode::cancelled, now);
  op.route.prefer.reset();
  confirmer_.on_read(call, now);
  if (op.stage == Operation::Stage::first_read) return on_first_read(op, std::move(found), now);
  if (const std::optional<TimePoint> again = confirmer_.postpone_verdict(op, call, now))
    return pause(op, *again, Operation::Waits::pause);
  on_read_back(op, found, now);
}

void Session::on_first_read(Operation& op, std::optional<Entry> found, TimePoint now) {
  op.writing.read_at = now;
  op.writing.before = before_of(found);
  if (!op.request.conditional) return write(op);
  Conditional& conditional = *op.request.conditional;
  if (conditional.kind != Conditional::Kind::update) {
    if (const std::optional<Error> wrong = check_condition(conditional.kind, op.request.expected, found))
      return end_with(op, *wrong, now);
    return write(op);
  }
  if (conditional.decided && version_of(found) == op.request.expected) return write(op);
  if (conditional.rounds == conditional.max_rounds) return end_with(op, changed(op.request.expected, found), now);
  op.waits = Operation::Waits::decision;
  ++conditional.rounds;
  env_.out.deliveries.emplace_back(Decide{op.request.id, std::move(found), std::move(conditional.update),
                                          op.request.has_idempotency_key, conditional.key.size()});
}

void Session::on_decided(Decide decided, Result<Change> change, std::string_view idempotency_key, TimePoint now) {
  Operation* const op = operations_.find(decided.operation);
  if (op == nullptr) return;
  Conditional& conditional = *op->request.conditional;
  conditional.update = std::move(decided.update);
  const std::optional<Version> version = version_of(decided.found);
  if (!change) {
    end_with(*op, change.error(), now);
  } else if (!change->value()) {
    finish(decided.operation, Success{Updated{version, false, conditional.rounds}}, now);
  } else {
    store(*op, *change, version, idempotency_key);
  }
  run(now);
}

/// What an update has decided to put in the place of the version that it saw.
void Session::store(Operation& op, const Change& change, std::optional<Version> version,
                    std::string_view idempotency_key) {
  Conditional& conditional = *op.request.conditional;
  wire::PutRequest put;
  put.key = conditional.key;
  put.value = *change.value();
  put.ttl_ms = wire::ttl_in_milliseconds(change.ttl());
  put.idempotency_key = idempotency_key;
  put.if_match = version;
  op.request.payload = std::make_shared<const std::string>(wire::encode(put));
  op.request.expected = version;
  op.writing.new_idempotency_key.clear();
  conditional.server_checks = version.has_value();
  conditional.decided = true;
  write(op);
}

// --- the write itself ---

void Session::write(Operation& op) {
  op.enter(Operation::Stage::request);
  operations_.resume(op);
}

/// Keeps the writes of a shard apart; false: this one has to wait. If its first read has become too old meanwhile it
/// uses its turn to read again.
bool Session::keep_pace(Operation& op, TimePoint now, std::optional<std::size_t> admitted_at) {
  const std::uint32_t lane = op.request.place().lane;
  const TimePoint earliest = writes_.next_send(lane);
  const bool has_read_again = op.writing.turn_ends != TimePoint{};
  // After that it is sent at once: if it is lost beside another one, its read-back tells. Without a read-back it has to
  // keep its distance.
  const bool is_next =
      has_read_again && (env_.options.writes.confirm != Confirm::never || earliest == op.writing.turn_ends);
  if (now < earliest && !is_next) {
    pause(op, earliest, Operation::Waits::turn);
    return false;
  }
  // (In the queue of a busy node it would wait again and again.)
  if (!admitted_at && (is_next || !has_read_again) && confirmer_.first_read_is_stale(op, now)) {
    writes_.sent(lane, now);
    op.writing.turn_ends = writes_.next_send(lane);
    op.read_again();
  }
  return true;
}

void Session::on_acknowledged(Operation& op, const CallRecord& call, Version version, TimePoint now) {
  if (confirmer_.proves_reliable(call.node, version)) writes_.on_reliable_server();
  if (!confirmer_.reads_back(op, version)) {
    confirmer_.detect_collision(op, call, version, writes_.taken(op.request.shard), now);
    return complete(op, version, now);
  }
  op.read_back(confirmer_.acknowledgement(call, version, topology_.stream_to(call.node), now));
  operations_.resume(op);
}

// --- the read-back ---

void Session::on_read_back(Operation& op, const std::optional<Entry>& found, TimePoint now) {
  const Request& request = op.request;
  const bool answered = op.writing.acknowledged.has_value();
  const Confirmer::Finding finding = confirmer_.judge(op, found, now);
  switch (finding.fate) {
    case Fate::kept:
    case Fate::replaced:
      writes_.on_kept(request.place(), finding.late);
      return complete(op, finding.version, now);
    case Fate::lost:
      if (!answered) {
        op.writing.read_at = now;
        return write(op);
      }
      op.writing.acknowledged.reset();
      env_.counters.lost_writes_repeated.add();
      writes_.on_lost(request.place(), now);
      if (request.has_idempotency_key) op.writing.new_idempotency_key = env_.random.token();
      return begin_stages(op, now);
    case Fate::conflict:
      writes_.on_conflict(request.place(), now);
      op.writing.acknowledged.reset();
      if (request.conditional && request.conditional->may_decide_again()) {
        op.request.conditional->decided = false;
        return begin_stages(op, now);
      }
      return end_with(op, changed(request.expected, found), now);
    case Fate::unknown: {
      if (!answered) return finish(op.request.id, tl::make_unexpected(op.error_of(op.writing.unanswered)), now);
      // It is lost, or the server is so busy that it can't be told: both call for more distance.
      if (op.writing.acknowledged->version.term == 0) writes_.on_lost(request.place(), now);
      Error wrong;
      wrong.code = request.has_condition() ? ErrorCode::precondition_failed : ErrorCode::aborted;
      wrong.message = "the key does not show this write";
      if (request.has_condition()) wrong.mismatch = VersionMismatch{request.expected, version_of(found)};
      return end_with(op, wrong, now);
    }
  }
}

// --- failed requests ---

/// Corrects what `Operation::after` has decided, where the stage of a write matters.
Operation::Decision Session::on_stage_failed(Operation& op, const CallRecord& call, const Verdict& verdict,
                                             Operation::Decision decision, TimePoint now) {
  confirmer_.on_failure(op, call, verdict, now);
  if (reads_again_after(op, verdict)) {
    op.enter(Operation::Stage::first_read);
    if (verdict.code != ErrorCode::precondition_failed) return decision;
    op.request.conditional->decided = false;
    if (!confirmer_.trusts_leader(op)) writes_.on_conflict(op.request.place(), now);
    return {Operation::Decision::Kind::read_again, now};
  }
  // A server that fails to read again and again may still write: see `on_first_read_failed`.
  constexpr std::uint32_t enough = 3;
  const bool gives_up = op.stage == Operation::Stage::first_read && op.reads_for_write() &&
                        verdict.failure == Failure::ambiguous && verdict.node_answered && op.history.made >= enough;
  return gives_up ? Operation::Decision{} : decision;
}

/// The first read is not tried again. If the node itself has refused it, the write goes on without.
void Session::on_first_read_failed(Operation& op, TimePoint now) {
  const Verdict& verdict = op.last_verdict();
  const bool server_fails = verdict.failure == Failure::permanent || verdict.failure == Failure::ambiguous;
  if (!verdict.node_answered || !server_fails) return finish(op.request.id, tl::make_unexpected(op.last_error()), now);
  if (verdict.code == ErrorCode::permission_denied) confirmer_.on_read_forbidden(op);
  write(op);
}

/// The read-back is not tried again, as when the node has died and no leader is found in time: the write ends with
/// `maybe_applied`. Only if the server forbids reading does it go on without.
void Session::on_read_back_failed(Operation& op, TimePoint now) {
  if (op.last_verdict().code != ErrorCode::permission_denied) {
    Error error = op.writing.acknowledged ? op.last_error() : op.error_of(op.writing.unanswered);
    return finish(op.request.id, tl::make_unexpected(std::move(error)), now);
  }
  confirmer_.on_read_forbidden(op);
  if (op.writing.acknowledged) return complete(op, op.writing.acknowledged->version, now);
  write(op);
}

// --- the end ---

void Session::complete(Operation& op, Version version, TimePoint now) {
  Success success = version;
  if (op.request.is_update()) success = Updated{version, true, op.request.conditional->rounds};
  finish(op.request.id, std::move(success), now);
}

void Session::end_with(Operation& op, const Error& wrong, TimePoint now) {
  Error error = op.ended(wrong.code, wrong.message);
  error.mismatch = wrong.mismatch;
  finish(op.request.id, tl::make_unexpected(std::move(error)), now);
}

}  // namespace norikv::core
