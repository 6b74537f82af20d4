#include "core/confirm/confirmation.hpp"

#include <algorithm>

#include "core/server_assumptions.hpp"

namespace norikv::core {

using Kind = Conclusion::Kind;

// --- up to the acknowledgement ---

bool Confirmation::start(const WriteContext& context, bool starts_over) {
  // A put with an expected version needs no first read: the server compares it.
  const bool needs_before = is_of_key(request_.method) && !request_.expected && is_needed(context);
  // A write that starts over skips its first read only if the previous try did. It also reads if a try was judged lost
  // although the key had its value: the shard's offset may be wrong, and would make every try look lost.
  const bool may_skip = !starts_over || (history_.offset && !has_found_own_bytes_);
  history_.offset = needs_before && may_skip ? context.confirmer.offset_for(request_, context.now) : std::nullopt;
  return needs_before ? !history_.offset : should_open_by_reading(context);
}

/// While the shard count is unknown, most requests may open a shard, and others then wait for their answer. Reading
/// first shortens that wait: a read is answered at once, and a write only after its commit. A follower's refusal of the
/// read is harmless too.
bool Confirmation::should_open_by_reading(const WriteContext& context) const {
  if (!request_.lane || request_.expected || !context.confirmer.may_read()) return false;
  const std::optional<std::size_t> leader = context.cluster.known_leader(request_.shard);
  return !leader || !context.cluster.shard_knowledge().may_open(*leader, request_.shard, request_.key).empty();
}

bool Confirmation::misses_first_read(const WriteContext& context) {
  if (!history_.offset) return false;
  history_.offset = context.confirmer.offset_for(request_, context.now);
  return !history_.offset;
}

void Confirmation::on_sent(const WriteContext& context) {
  history_.sent = context.now;
  awaits_answer_ = true;
  if (replaced_) context.env.counters.writes.replaced_writes_repeated.add();
  if (is_needed(context)) context.confirmer.on_sent(context.now);
}

void Confirmation::on_write_failed(bool may_be_applied) {
  awaits_answer_ = false;
  if (!may_be_applied) return;
  history_.has_unknown_outcome = true;
  replaced_.reset();
}

bool Confirmation::on_acknowledged(const WriteContext& context, const CallRecord& call, Version version,
                                   std::optional<WatchId> stream) {
  Confirmer& confirmer = context.confirmer;
  awaits_answer_ = false;
  confirmer.on_acknowledged(call, version, context.now);
  if (is_forbidden_ || !confirmer.confirms(call.node)) {
    confirmer.detect_collision(request_, call, context.cluster.address(call.node), version,
                               context.pipeline.taken(request_.place().lane), context.now);
  }
  // After a collision the node is no longer trusted to keep concurrent writes, so they must be spaced out again.
  context.pipeline.set_paced(!confirmer.trusts(call.node));
  if (is_forbidden_ || !confirmer.confirms(call.node)) return false;
  history_.answered = true;
  history_.version = version;
  history_.node = call.node;
  history_.stream = stream;
  history_.at = confirmer.earliest_arrival(call, context.now);
  history_.round_trip = confirmer.round_trip(call.node);
  return true;
}

bool Confirmation::on_leader_change(const WriteContext& context) {
  if (context.cluster.node_count() == 1) return false;  // a single node has no successor
  const std::optional<std::size_t> leader = context.cluster.known_leader(request_.shard);
  if (!history_.answered) return lost_by_ && leader != lost_by_ && !request_.may_apply_twice;
  if (leader != history_.node) history_.leader_changed = true;
  return false;
}

/// A write-only token is denied every read, so its writes go unconfirmed. A token that has just read a key is not
/// write-only: a denial can then be a proxy's error page, and must not turn confirmation off.
bool Confirmation::try_do_without(const WriteContext& context, std::size_t node, bool is_read_back) {
  if (is_read_back && (history_.before || history_.offset)) return false;
  is_forbidden_ = true;
  context.confirmer.warn_unconfirmed(request_.shard, context.cluster.address(node));
  return true;
}

// --- the read-back ---

Conclusion Confirmation::on_read_back(const WriteContext& context, const CallRecord& read,
                                      const std::optional<Entry>& found, std::optional<WatchId> stream) {
  found_ = version_of(found);
  if (history_.answered && read.node != history_.node) history_.leader_changed = true;
  const Confirmer::Finding finding = context.confirmer.judge(request_, history_, found, context.now, stream);
  switch (finding.fate) {
    case Fate::kept:
      context.pipeline.on_kept(request_.place(), context.confirmer.was_slow(read, context.now), cost_of_loss());
      return {Kind::success, finding.version};
    case Fate::replaced:
      // The first read of a new leader can be stale, so an entry from before this write need not be a concurrent one.
      // Under the user's idempotency key the acknowledged version may be that of an earlier write, and shows nothing.
      if (context.cluster.node_count() > 1 && (request_.user_idempotency_key || found_->index < history_.version.index))
        break;
      context.pipeline.on_kept(request_.place(), context.confirmer.was_slow(read, context.now), cost_of_loss());
      replaced_ = finding.version;
      if (!may_repeat_replaced(finding)) return {Kind::success, give_up(context)};
      discard_acknowledgement(context);
      return repeat_replaced(context, found);
    case Fate::lost:
      return history_.answered ? on_lost(context, found) : Conclusion{Kind::unapplied};
    case Fate::conflict:
      discard_acknowledgement(context);
      return {Kind::conflict};
    case Fate::unknown:
      break;
  }
  return history_.answered ? on_unconfirmed(context) : Conclusion{Kind::unknown};
}

/// The leader has not applied the write. That holds only while it leads: it may have replicated the write before
/// another one overwrote it in its own log.
void Confirmation::discard_acknowledgement(const WriteContext& context) {
  if (context.cluster.node_count() > 1) lost_by_ = history_.node;
  history_.answered = false;
  history_.interrupted = false;
  history_.leader_changed = false;
  history_.version = {};
}

void Confirmation::count_loss(const WriteContext& context) {
  losses_ = context.confirmer.count_loss(request_, context.cluster.address(history_.node), history_.sent, context.now);
}

Conclusion Confirmation::on_lost(const WriteContext& context, const std::optional<Entry>& found) {
  count_loss(context);
  discard_acknowledgement(context);
  context.pipeline.on_lost(request_.place(), context.now, cost_of_loss());
  if (lost_by_) replaced_.reset();  // another node may still apply this repetition
  if (replaced_) return repeat_replaced(context, found);
  // With a wrong offset the write's own entry looks older than the write, so an error must not say "not applied".
  const bool puts = request_.method == wire::Method::put;
  if (history_.offset && puts && found && found->value == wire::stored_by(*request_.payload).value)
    has_found_own_bytes_ = true;
  return {Kind::lost};
}

/// On a shard that drops writes, an attempt that the deadline interrupts would turn "not applied" into "unknown".
bool Confirmation::try_repeat_lost(const WriteContext& context, TimePoint starts) {
  if (losses_ >= server::losses_of_a_dropping_shard && starts + server::time_for_a_write >= request_.deadline) {
    context.confirmer.warn_dropped(request_.shard, context.cluster.address(history_.node));
    return false;
  }
  context.env.counters.writes.lost_writes_repeated.add();
  return true;
}

/// The acknowledged write is not visible, but may have taken effect.
Conclusion Confirmation::on_unconfirmed(const WriteContext& context) {
  // Another node may still apply a repetition. A client with one node meets another when `set_nodes` replaces it.
  if (context.cluster.node_count() > 1 || history_.leader_changed) replaced_.reset();
  if (history_.leader_changed) return {Kind::new_leader};
  // Either the write is lost or the server is overloaded: both call for a lower rate.
  context.pipeline.on_lost(request_.place(), context.now, cost_of_loss());
  if (replaced_) return {Kind::success, give_up(context)};
  // A shard that drops writes answers too slowly to prove the loss of a new key, so a missing key counts towards its
  // losses without a proof. After `slowest_prompt_answer` it does not, because another client may have removed it.
  const bool is_recent = context.now - history_.at <= server::slowest_prompt_answer;
  if (!found_ && is_recent && !request_.user_idempotency_key) count_loss(context);
  return request_.may_apply_twice ? Conclusion{Kind::unknown} : look_for_proof(context);
}

/// The read-back has proven nothing, but the index of the write may prove a loss: now, after the read-back of another
/// write, or once the number of shards is certain. With several nodes, a follower may have the write all the same.
Conclusion Confirmation::look_for_proof(const WriteContext& context) {
  awaits_proof_ = false;
  const ShardRange possible = context.cluster.shard_knowledge().possible();
  const std::optional<Collision> collision = context.confirmer.collision_of(request_, history_);
  if (!collision || context.cluster.node_count() > 1) return {Kind::unknown};
  if (collision == Collision::certain) return on_lost(context, std::nullopt);

  // Unless a collision is likely, the write waits only for the read-backs of other writes in flight, which may have its
  // index. While several shard counts are possible, such writes can be in other lanes too.
  const bool has_others = context.pipeline.taken(request_.place().lane) > 1 || possible.least < possible.most;
  Duration longest_wait = has_others ? server::time_for_a_write : Duration{0};
  if (collision == Collision::likely) longest_wait = server::time_to_learn_shard_count;
  const TimePoint looks_again = context.now + server::read_back_window;
  const TimePoint last_start = std::min(request_.deadline, context.closes) - server::time_for_a_write;
  awaits_proof_ = looks_again < std::min(history_.at + longest_wait, last_start);
  return {.kind = awaits_proof_ ? Kind::undecided : Kind::unknown, .at = looks_again};
}

// --- replaced writes ---

/// A late read-back can't tell a concurrent update that has undone the write from a later write, which a repetition
/// would destroy. A user who sets `repeatable` on a single remove has accepted that risk. A user of a bulk call may not
/// have, because there the option is on by default.
bool Confirmation::may_repeat_replaced(const Confirmer::Finding& finding) const {
  if (request_.user_idempotency_key) return false;  // the server would skip the repetition
  if (finding.was_never_visible) return true;
  return request_.method == wire::Method::remove && request_.may_apply_twice && !request_.is_bulk_write();
}

/// NoriKV 0.1.0 compares a condition with the applied state, so the write that has replaced this put or remove may be
/// an update of the older value, which would undo it. Only this writer can notice that, so it sends its write again.
/// `found` serves as the first read of the repetition.
Conclusion Confirmation::repeat_replaced(const WriteContext& context, const std::optional<Entry>& found) {
  const TimePoint sends =
      context.now + server::shortest_repetition_pause +
      context.env.random.jitter(server::longest_repetition_pause - server::shortest_repetition_pause);
  if (repetitions_ == server::max_repetitions || !has_time_to_repeat(context, sends))
    return {Kind::success, give_up(context)};
  ++repetitions_;
  forget_attempts();
  on_first_read(found);
  return {.kind = Kind::replaced, .at = sends};
}

/// The write could succeed at once instead, so it is repeated only in the first half of its timeout, and only
/// while the writes that wait for it have time to spare.
bool Confirmation::has_time_to_repeat(const WriteContext& context, TimePoint sends) const {
  if (sends > std::min(request_.group.repeats_until, context.pipeline.repeats_until(request_.place()))) return false;
  const Duration left = std::min({request_.deadline, request_.group.first_deadline, context.closes}) - sends;
  return left >= std::max(sends - request_.submitted, server::time_for_a_write);
}

Version Confirmation::give_up(const WriteContext& context) const {
  context.env.counters.writes.replaced_writes_given_up.add();
  return *replaced_;
}

}  // namespace norikv::core
