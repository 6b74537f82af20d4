#include "core/confirm/confirmation.hpp"

#include <algorithm>
#include <chrono>
#include <utility>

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

void Confirmation::on_first_read(const std::optional<Entry>& found) {
  history_.before = before_of(found);
  has_seen_other_write_ = false;
  other_entry_.reset();
}

void Confirmation::on_sent(const WriteContext& context) {
  history_.sent = context.now;
  first_rechecked_.reset();
  if (!is_needed(context)) return;
  context.confirmer.on_sent(context.now);
  context.confirmer.note_ttl(request_);
}

void Confirmation::on_recheck(const Confirmer& confirmer, const std::optional<Entry>& found) {
  const bool shows_other = confirmer.shows_other_write(request_, found);
  if (shows_other) has_seen_other_write_ = true;
  // An entry that has been removed or has expired since the previous recheck must not come back.
  if (shows_other || !found) other_entry_ = found;
  if (!found || found->version.index <= request_.expected.value_or(Version{}).index) return;
  first_rechecked_ = std::min(first_rechecked_.value_or(found->version.index), found->version.index);
}

bool Confirmation::on_acknowledged(const WriteContext& context, const CallRecord& call, Version version,
                                   std::optional<WatchId> stream) {
  Confirmer& confirmer = context.confirmer;
  confirmer.on_acknowledged(call, version, context.now);
  if (!confirmer.confirms(call.node)) {
    confirmer.detect_collision(request_, call, context.cluster.address(call.node), version,
                               context.pipeline.taken(request_.place().lane), context.now);
  }
  // After a collision the node is no longer trusted to keep concurrent writes, so they must be spaced out again.
  context.pipeline.set_paced(!confirmer.trusts(call.node));
  if (!confirmer.confirms(call.node)) return false;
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

// --- the read-back ---

Conclusion Confirmation::on_read_back(const WriteContext& context, const CallRecord& read,
                                      const std::optional<Entry>& found, std::optional<WatchId> stream) {
  found_ = version_of(found);
  if (history_.answered && read.node != history_.node) history_.leader_changed = true;
  const TimePoint arrived = std::min(context.now, read.arrived);
  const Confirmer::Finding finding = context.confirmer.judge(request_, history_, found, arrived, stream);
  switch (finding.fate) {
    case Fate::kept:
      context.pipeline.on_kept(request_.place(), context.confirmer.was_slow(read, context.now), cost_of_loss());
      doubt_ = finding.doubt;
      return doubt_ ? resolve_doubt(context) : on_kept(finding.version);
    case Fate::replaced:
      // The first read of a new leader can be stale, so an entry from before this write need not be a concurrent one.
      if (context.cluster.node_count() > 1 && found_->index < history_.version.index) break;
      context.pipeline.on_kept(request_.place(), context.confirmer.was_slow(read, context.now), cost_of_loss());
      return on_replaced(context, found, finding.was_never_visible);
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

Conclusion Confirmation::on_kept(Version version) const {
  // A new entry before the write's own is another client's even if it has the same bytes, unless a try is unaccounted
  // for. The entry that a remove has left has no index to compare.
  const bool follows_other = first_rechecked_ && found_ == version && *first_rechecked_ < version.index;
  if (has_seen_other_write_ || (follows_other && !history_.has_unknown_outcome)) return {Kind::overwrote};
  return {Kind::success, version};
}

Conclusion Confirmation::resolve_doubt(const WriteContext& context) {
  using Author = MeasuredOffsets::Author;
  constexpr Duration poll_interval = std::chrono::milliseconds{10};  // little beside the commit that it waits for
  const Author author = context.confirmer.author_of(*doubt_, context.now);
  awaits_proof_ = author == Author::pending;
  if (awaits_proof_) return {.kind = Kind::undecided, .at = context.now + poll_interval};
  const Fate if_not_own = std::exchange(doubt_, std::nullopt)->if_not_own;
  if (author == Author::self) return on_kept(*found_);
  if (author == Author::unknown || if_not_own != Fate::conflict || history_.leader_changed) return {Kind::unknown};
  discard_acknowledgement(context);
  return {Kind::conflict};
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
  if (history_.leader_changed) return {Kind::new_leader};
  // Either the write is lost or the server is overloaded: both call for a lower rate.
  context.pipeline.on_lost(request_.place(), context.now, cost_of_loss());
  // A shard that drops writes answers too slowly to prove the loss of a new key, so a missing key counts towards its
  // losses without a proof. After `slowest_prompt_answer` it does not, because another client may have removed it.
  const bool is_recent = context.now - history_.at <= server::slowest_prompt_answer;
  if (!found_ && is_recent && !request_.user_idempotency_key) count_loss(context);
  return request_.may_apply_twice ? Conclusion{Kind::unknown} : look_for_proof(context);
}

/// The read-back has proven nothing, but the index of the write may prove a loss: now, after the read-back of another
/// write, or once the number of shards is certain. With several nodes, a follower may have the write all the same.
Conclusion Confirmation::look_for_proof(const WriteContext& context) {
  if (doubt_) return resolve_doubt(context);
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

/// NoriKV 0.1.0 compares a condition with the applied state, so the write that has replaced this put or remove may be
/// an update of the older value, which would undo it. Only this writer can notice that, so it sends its write again,
/// with `found` as its first read. After a late read-back the other write may also be a later one, which a repetition
/// would destroy. And the server would skip a repetition under the user's idempotency key.
Conclusion Confirmation::on_replaced(const WriteContext& context, const std::optional<Entry>& found,
                                     bool was_never_visible) {
  const bool may_repeat = (was_never_visible || request_.may_overwrite) && !request_.user_idempotency_key;
  const TimePoint sends =
      context.now + server::shortest_repetition_pause +
      context.env.random.jitter(server::longest_repetition_pause - server::shortest_repetition_pause);
  if (!may_repeat || repetitions_ == server::max_repetitions || !has_time_to_repeat(context, sends)) {
    context.env.counters.writes.replaced_writes_given_up.add();
    return {Kind::given_up};
  }
  context.env.counters.writes.replaced_writes_repeated.add();
  ++repetitions_;
  discard_acknowledgement(context);
  forget_attempts();
  on_first_read(found);
  return {.kind = Kind::replaced, .at = sends};
}

/// A contended key must not use up the time of the writes that wait for it, which may be those of other keys.
bool Confirmation::has_time_to_repeat(const WriteContext& context, TimePoint sends) const {
  if (request_.is_group && sends > request_.group.repeats_until()) return false;
  if (sends > context.pipeline.repeats_until(request_.place())) return false;
  return std::min(request_.deadline, context.closes) - sends >= server::time_for_a_write;
}

}  // namespace norikv::core
