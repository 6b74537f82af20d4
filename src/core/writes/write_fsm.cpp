#include "core/writes/write_fsm.hpp"

#include <algorithm>
#include <memory>
#include <utility>

#include "core/server_assumptions.hpp"

// A write from top to bottom. It reads its key before and after, because NoriKV 0.1.0 acknowledges writes that it
// loses.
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

  // A put with an expected version needs no first read: the server compares it.
  const bool needs_before = is_of_key(request_.method) && !request_.expected && !unreadable_ && is_confirmed(context);
  // A lost write skips the read again, unless its own bytes were found. Then the offset may be wrong, and would make
  // every repetition look lost.
  const bool may_skip = !starts_over || (history_.offset && !maybe_applied_before_);
  history_.offset.reset();
  const bool skips = needs_before && may_skip && try_skip_first_read(context);
  enter(request_.conditional || (needs_before && !skips) ? Stage::first_read : Stage::request);

  // If other clients compete with the write, it picks one of the next commits at random.
  const std::uint32_t commits =
      context.confirmer.commits_to_spread(request_, context.cluster.known_leader(request_.shard),
                                          context.pipeline.contention(request_.place(), context.now), context.now);
  if (commits == 0) return step::Send{};
  const auto skipped = static_cast<int>(context.env.random.below(commits));
  return step::Send{context.now + skipped * server::commit_interval +
                    context.env.random.jitter(server::contention_jitter)};
}

bool WriteFsm::try_skip_first_read(const WriteContext& context) {
  history_.offset = context.confirmer.offset_for(request_, context.now);
  return history_.offset.has_value();
}

// --- 2. the first read, and the function of an update ---

WriteStep WriteFsm::on_first_read(const WriteContext& context, std::optional<Entry> found) {
  history_.before = before_of(found);
  read_at_ = context.now;
  if (!request_.conditional) return enter(Stage::request);
  Conditional& conditional = *request_.conditional;
  const bool has_value = !request_.is_update() || conditional.decided;
  if (has_value && version_of(found) == request_.expected) return enter(Stage::request);
  if (!may_decide_again()) return fail_condition(found);
  ++conditional.rounds;
  return Decide{request_.id, std::move(found), std::move(conditional.update), request_.has_idempotency_key,
                conditional.key.size()};
}

WriteStep WriteFsm::on_decided(Decide decided, const Change& change, std::string_view idempotency_key) {
  Conditional& conditional = *request_.conditional;
  const std::optional<Version> found = version_of(decided.found);
  if (!change.value()) return Success{Updated{found, false, conditional.rounds}};
  conditional.update = std::move(decided.update);
  conditional.decided = true;
  request_.expected = found;
  request_.payload = std::make_shared<const std::string>(wire::encode(wire::PutRequest{
      conditional.key, *change.value(), wire::ttl_in_milliseconds(change.ttl()), idempotency_key, found}));
  idempotency_key_.clear();
  return enter(Stage::request);
}

// --- 3. the write request ---

step::Send WriteFsm::on_ready_to_send(const WriteContext& context, Waited waited) {
  const std::uint32_t lane = request_.place().lane;
  // The offset may have become uncertain while the write waited.
  if (history_.offset && !try_skip_first_read(context)) return enter(Stage::first_read);

  // The write requests of a shard are sent an interval apart. A write that has spent its interval on reading the key
  // again (below) does not wait for a second one. If another write was sent meanwhile, the two may collide, which is
  // acceptable only if read-backs detect the loss.
  const TimePoint earliest = context.pipeline.next_send(lane);
  const bool is_next =
      reserved_until_ && (context.env.options.writes.confirm != Confirm::never || earliest == reserved_until_);
  if (context.now < earliest && !is_next) {
    if (!delayed_since_) delayed_since_ = context.now;
    context.pipeline.on_send_delayed(lane, earliest - *delayed_since_);
    return {earliest};
  }
  delayed_since_.reset();

  // If only this client checks the condition, the key may have changed while the write waited, so it is read again.
  // That is skipped if the write would then have to wait once more: for a slot at a busy node, or for an interval.
  const bool is_stale = request_.only_client_checks() && context.now - read_at_ > server::read_stays_fresh;
  const bool would_wait_again = waited == Waited::for_slot || (reserved_until_ && !is_next);
  if (!is_stale || would_wait_again) return {};                       // send it now
  if (history_.unknown_outcome && !is_confirmed(context)) return {};  // the server knows the idempotency key
  context.pipeline.sent(lane, context.now);
  if (const TimePoint ends = context.pipeline.next_send(lane); ends != TimePoint{}) reserved_until_ = ends;
  return enter(history_.unknown_outcome ? Stage::read_back : Stage::first_read);
}

/// Only a write that has waited for most of its time can be too late. Otherwise one with a short timeout would never be
/// sent, and never correct the estimate of its duration.
bool WriteFsm::is_too_late(const WriteContext& context) const {
  if (may_be_applied()) return false;
  // The first read of a write that can restart does not count as waiting, because a slow link would take that time at
  // each start. A restart costs little, so such a write keeps a wider margin.
  const TimePoint waits_since = request_.can_restart() ? std::max(read_at_, request_.submitted) : request_.submitted;
  const Duration left = request_.deadline - context.now;
  if (left >= context.now - waits_since) return false;
  if (request_.can_restart() && left < server::time_for_a_write) return true;
  return context.pipeline.is_too_late(request_.place().lane, left);
}

void WriteFsm::on_sent(const WriteContext& context) {
  history_.sent = context.now;
  awaits_answer_ = true;
  if (replaced_) context.env.counters.writes.replaced_writes_repeated.add();
  reserved_until_.reset();
  context.pipeline.sent(request_.place().lane, context.now);
  if (is_confirmed(context)) context.confirmer.on_sent(context.now);
}

WriteStep WriteFsm::on_answer(const WriteContext& context, const CallRecord& call, Success answer,
                              std::optional<WatchId> stream) {
  applies_until_ = {};
  awaits_answer_ = false;
  if (!is_of_key(request_.method)) return answer;  // vectors and administration are not confirmed
  const Version version = std::get<Version>(answer);
  context.pipeline.on_acknowledged(request_.place().lane, call.started,
                                   context.confirmer.earliest_arrival(call, context.now) - call.started);
  context.confirmer.on_acknowledged(call, version, context.now);
  const auto reads_back = [&] { return !unreadable_ && context.confirmer.confirms(call.node); };
  if (!reads_back()) {
    context.confirmer.detect_collision(request_, call, context.cluster.address(call.node), version,
                                       context.pipeline.taken(request_.place().lane), context.now);
  }
  context.pipeline.set_paced(!context.confirmer.trusts(call.node));
  if (!reads_back()) return succeed(version);  // a collision may just have ended the trust
  history_.acknowledged = context.confirmer.acknowledgement(call, version, stream, context.now);
  return enter(Stage::read_back);
}

// --- 4. the read-back ---

/// Comes in any stage, because it also ends a write that has started over after its read-back.
std::optional<step::Fail> WriteFsm::on_leader_change(const WriteContext& context) {
  if (context.cluster.node_count() == 1) return std::nullopt;  // a single node has no successor
  const std::optional<std::size_t> leader = context.cluster.known_leader(request_.shard);
  if (history_.acknowledged) {
    if (leader != history_.acknowledged->node) history_.acknowledged->leader_changed = true;
  } else if (lost_by_ && leader != lost_by_ && !request_.may_apply_twice) {
    return abort_with(Ending::lost_by_former_leader);
  }
  return std::nullopt;
}

WriteStep WriteFsm::on_read_back(const WriteContext& context, const CallRecord& call, const std::optional<Entry>& found,
                                 std::optional<WatchId> stream) {
  if (history_.acknowledged) {
    if (call.node != history_.acknowledged->node) history_.acknowledged->leader_changed = true;
  } else if (context.confirmer.detect_stall(call, context.now) || may_still_apply(context.now)) {
    // The server may apply the unanswered write after this read, which then proves nothing.
    applies_until_ = context.now + context.env.options.writes.lane_settle;
    return step::Send{applies_until_};
  }
  const Confirmer::Finding finding = context.confirmer.judge(request_, history_, found, context.now, stream);
  // The first read of a new leader can be stale, so an entry from before this write need not be a concurrent one.
  if (finding.fate == Fate::replaced && context.cluster.node_count() > 1 &&
      found->version.index < history_.acknowledged->version.index)
    return on_unconfirmed(context, found);
  switch (finding.fate) {
    case Fate::kept:
    case Fate::replaced:
      context.pipeline.on_kept(request_.place(), context.confirmer.was_slow(call, context.now), cost_of_loss());
      return finding.fate == Fate::kept ? succeed(finding.version) : on_replaced(context, finding, found);
    case Fate::lost:
      if (history_.acknowledged) return on_lost(context, found);
      read_at_ = context.now;
      return enter(Stage::request);  // the retry of an unanswered write, under its idempotency key
    case Fate::conflict:
      discard_acknowledgement(context);
      context.pipeline.on_conflict(request_.place(), context.now);
      if (!may_decide_again()) return fail_condition(found);
      request_.conditional->decided = false;
      return start(context);
    case Fate::unknown:
      break;
  }
  return on_unconfirmed(context, found);
}

/// The leader has not applied the write. That holds only while it leads: it may have replicated the write before
/// another one overwrote it in its own log.
void WriteFsm::discard_acknowledgement(const WriteContext& context) {
  if (context.cluster.node_count() > 1) lost_by_ = history_.acknowledged->node;
  history_.acknowledged.reset();
}

/// The write was acknowledged and had no effect, so it starts over.
WriteStep WriteFsm::on_lost(const WriteContext& context, const std::optional<Entry>& found) {
  const std::string& node = context.cluster.address(history_.acknowledged->node);
  losses_ = context.confirmer.count_loss(request_, node, history_.sent, context.now);
  discard_acknowledgement(context);
  context.pipeline.on_lost(request_.place(), context.now, cost_of_loss());
  if (lost_by_) replaced_.reset();  // another node may still apply this repetition
  if (replaced_) return repeat_replaced(context, found);
  // With a wrong offset the write's own entry looks older than the write, so an error must not say "not applied".
  const bool puts = request_.method == wire::Method::put;
  if (history_.offset && puts && found && found->value == wire::stored_by(*request_.payload).value)
    maybe_applied_before_ = true;
  renew_idempotency_key(context);
  WriteStep again = start(context);

  // On a shard that drops writes, one that the deadline interrupts would turn "not applied" into "unknown".
  const TimePoint starts = std::get<step::Send>(again).not_before.value_or(context.now);
  const bool has_time = starts + server::time_for_a_write < request_.deadline;
  if (losses_ >= server::losses_of_a_dropping_shard && !has_time) {
    context.confirmer.warn_dropped(request_.shard, node);
    return abort_with(Ending::not_stored);
  }
  context.env.counters.writes.lost_writes_repeated.add();
  return again;
}

/// The write is not visible, but may have taken effect.
WriteStep WriteFsm::on_unconfirmed(const WriteContext& context, const std::optional<Entry>& found) {
  if (!history_.acknowledged) return step::Fail{*history_.unknown_outcome};
  // As in `on_lost`. A client with one node meets another leader when `set_nodes` replaces that node.
  if (context.cluster.node_count() > 1 || history_.acknowledged->leader_changed) replaced_.reset();
  if (history_.acknowledged->leader_changed) {
    if (request_.may_apply_twice) return repeat(context);
    return abort_with(Ending::leader_changed);
  }
  // Either the write is lost or the server is overloaded: both call for a lower rate.
  context.pipeline.on_lost(request_.place(), context.now, cost_of_loss());
  if (replaced_) return give_up(context);
  step::Fail failure = request_.has_condition() ? fail_condition(found) : abort_with(Ending::not_visible);
  failure.ending = Ending::not_visible;
  if (request_.user_idempotency_key) {
    failure.why.do_not_retry = true;  // the server skips further writes with this idempotency key
  } else if (!found && context.now - history_.acknowledged->at <= server::slowest_prompt_answer) {
    // A shard that drops writes answers too slowly to prove the loss of a new key. A still later read is not even a
    // sign of a loss, because another client may have removed the key.
    const std::string& node = context.cluster.address(history_.acknowledged->node);
    losses_ = context.confirmer.count_loss(request_, node, history_.sent, context.now);
  }
  if (request_.may_apply_twice) return repeat(context);
  unproven_ = std::make_unique<step::Fail>(std::move(failure));
  return look_for_proof(context);
}

/// The read-back has proven nothing, but the index of the write may prove a loss: now, after the read-back of another
/// write, or once the number of shards is certain. With several nodes, a follower may have the write all the same.
WriteStep WriteFsm::look_for_proof(const WriteContext& context) {
  using Collision = StoredWrites::Collision;
  const ShardRange possible = context.cluster.shard_number().possible();
  const std::optional<Collision> collision = context.confirmer.collision_of(request_, history_);
  if (!collision || context.cluster.node_count() > 1) return *unproven_;
  if (collision == Collision::certain) {
    unproven_.reset();
    return on_lost(context, std::nullopt);
  }

  Duration longest_wait{0};
  // In doubt, the other writes of the server's shard can be in any lane.
  if (context.pipeline.taken(request_.place().lane) > 1 || possible.least < possible.most)
    longest_wait = server::time_for_a_write;
  if (collision != Collision::none) longest_wait = server::longest_doubt;
  const TimePoint looks_again = context.now + server::read_back_window;
  const TimePoint last_start = std::min(request_.deadline, context.closes) - server::time_for_a_write;
  if (looks_again < std::min(history_.acknowledged->at + longest_wait, last_start)) return step::Send{looks_again};
  return *unproven_;
}

/// A repeatable write starts over after an unknown outcome, as if its user had submitted it again.
step::Send WriteFsm::repeat(const WriteContext& context) {
  maybe_applied_before_ = true;
  if (history_.acknowledged) renew_idempotency_key(context);
  history_ = {};
  const std::optional<TimePoint> backed_off = std::get<step::Send>(start(context)).not_before;
  return {backed_off ? *backed_off : context.now + context.env.random.jitter(server::contention_jitter)};
}

/// The server would skip a write under a key that it has acknowledged.
void WriteFsm::renew_idempotency_key(const WriteContext& context) {
  if (request_.has_idempotency_key) idempotency_key_ = context.env.random.token();
}

// --- 5. failed requests ---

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
      awaits_answer_ = false;
      return verdict.applied_unknown ? on_unknown_outcome(context, verdict, retry)
                                     : on_refusal(context, verdict, retry);
    case Stage::read_back:
      if (history_.acknowledged)
        history_.acknowledged->interrupted = true;
      else if (verdict.code == ErrorCode::deadline_exceeded)
        applies_until_ = TimePoint::max();  // a frozen server applies the write whenever it continues
      break;
  }
  return retry;
}

/// The attempt certainly had no effect, so any retry is safe.
Decision WriteFsm::on_refusal(const WriteContext& context, const Verdict& verdict, Decision retry) {
  applies_until_ = {};
  if (replaced_) return {Decision::Kind::finish};  // `on_no_retry` gives up
  if (request_.only_client_checks()) {
    // The key may change before the retry. After an unknown outcome the change may be this write.
    if (retry.kind != Decision::Kind::finish && !history_.unknown_outcome) enter(Stage::first_read);
    return retry;
  }
  if (verdict.code != ErrorCode::precondition_failed || !may_decide_again()) return retry;
  request_.conditional->decided = false;
  if (is_confirmed(context)) context.pipeline.on_conflict(request_.place(), context.now);
  return {Decision::Kind::start_over};
}

/// The attempt may have taken effect, or may still do so. Only an idempotency key or `repeatable` permits a retry.
Decision WriteFsm::on_unknown_outcome(const WriteContext& context, const Verdict& verdict, Decision retry) {
  history_.unknown_outcome = verdict;
  replaced_.reset();
  applies_until_ = context.now + context.env.options.writes.lane_settle;
  if (!request_.may_be_resent() || retry.kind == Decision::Kind::finish) return {Decision::Kind::finish};

  // NoriKV 0.1.0 records an idempotency key only when it answers, so it would apply the retry too, over what others
  // have written since. Unless the server compares versions, the key is read first.
  const bool server_checks = request_.conditional && !request_.only_client_checks();
  const bool reads =
      !request_.may_apply_twice && history_.before && !server_checks && !unreadable_ && is_confirmed(context);
  if (!reads && !request_.may_apply_twice && context.pipeline.unlimited()) return retry;
  const TimePoint until = std::max(retry.until, applies_until_);
  if (until >= request_.deadline) return {Decision::Kind::finish};
  if (reads) enter(Stage::read_back);
  if (request_.may_apply_twice) repeat(context);
  return {Decision::Kind::wait, until, reads ? AttemptReason::confirm : retry.reason};
}

/// A write whose node stays down usually does not get here: it waits for a leader until its deadline.
WriteStep WriteFsm::on_no_retry(const WriteContext& context, const Verdict& verdict, std::size_t node) {
  if (can_give_up()) return give_up(context);
  if (!confirms()) return step::Fail{verdict};
  // A token may only permit writing, but not one that has just read a key: that denial can be a proxy's error page.
  const bool has_read = stage_ == Stage::read_back && (history_.before || history_.offset);
  if (verdict.code == ErrorCode::permission_denied && !has_read) {
    unreadable_ = true;
    context.confirmer.warn_unconfirmed(request_.shard, context.cluster.address(node));
    if (history_.acknowledged) return succeed(history_.acknowledged->version);
    return enter(Stage::request);
  }
  if (stage_ == Stage::read_back) return step::Fail{history_.acknowledged ? verdict : *history_.unknown_outcome};
  // If the node itself has failed the first read, the write proceeds without it.
  const bool server_fails = verdict.failure == Failure::permanent || verdict.failure == Failure::ambiguous;
  if (verdict.node_answered && server_fails) return enter(Stage::request);
  return step::Fail{verdict};
}

// --- 6. the result ---

WriteStep WriteFsm::succeed(Version version) const {
  if (request_.is_update()) return Success{Updated{version, true, request_.conditional->rounds}};
  return Success{version};
}

step::Fail WriteFsm::fail_condition(const std::optional<Entry>& found) const {
  step::Fail failure{verdict_of(ErrorCode::precondition_failed), Ending::condition_failed};
  failure.why.mismatch = VersionMismatch{request_.expected, version_of(found)};
  // Other conditions can be renewed by reading the key.
  failure.why.do_not_retry = found && request_.conditional && request_.conditional->kind == Conditional::Kind::absent;
  return failure;
}

WriteSummary WriteFsm::summary() const {
  return {.may_be_applied = may_be_applied(),
          .acknowledged = history_.acknowledged.has_value(),
          .losses = losses_,
          .own_idempotency_key = request_.user_idempotency_key,
          .could_be_repeatable = request_.is_plain_write() && !request_.may_apply_twice};
}

// --- used by all stages ---

step::Send WriteFsm::enter(Stage stage) {
  stage_ = stage;
  if (stage == Stage::request || get_) return {};
  // An update has no payload before its first round.
  get_ = std::make_shared<const std::string>(request_.conditional ? wire::encode_get(request_.conditional->key)
                                                                  : wire::encode_get_of(*request_.payload));
  return {};
}

bool WriteFsm::is_confirmed(const WriteContext& context) const {
  return context.confirmer.confirms(context.cluster.known_leader(request_.shard));
}

/// Never after an unknown outcome: the new value may be this update's own, which would then be applied twice.
bool WriteFsm::may_decide_again() const {
  return request_.is_update() && request_.conditional->rounds < request_.conditional->max_rounds &&
         !history_.unknown_outcome;
}

}  // namespace norikv::core
