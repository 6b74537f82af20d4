#include "core/writes/write_fsm.hpp"

#include <algorithm>
#include <memory>
#include <utility>

#include "core/server_assumptions.hpp"

// A write from top to bottom.
namespace norikv::core {
namespace {

step::Fail abort_with(Ending ending) { return {verdict_of(ErrorCode::aborted), ending}; }

}  // namespace

// --- 1. start ---

WriteStep WriteFsm::start(const WriteContext& context) {
  const bool starts_over = std::exchange(has_place_, true);
  // The server acknowledges a write before it applies it, and a snapshot discards unapplied writes.
  const Duration settle = context.env.options.writes.lane_settle;
  if (request_.method == wire::Method::snapshot_shard && settle > Duration{0}) return step::Send{context.now + settle};

  const bool reads_first = confirmation_.start(context, starts_over);
  enter(request_.conditional || reads_first ? Stage::first_read : Stage::request);

  // If other clients compete with the write, it picks one of the next commits at random.
  std::uint32_t commits =
      context.confirmer.commits_to_spread(request_, context.cluster.known_leader(request_.shard),
                                          context.pipeline.contention(request_.place(), context.now), context.now);
  if (request_.conditional && request_.conditional->conflict) {
    const Duration left = std::max(request_.latest_round() - context.now, Duration{0});
    commits = static_cast<std::uint32_t>(std::min<Duration::rep>(commits, left / server::commit_interval));
  }
  if (commits == 0) return step::Send{};
  const auto skipped = static_cast<int>(context.env.random.below(commits));
  return step::Send{context.now + skipped * server::commit_interval +
                    context.env.random.jitter(server::contention_jitter)};
}

// --- 2. the first read, and the function of an update ---

WriteStep WriteFsm::on_first_read(const WriteContext& context, std::optional<Entry> found) {
  confirmation_.on_first_read(found);
  read_at_ = context.now;
  if (!request_.conditional) return enter(Stage::request);
  const bool has_value = !request_.is_update() || request_.conditional->decided;
  if (has_value && version_of(found) == request_.expected) return enter(Stage::request);
  const bool may_go_on = has_value ? try_begin_round(context, version_of(found)) : may_decide_again();
  if (!may_go_on) return fail_condition(version_of(found));
  return decide(std::move(found));
}

Decide WriteFsm::decide(std::optional<Entry> found) {
  Conditional& conditional = *request_.conditional;
  ++conditional.rounds;
  return Decide{request_.id,
                std::move(found),
                std::move(conditional.update),
                request_.has_idempotency_key,
                conditional.key.size(),
                conditional.allows_ttl,
                correction_ != nullptr};
}

WriteStep WriteFsm::on_decided(Decide decided, const Change& change, std::string_view idempotency_key) {
  Conditional& conditional = *request_.conditional;
  const std::optional<Version> found = version_of(decided.found);
  if (!change.value() && !correction_) return Success{Updated{found, false, conditional.rounds}};
  conditional.update = std::move(decided.update);
  conditional.decided = true;
  if (!change.value()) return restore(*decided.found, idempotency_key);
  request_.expected = found;
  set_put(*change.value(), change.ttl(), idempotency_key);
  return enter(Stage::request);
}

void WriteFsm::set_put(std::string_view value, std::optional<Duration> ttl, std::string_view idempotency_key) {
  const std::string_view key =
      request_.conditional ? request_.conditional->key : wire::stored_by(*request_.payload).key;
  request_.payload = std::make_shared<const std::string>(
      wire::encode(wire::PutRequest{key, value, wire::ttl_in_milliseconds(ttl), idempotency_key, request_.expected}));
  idempotency_key_.clear();
}

// --- 3. the write request ---

std::optional<WriteStep> WriteFsm::on_resumed(const WriteContext& context) {
  if (is_correction_needless()) return withdraw_correction(context, correction_->other());
  if (!confirmation_.awaits_proof()) return std::nullopt;
  return follow(context, confirmation_.look_for_proof(context));
}

step::Send WriteFsm::on_ready_to_send(const WriteContext& context, Waited waited) {
  const std::uint32_t lane = request_.place().lane;
  if (correction_) {  // It has no time to wait behind other writes, and must not collide with them.
    const TimePoint at = context.pipeline.reserve_gap(lane, context.now);
    return {at > context.now ? std::optional{at} : std::nullopt};
  }
  if (confirmation_.misses_first_read(context)) return enter(Stage::first_read);
  if (!request_.is_bulk_write() || !request_.may_apply_twice) context.pipeline.end_fast_start(context.now);

  // The write requests of a shard are sent an interval apart. A write that has spent its interval on reading the key
  // again (below) does not wait for a second one. If another write was sent meanwhile, the two may collide, which is
  // acceptable only if read-backs detect the loss.
  const TimePoint earliest = context.pipeline.earliest_send(lane, request_.assumed_shard(), context.now);
  const TimePoint due = context.pipeline.next_send(lane, request_.assumed_shard());
  const bool is_next =
      own_interval_ends_ && (context.env.options.writes.confirm != Confirm::never || due == own_interval_ends_);
  if (context.now < earliest && !is_next) {
    if (!delayed_since_) delayed_since_ = context.now;
    context.pipeline.on_send_delayed(lane, {request_.id, earliest}, earliest - *delayed_since_);
    return {earliest};
  }
  // Anything else that the write has waited for may have lasted beyond the interval.
  if (delayed_since_ && waited == Waited::for_interval) context.pipeline.on_send_resumed(lane, due, context.now);
  delayed_since_.reset();

  // If only this client checks the condition, the key may have changed while the write waited, so it is read again.
  // That is skipped if the write would then have to wait once more: for a slot at a busy node, or for an interval.
  const bool is_stale = request_.only_client_checks() && context.now - read_at_ > server::read_stays_fresh;
  const bool would_wait_again = waited == Waited::for_slot || (own_interval_ends_ && !is_next);
  if (!is_stale || would_wait_again) return {};                          // send it now
  if (unknown_outcome_ && !confirmation_.is_needed(context)) return {};  // the server knows the idempotency key
  context.pipeline.sent(lane, context.now, request_.assumed_shard());
  if (const TimePoint ends = context.pipeline.next_send(lane, request_.assumed_shard()); ends != TimePoint{})
    own_interval_ends_ = ends;
  return enter(unknown_outcome_ ? Stage::read_back : Stage::first_read);
}

/// Only a write that has waited for most of its time can be too late. Otherwise one with a short timeout would never be
/// sent, and never correct the estimate of its duration.
bool WriteFsm::is_too_late(const WriteContext& context) const {
  if (correction_) return context.now > corrects_until_;
  if (may_be_applied()) return false;
  // The first read of a write that can restart does not count as waiting, because a slow link would take that time at
  // each start. A restart costs little, so such a write keeps a wider margin.
  const TimePoint waits_since = request_.can_restart ? std::max(read_at_, request_.submitted) : request_.submitted;
  const Duration left = request_.deadline - context.now;
  if (left >= context.now - waits_since) return false;
  if (request_.can_restart && left < server::time_for_a_write) return true;
  return context.pipeline.is_too_late(request_.place().lane, left);
}

void WriteFsm::on_sent(const WriteContext& context) {
  own_interval_ends_.reset();
  context.pipeline.sent(request_.place().lane, context.now, request_.assumed_shard());
  context.pipeline.measure_interval(request_.place().lane, context.now);
  confirmation_.on_sent(context);
}

WriteStep WriteFsm::on_answer(const WriteContext& context, const CallRecord& call, Success answer,
                              std::optional<WatchId> stream) {
  applies_until_ = {};
  if (wire::is_vector(request_.method) && !context.confirmer.accepts_vector_write(call.node)) {
    maybe_applied_before_ = true;
    return abort_with(Ending::not_readable);
  }
  if (!is_of_key(request_.method)) return answer;
  const Version version = std::get<Version>(answer);
  context.pipeline.on_acknowledged(request_.place().lane, call.started,
                                   context.confirmer.earliest_arrival(call, context.now) - call.started);
  if (!confirmation_.on_acknowledged(context, call, version, stream) && !correction_) return succeed(version);
  enter(Stage::read_back);
  return step::Send{correction_ && correction_->awaits_earlier_answer() ? std::optional{request_.deadline}
                                                                        : std::nullopt};
}

// --- 4. the read-back ---

WriteStep WriteFsm::on_read_back(const WriteContext& context, const CallRecord& call, const std::optional<Entry>& found,
                                 std::optional<WatchId> stream) {
  if (correction_) correction_->on_read_back(found, call.started, context.confirmer.round_trip(call.node), context.now);
  if (!confirmation_.acknowledged() &&
      (context.confirmer.detect_stall(call, context.now) || may_still_apply(context.now))) {
    // The server may apply the unanswered write after this read, which then proves nothing.
    applies_until_ = context.now + context.env.options.writes.lane_settle;
    return step::Send{applies_until_};
  }
  return follow(context, confirmation_.on_read_back(context, call, found, stream));
}

WriteStep WriteFsm::follow(const WriteContext& context, const Conclusion& conclusion) {
  using Kind = Conclusion::Kind;
  if (correction_ && conclusion.kind != Kind::undecided) return end_correction(context, conclusion);
  switch (conclusion.kind) {
    case Kind::success:
      return succeed(conclusion.version);
    case Kind::undecided:
      return step::Send{conclusion.at};
    case Kind::unapplied:
      read_at_ = context.now;
      return enter(Stage::request);  // under the same idempotency key
    case Kind::lost: {
      renew_idempotency_key(context);
      const step::Send again = std::get<step::Send>(start(context));
      if (confirmation_.try_repeat_lost(context, again.not_before.value_or(context.now))) return again;
      return abort_with(Ending::not_stored);
    }
    case Kind::replaced:
      renew_idempotency_key(context);
      enter(Stage::request);
      return step::Send{conclusion.at};
    case Kind::given_up:
      return fail_unconfirmed(Ending::replaced);
    case Kind::overwrote:
      context.env.counters.writes.overwrites_detected.add();
      return fail_unconfirmed(Ending::overwrote);
    case Kind::conflict:
      return on_conflict(context, confirmation_.found());
    case Kind::unknown:
    case Kind::new_leader:
      break;
  }
  if (!confirmation_.acknowledged()) return step::Fail{*unknown_outcome_};
  if (request_.may_apply_twice) return repeat(context);
  return conclusion.kind == Kind::new_leader ? abort_with(Ending::leader_changed)
                                             : fail_unconfirmed(Ending::not_visible);
}

WriteStep WriteFsm::on_conflict(const WriteContext& context, std::optional<Version> found) {
  context.pipeline.on_conflict(request_.place(), context.now);
  return try_begin_round(context, found) ? start(context) : fail_condition(found);
}

/// After a conflict. False if the write is no update, or has no round or no time left.
bool WriteFsm::try_begin_round(const WriteContext& context, std::optional<Version> found) {
  if (!may_decide_again() || context.now > request_.latest_round()) return false;
  request_.conditional->decided = false;
  request_.conditional->conflict = VersionMismatch{request_.expected, found};
  return true;
}

std::optional<step::Fail> WriteFsm::failure_by_conflict() const {
  if (!request_.conditional || !request_.conditional->conflict || may_be_applied()) return std::nullopt;
  step::Fail failure = fail_condition(std::nullopt);
  failure.why.mismatch = request_.conditional->conflict;
  return failure;
}

/// A repeatable write starts over after an unknown outcome, as if its user had submitted it again.
step::Send WriteFsm::repeat(const WriteContext& context) {
  maybe_applied_before_ = true;
  if (confirmation_.acknowledged()) {
    renew_idempotency_key(context);
    context.env.counters.writes.lost_writes_repeated.add();
  }
  unknown_outcome_.reset();
  confirmation_.forget_attempts();
  const std::optional<TimePoint> backed_off = std::get<step::Send>(start(context)).not_before;
  return {backed_off ? *backed_off : context.now + context.env.random.jitter(server::contention_jitter)};
}

/// The server would skip a write under a key that it has acknowledged.
void WriteFsm::renew_idempotency_key(const WriteContext& context) {
  if (request_.has_idempotency_key) idempotency_key_ = context.env.random.token();
}

// --- 5. the correction of an overwrite ---

/// The write's commit comes an interval after the other entry's, and so at least that long after the key was last seen
/// unchanged. For a write that requires a version, that is when the write arrives, because the server then compares the
/// version. For a condition that only the client checks, it is a round trip before the write was sent.
std::optional<TimePoint> WriteFsm::on_recheck(const WriteContext& context, const std::optional<Entry>& found,
                                              TimePoint asked) {
  const TimePoint sent = confirmation_.sent();
  if (asked < sent || sent == TimePoint{}) return std::nullopt;  // It belongs to an earlier request.
  const bool is_news = !confirmation_.has_seen_other_write();
  confirmation_.on_recheck(context.confirmer, found);
  if (!is_news || !may_correct(context)) return std::nullopt;
  const bool went_with_write = asked == sent;
  const TimePoint unchanged = went_with_write ? read_at_ - (context.now - asked) : sent;
  corrects_until_ = unchanged + server::time_for_correction;
  return went_with_write ? context.now : context.now + server::wait_for_first_poll;
}

/// A remove has no condition that the server checks. Under the user's idempotency key, the entry may be that of an
/// earlier call, and after an unknown outcome it may contain this write.
bool WriteFsm::may_correct(const WriteContext& context) const {
  if (correction_ || unknown_outcome_ || request_.method != wire::Method::put || request_.user_idempotency_key)
    return false;
  const std::optional<Entry>& other = confirmation_.other_entry();
  if (!other || context.cluster.may_be_cluster()) return false;
  if (!context.confirmer.commits_at_intervals(other->version)) return false;
  return !request_.is_update() || may_decide_again();
}

std::optional<WriteStep> WriteFsm::try_correct(const WriteContext& context) {
  if (!may_correct(context) || context.now > corrects_until_) return std::nullopt;
  context.env.counters.writes.overwrites_detected.add();
  Entry other = *confirmation_.other_entry();
  correction_ = std::make_unique<Correction>(
      Correction::FirstWrite{request_.payload, request_.expected, confirmation_.sent()}, other.version);
  request_.expected = other.version;
  confirmation_.forget_attempts();
  confirmation_.on_first_read(other);
  if (request_.is_update()) return decide(std::move(other));
  return restore(other, request_.has_idempotency_key ? context.env.random.token() : std::string{});
}

bool WriteFsm::may_repeat_correction(TimePoint at) const {
  return correction_ && !correction_->is_repeated() && at + server::correction_gap <= corrects_until_;
}

/// Either copy may end up in the key, so the read-back goes by the value.
step::Send WriteFsm::repeat_correction() {
  correction_->on_repeated();
  confirmation_.on_copy();
  return enter(Stage::request);
}

/// A read does not report the time to live, so the restored entry has none.
step::Send WriteFsm::restore(const Entry& other, std::string_view idempotency_key) {
  correction_->restores = true;
  set_put(other.value, std::nullopt, idempotency_key);
  return enter(Stage::request);
}

bool WriteFsm::on_earlier_answer(const WriteContext& context, const CallRecord& call, Correction::Answer answer) {
  correction_->on_earlier_answer(answer, context.confirmer.earliest_arrival(call, context.now),
                                 context.now + context.env.options.writes.lane_settle);
  return stage_ == Stage::read_back && !correction_->awaits_earlier_answer();
}

/// If neither write has been visible, they count as one that has met a conflict. Otherwise no round may follow, because
/// the key's value may contain the first one.
WriteStep WriteFsm::end_correction(const WriteContext& context, const Conclusion& conclusion) {
  using Kind = Conclusion::Kind;
  step::Fail failure = *failure_without_correction();
  failure.why.mismatch->actual = confirmation_.found();
  const bool is_stored = conclusion.kind == Kind::success && correction_->is_first_over();
  const bool is_unstored = conclusion.kind == Kind::lost || conclusion.kind == Kind::conflict;
  if (!is_stored && !(is_unstored && correction_->was_first_hidden())) return failure;
  context.env.counters.writes.overwrites_repaired.add();
  if (is_stored) return correction_->restores ? step::Fail{failure.why, Ending::restored} : succeed(conclusion.version);
  return withdraw_correction(context, confirmation_.found());
}

/// Whether the first write was refused, and the correction is unsent or was refused too. Requires none in flight.
bool WriteFsm::is_correction_needless() const {
  return correction_ && correction_->was_first_refused() && stage_ == Stage::request && !unknown_outcome_;
}

/// Neither write has had an effect.
WriteStep WriteFsm::withdraw_correction(const WriteContext& context, std::optional<Version> found) {
  request_.expected = std::exchange(correction_, nullptr)->first().expected;
  confirmation_.forget_attempts();
  return on_conflict(context, found);
}

std::optional<step::Fail> WriteFsm::failure_without_correction() const {
  if (!correction_) return std::nullopt;
  step::Fail failure = fail_condition(correction_->other());
  failure.why.mismatch->expected = correction_->first().expected;
  failure.ending = Ending::overwrote;
  return failure;
}

// --- 6. failed requests ---

Decision WriteFsm::on_failure(const WriteContext& context, const Verdict& verdict, std::uint32_t failures,
                              Decision retry) {
  constexpr std::uint32_t max_read_failures = 3;
  switch (stage_) {
    case Stage::first_read:
      // A server that fails to read repeatedly may still accept writes: `on_no_retry` goes on without the read.
      if (confirms() && verdict.failure == Failure::ambiguous && verdict.node_answered && failures >= max_read_failures)
        return {Decision::Kind::finish};
      break;
    case Stage::request:
      return verdict.applied_unknown ? on_unknown_outcome(context, verdict, retry)
                                     : on_refusal(context, verdict, retry);
    case Stage::read_back:
      if (confirmation_.acknowledged())
        confirmation_.on_read_back_failed();
      else if (verdict.code == ErrorCode::deadline_exceeded)
        applies_until_ = TimePoint::max();  // a frozen server applies the write whenever it continues
      break;
  }
  return retry;
}

/// The attempt certainly had no effect, so any retry is safe.
Decision WriteFsm::on_refusal(const WriteContext& context, const Verdict& verdict, Decision retry) {
  applies_until_ = {};
  if (correction_) return {Decision::Kind::finish};
  // A put without a version can be refused with the same code for other reasons.
  const bool has_changed = verdict.code == ErrorCode::precondition_failed && (request_.expected || verdict.mismatch);
  if (has_changed && try_begin_round(context, verdict.mismatch ? verdict.mismatch->actual : std::nullopt)) {
    if (confirmation_.is_needed(context)) context.pipeline.on_conflict(request_.place(), context.now);
    return {Decision::Kind::start_over};
  }
  // The key may change before the retry. After an unknown outcome the change may be this write.
  if (request_.only_client_checks() && retry.kind != Decision::Kind::finish && !unknown_outcome_)
    enter(Stage::first_read);
  return retry;
}

/// The attempt may have taken effect, or may still do so. Only an idempotency key or `repeatable` permits a retry.
Decision WriteFsm::on_unknown_outcome(const WriteContext& context, const Verdict& verdict, Decision retry) {
  unknown_outcome_ = verdict;
  confirmation_.on_unknown_outcome();
  applies_until_ = context.now + context.env.options.writes.lane_settle;
  if (correction_ || !request_.may_be_resent() || retry.kind == Decision::Kind::finish) return {Decision::Kind::finish};

  // NoriKV 0.1.0 records an idempotency key only when it answers, so it would apply the retry too, over what others
  // have written since. Unless the server compares versions, the key is read first.
  const bool server_checks = request_.conditional && !request_.only_client_checks();
  const bool reads =
      !request_.may_apply_twice && confirmation_.has_first_read() && !server_checks && confirmation_.is_needed(context);
  if (!reads && !request_.may_apply_twice && context.pipeline.unlimited()) return retry;
  const TimePoint until = std::max(retry.until, applies_until_);
  if (until >= request_.deadline) return {Decision::Kind::finish};
  if (reads) enter(Stage::read_back);
  if (request_.may_apply_twice) repeat(context);
  return {Decision::Kind::wait, until, reads ? AttemptReason::confirm : retry.reason};
}

/// A write whose node stays down usually does not get here: it waits for a leader until its deadline.
WriteStep WriteFsm::on_no_retry(const WriteContext& context, const Verdict& verdict) {
  if (is_correction_needless()) return withdraw_correction(context, correction_->other());
  if (verdict.mismatch && request_.requires_absence()) return fail_condition(verdict.mismatch->actual);
  if (!confirms()) return step::Fail{verdict};
  const bool acknowledged = confirmation_.acknowledged().has_value();
  if (verdict.code == ErrorCode::permission_denied) {
    context.confirmer.on_read_denied();
    if (acknowledged || (stage_ == Stage::first_read && confirmation_.is_needed(context)))
      return step::Fail{verdict, Ending::read_denied};
  }
  if (stage_ == Stage::read_back) return step::Fail{acknowledged ? verdict : *unknown_outcome_};
  // If the node itself has failed the first read, the write proceeds without it.
  const bool server_fails = verdict.failure == Failure::permanent || verdict.failure == Failure::ambiguous;
  if (verdict.node_answered && server_fails) return enter(Stage::request);
  return step::Fail{verdict};
}

// --- 7. the result ---

WriteStep WriteFsm::succeed(Version version) const {
  if (request_.is_update()) return Success{Updated{version, true, request_.conditional->rounds}};
  return Success{version};
}

step::Fail WriteFsm::fail_condition(std::optional<Version> found) const {
  step::Fail failure{verdict_of(ErrorCode::precondition_failed), Ending::condition_failed};
  failure.why.mismatch = VersionMismatch{request_.expected, found};
  // Only a write that requires a missing key fails permanently. After a version mismatch, the user can read the current
  // version and try again.
  failure.why.do_not_retry = found && request_.conditional && request_.conditional->kind == Conditional::Kind::absent;
  return failure;
}

step::Fail WriteFsm::fail_unconfirmed(Ending ending) const {
  step::Fail failure = request_.has_condition() ? fail_condition(confirmation_.found()) : abort_with(ending);
  failure.ending = ending;
  // The server skips further writes with this idempotency key.
  if (request_.user_idempotency_key) failure.why.do_not_retry = true;
  return failure;
}

WriteSummary WriteFsm::summary() const {
  return {.may_be_applied = may_be_applied(),
          .acknowledged = confirmation_.acknowledged().has_value(),
          .has_seen_other_write = confirmation_.has_seen_other_write() || correction_,
          .losses = confirmation_.losses(),
          .own_idempotency_key = request_.user_idempotency_key,
          .could_be_repeatable = request_.is_plain_write() && !request_.may_apply_twice};
}

// --- used by all stages ---

step::Send WriteFsm::enter(Stage stage) {
  stage_ = stage;
  if (stage == Stage::request || get_) return {};
  // An update has no payload before its first round.
  get_ = std::make_shared<const std::string>(request_.encode_read_of_key());
  return {};
}

/// Never after an unknown outcome or a correction: the new value may contain this update, which would be applied twice.
bool WriteFsm::may_decide_again() const {
  if (unknown_outcome_ || correction_) return false;
  return request_.is_update() && request_.conditional->rounds < request_.conditional->max_rounds;
}

}  // namespace norikv::core
