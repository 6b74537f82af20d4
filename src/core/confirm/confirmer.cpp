#include "core/confirm/confirmer.hpp"

#include <algorithm>
#include <chrono>
#include <string>
#include <utility>

namespace norikv::core {
namespace {

constexpr Duration loop_check_interval = std::chrono::milliseconds{25};
// After a pause of the whole process, a transport's threads need some time to read the replies that came meanwhile.
constexpr Duration time_to_resume = std::chrono::milliseconds{10};
constexpr std::size_t max_suspects = 64;
// A client with combined writes competes for a busy key all the time, so one that backed off further would get no
// better chance, and its writes would time out.
constexpr std::uint32_t max_commits_for_a_group = 3;

wire::Stored stored_by(const Request& request) {
  return request.method == wire::Method::remove ? wire::Stored{} : wire::stored_by(*request.payload);
}

/// Stands in for a skipped first read: an entry that is older than the write counts as unchanged, any other as new.
/// None if a restart may have changed the offset, unless the entry is exactly what the write has stored.
std::optional<Before> inferred_before(const ShardOffset::Steady& known, Version acknowledged,
                                      const std::optional<Entry>& found, bool own, std::optional<WatchId> stream) {
  if (!found) return before_of(found);
  const std::int64_t offset = offset_between(acknowledged, found->version);
  if (stream != known.stream && !(own && offset == known.value)) return std::nullopt;
  return offset < known.value ? before_of(found) : before_of(std::nullopt);
}

/// Whether the acknowledged version is that of the last attempt, in the log of the current leader. The answer to a
/// known idempotency key has the version of an earlier write.
bool has_own_version(const Request& request, const WriteHistory& write) {
  return !request.user_idempotency_key && !write.has_unknown_outcome && !write.has_copy && !write.leader_changed;
}

ShardOffset::Sample sample_of(const WriteHistory& write, Version found) {
  ShardOffset::Sample sample{offset_between(write.version, found), {}, write.stream, write.sent, write.at};
  if (write.before->version) sample.of_first_read = offset_between(write.version, *write.before->version);
  return sample;
}

}  // namespace

void Confirmer::forget_shards() {
  offsets_.clear();
  collisions_ = {};
  losses_.clear();
}

bool Confirmer::trusts(std::optional<std::size_t> leader) const {
  const Confirm confirm = env_.options.writes.confirm;
  if (confirm != Confirm::never && (has_collided_ || !suspects_.empty())) return false;
  const auto is_trusted = [confirm](const Node& node) {
    return node.says_it_keeps_writes || (node.has_real_term && confirm != Confirm::always);
  };
  return leader ? is_trusted(nodes_[*leader]) : std::ranges::any_of(nodes_, is_trusted);
}

bool Confirmer::accepts_vector_write(std::size_t node) const {
  const Confirm confirm = env_.options.writes.confirm;
  return nodes_[node].says_it_keeps_vectors || confirm == Confirm::never ||
         (confirm == Confirm::automatic && nodes_[node].has_real_term);
}

std::uint32_t Confirmer::commits_to_spread(const Request& request, std::optional<std::size_t> leader,
                                           std::uint32_t contention, TimePoint now) const {
  // The client that has won the last conflict backs off as far as the losers. Otherwise it would compete for every
  // commit, until the other clients have no round left.
  if (request.is_group && contention > 0) contention = max_commits_for_a_group;
  // Programs that are woken together often claim a key with the same value. Two such writes can't be told apart if they
  // get the same index, which a random delay makes rare.
  if (request.conditional && request.conditional->kind == Conditional::Kind::absent && confirms(leader))
    contention = std::max(contention, 1U);
  const bool compares_bytes = request.conditional && request.method != wire::Method::remove;
  const auto offsets = compares_bytes && !request.user_idempotency_key ? offsets_.find(request.shard) : offsets_.end();
  if (offsets != offsets_.end())
    contention = std::max(contention, offsets->second.of_conditional.commits_against_lockstep(now));
  return contention == 0 || trusts(leader) ? 0 : contention;
}

std::optional<ShardOffset::Steady> Confirmer::offset_for(const Request& request, TimePoint now) const {
  const auto offsets = request.may_apply_twice ? offsets_.find(request.shard) : offsets_.end();
  // With a wrong number of shards, the keys of one shard of the client have the offsets of several of the server.
  if (offsets == offsets_.end() || stored_by(request).ttl_ms > 0 || !shards_.is_certain(request.key)) return {};
  // A restart changes the offset, and the end of a topology stream can go unnoticed. So the offset is used only if its
  // latest sample is so recent that the server cannot have restarted since.
  const ShardOffset& offset = offsets->second.of_all;
  return now - offset.seen() <= server::shortest_restart ? offset.steady() : std::nullopt;
}

// --- the requests of a write ---

void Confirmer::on_sent(TimePoint now) {
  if (now - last_sent_ < server::fastest_commit) last_overlap_ = now;
  last_sent_ = now;
  check_loop(now);
}

void Confirmer::note_ttl(const Request& request) {
  if (request.method == wire::Method::put && stored_by(request).ttl_ms > 0) expiring_.add(request.key);
}

void Confirmer::check_loop(TimePoint now) {
  if (env_.timers.pending(loop_check_) || now - last_sent_ > server::slowest_prompt_answer) return;
  loop_check_due_ = now + loop_check_interval;
  loop_check_ = env_.timers.schedule(loop_check_due_, {TimerKind::loop_check, 0});
}

void Confirmer::on_loop_check(TimePoint now) {
  if (now - loop_check_due_ > loop_check_interval) last_pause_ = {loop_check_due_, now + time_to_resume};
  check_loop(now);
}

void Confirmer::set_says_it_keeps_writes(const CallRecord& write, bool says_so) {
  if (is_of_key(write.method)) nodes_[write.node].says_it_keeps_writes = says_so;
  if (wire::is_vector(write.method)) nodes_[write.node].says_it_keeps_vectors = says_so;
}

void Confirmer::on_acknowledged(const CallRecord& call, Version version, TimePoint now) {
  judge_suspects();
  Node& node = nodes_[call.node];
  node.has_real_term = !server::has_placeholder_term(version);
  if (!node.usual_read) return;
  // A slow network or a busy machine delays reads as well, and a blocked loop is no sign of a commit either.
  const Duration least_commit_time = earliest_arrival(call, now) - call.started - 2 * node.last_read;
  if (now - call.started - *node.usual_read < server::fastest_commit) {
    node.slow_writes = 0;
  } else if (call.started >= node.slow_write_ended && least_commit_time >= server::fastest_commit) {
    ++node.slow_writes;
    node.slow_write_ended = now;
  }
}

/// The reply may have been waiting since the oldest overdue timer, if the loop was blocked. The time that a transport's
/// thread has noted is too late if that thread was paused too.
TimePoint Confirmer::earliest_arrival(const CallRecord& call, TimePoint now) const {
  const TimePoint noted = call.arrived < last_pause_.ended ? std::min(call.arrived, last_pause_.began) : call.arrived;
  return std::max(call.started, std::min({now, noted, env_.timers.next_deadline().value_or(now)}));
}

bool Confirmer::was_slow(const CallRecord& read, TimePoint now) const {
  return earliest_arrival(read, now) - read.started - nodes_[read.node].recent_read.value() >
         server::read_back_window / 2;
}

void Confirmer::on_read(const CallRecord& call, TimePoint now) {
  Node& node = nodes_[call.node];
  node.last_read = now - call.started;
  node.round_trip = std::min(node.round_trip.value_or(Duration::max()), node.last_read);
  node.usual_read = std::min(node.usual_read.value_or(Duration::max()), node.last_read);
  node.recent_read.add(node.last_read, now);
  reads_are_forbidden_ = false;
}

/// The checked entry may have expired instead. The key is then missing or shows an older entry, and a key with one
/// writer must not get an error for that.
bool Confirmer::shows_other_write(const Request& request, const std::optional<Entry>& found) const {
  const bool removes = request.method == wire::Method::remove;
  if (!found) return request.expected && !removes && !expiring_.may_contain(request.key);
  const bool own = !removes && found->value == stored_by(request).value;
  return !own && found->version.index > request.expected.value_or(Version{}).index;
}

// --- what the read-back shows ---

bool Confirmer::detect_stall(const CallRecord& read, TimePoint now) {
  const Duration took = now - read.started;
  std::optional<Duration>& usual = nodes_[read.node].usual_read;
  if (took - usual.value_or(took) <= server::slowest_prompt_answer) return false;
  usual = took;  // in case the network has become slower
  return true;
}

Confirmer::Finding Confirmer::judge(const Request& request, WriteHistory write, const std::optional<Entry>& found,
                                    TimePoint now, std::optional<WatchId> stream) {
  const wire::Stored stored = stored_by(request);
  const Node& node = nodes_[write.node];
  write.removes = request.method == wire::Method::remove;
  write.conditional = request.has_condition();
  write.has_user_key = request.user_idempotency_key;
  if (!write.before && request.expected) write.before = Before{request.expected};  // the server has compared it
  if (stored.ttl_ms > 0) write.ttl = std::chrono::milliseconds{stored.ttl_ms};
  // A restart, which no failed read need have shown, brings this client's own expired entries back.
  const bool may_have_restarted = (!stream || stream != write.stream) && now - write.at >= server::shortest_restart;
  if (may_have_restarted && expiring_.may_contain(request.key)) write.interrupted = true;
  write.typical_latency = typical_latency_.value_or(server::commit_interval);
  // A prompt read-back proves a loss only because nobody can overwrite the value before the next commit. On a server
  // without a commit interval, others may have read and replaced it at any time.
  const bool has_commit_interval =
      server::has_placeholder_term(write.version) || node.slow_writes >= server::writes_that_show_commits;
  write.may_be_built_on = write.has_unknown_outcome || !has_commit_interval;
  bool own = !write.removes && found && found->value == stored.value;
  if (write.offset) {
    write.before = inferred_before(*write.offset, write.version, found, own, stream);
    if (!write.before) return {Fate::unknown};
  }
  // Nothing must be learned from an entry that may predate this attempt: the first read's, or any after an unknown
  // outcome or under a user's idempotency key.
  std::optional<ShardOffset::Sample> sample;
  if (own && write.before && write.before->version != found->version && has_own_version(request, write))
    sample = sample_of(write, found->version);
  // Only a conditional write needs to know who has stored equal bytes.
  std::optional<Doubt> doubt;
  if (sample && write.conditional) {
    ShardOffset& offset = conditional_offset(request, write.node);
    offset.learn(*sample);
    const ShardOffset::Owner owner = offset.owner_of(*sample);
    // A likely offset is too small if this write was lost, and the entry is that of the write before it.
    const bool is_uncertain = offset.certainty() != ShardOffset::Certainty::certain;
    if (sample->offset != 0 && (is_uncertain || measured_.is_in_use()) && measured_.can_measure(write.node)) {
      doubt = {{write.node, request.key, sample->offset, write.stream, now}, fate_of(write, found, false, now)};
      if (author_of(*doubt, now) != MeasuredOffsets::Author::self) sample.reset();  // It may be wrong.
    } else {
      own = owner == ShardOffset::Owner::self;
      if (owner == ShardOffset::Owner::unknown) return {Fate::unknown};
    }
  }

  Finding finding{fate_of(write, found, own, now), own ? found->version : write.version};
  finding.doubt = doubt;
  finding.was_never_visible = finding.fate == Fate::replaced && was_never_visible(write, found, now);
  // Any change of the key shows that the shard stores writes. That ends a series of losses, and neither this write nor
  // one that overlaps it begins the next series. Without a first read, only the write's own bytes show a change.
  if (write.before ? write.before->version != version_of(found) : own) losses_[request.shard] = {.last = now};
  if (finding.fate == Fate::kept && own && write.answered) {
    const Duration took = write.at - write.sent;
    typical_latency_ = typical_latency_ ? (*typical_latency_ * 7 + took) / 8 : took;
    if (sample && write.stream) {
      stored_.add({request.key, write.version.index, *write.stream, write.sent}, sample->offset);
      if (shards_.is_certain(request.key) && !shards_.is_doubtful_hint()) offsets_[request.shard].of_all.learn(*sample);
    }
  }
  return finding;
}

/// Unless the number of shards is proven, two keys of one shard of the client can have the offsets of different shards
/// of the server. An update would then take its own entry for another client's, so each key starts a new estimate.
ShardOffset& Confirmer::conditional_offset(const Request& request, std::size_t node) {
  Offsets& offsets = offsets_[request.shard];
  const bool is_other_key = std::exchange(offsets.conditional_key, request.key) != request.key;
  if (is_other_key && !shards_.has_proven_total(node)) offsets.of_conditional = {};
  return offsets.of_conditional;
}

std::optional<Collision> Confirmer::collision_of(const Request& request, const WriteHistory& write) const {
  if (!write.stream || !has_own_version(request, write) || shards_.needs_correction()) return std::nullopt;
  return stored_.collision_of({request.key, write.version.index, *write.stream, write.sent}, shards_.possible());
}

std::string never_stored(std::uint32_t losses) {
  return "writes to this shard were acknowledged " + std::to_string(losses) +
         " times, never stored (see docs/server.md#storage-faults)";
}

std::uint32_t Confirmer::count_loss(const Request& request, const std::string& node, TimePoint sent, TimePoint now) {
  // With a wrong number of shards the client's own writes collide, however often they are repeated.
  if (!shards_.is_certain(request.key) || (shards_.is_doubtful_hint() && sent <= last_overlap_)) return 0;
  const std::uint32_t shard = request.shard;
  Losses& losses = losses_[shard];
  if (sent < losses.last) return losses.in_a_row;
  losses.last = now;
  if (++losses.in_a_row >= server::losses_beyond_doubt) warn_dropped(shard, node);
  return losses.in_a_row;
}

void Confirmer::warn_dropped(std::uint32_t shard, const std::string& node) {
  Losses& losses = losses_[shard];
  if (std::exchange(losses.warned, true)) return;
  const std::string text = "shard " + std::to_string(shard) + " on " + node + ": " + never_stored(losses.in_a_row);
  env_.out.deliveries.emplace_back(warning(WarningKind::writes_dropped, shard, node, text));
}

// --- writes that are not read back ---

void Confirmer::detect_collision(const Request& request, const CallRecord& call, const std::string& node,
                                 Version version, std::size_t writes_in_lane, TimePoint now) {
  const std::uint32_t lane = request.place().lane;
  const bool alone = writes_in_lane == 1;  // then no later write can overlap this one
  if (!request.user_idempotency_key) {
    const CollisionDetector::Write write{
        std::to_underlying(request.id), call.node, version, call.started, now, request.key};
    const std::optional<CollisionDetector::Write> other = collisions_.find(lane, write);
    if (other && !request.lane && !shards_.is_guess() && !shards_.is_unchecked_hint() && !shards_.is_disproved())
      on_collision(lane, {*other, write, node});
    else if (other && suspects_.size() < max_suspects)
      suspects_.push_back({*other, write, node});
    if (!alone) collisions_.remember(lane, write);
  }
  if (alone) collisions_.forget(lane);
  judge_suspects();
}

void Confirmer::judge_suspects() {
  for (Suspect& each : std::exchange(suspects_, {})) {
    const Collision collision = collision_between(each.one.key, each.other.key, shards_.possible());
    if (collision == Collision::certain) on_collision(jump_hash(each.one.key, shards_.possible().least), each);
    if (collision == Collision::likely) suspects_.push_back(std::move(each));
  }
}

void Confirmer::on_collision(std::uint32_t shard, const Suspect& writes) {
  const auto& [one, other, node] = writes;
  has_collided_ = true;
  env_.counters.writes.write_collisions.add();
  WarningEvent event = warning(WarningKind::write_collision, shard, node, {});
  event.version = other.version;
  event.operations[0] = one.operation;
  event.operations[1] = other.operation;
  event.message = "writes " + std::to_string(one.operation) + " and " + std::to_string(other.operation) + " of shard " +
                  std::to_string(shard) + " were both acknowledged as version " + std::to_string(other.version.term) +
                  ":" + std::to_string(other.version.index) + ": one of them is lost";
  env_.out.deliveries.emplace_back(std::move(event));
}

}  // namespace norikv::core
