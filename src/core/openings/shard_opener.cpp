#include "core/openings/shard_opener.hpp"

#include <algorithm>

#include <norikv/routing.hpp>

#include "util/earlier.hpp"
#include "util/own_keys.hpp"

namespace norikv::core {
namespace {

// A client with pending operations keeps the lock for so long after its last opening, in case they need another shard.
// That is enough for an election and a few writes.
constexpr Duration linger = std::chrono::seconds{1};
// With no operation pending, the client keeps the lock only so long, and not for `linger`. That is enough for a user's
// thread that has just got a result to submit its next operation.
constexpr Duration longest_idle_time = std::chrono::milliseconds{20};
// After a slow opening the other shards will be slow too. The opener pauses for this time, so that a short program can
// end before it has begun to open them.
constexpr Duration pause_after_replay = std::chrono::seconds{1};
// The opener uses only a part of the node's limit on openings, to leave room and processor time for the user's keys.
constexpr std::size_t most_at_once = server::max_openings / 4;

}  // namespace

void ShardOpener::update(const Situation& situation, TimePoint now) {
  if (situation.holds_lock && (!is_held_ || !progress_.held_since)) {
    if (progress_.has_failed) progress_ = {};
    progress_.held_since = now;
  }
  is_old_ = now >= program_.old_at;
  is_held_ = situation.holds_lock;
  has_waiters_ = situation.has_waiters;
  idle_since_ = situation.has_operations ? std::nullopt : std::optional{idle_since_.value_or(now)};
}

std::optional<TimePoint> ShardOpener::next_deadline(TimePoint now) const {
  if (!is_held_ || !has_begun()) return now < progress_.resumes_at ? std::optional{progress_.resumes_at} : std::nullopt;
  std::optional<TimePoint> next;
  for (const TimePoint at : {progress_.resumes_at, *progress_.held_since + longest_time, lingers_until(), slow_at()}) {
    if (now < at && at != TimePoint::max()) next = util::earlier(next, at);
  }
  return next;
}

// --- the keys ---

std::optional<std::string> ShardOpener::take_key(TimePoint now) {
  // The limit on openings does not cover reads of shards that are open, so unanswered ones need a limit of their own.
  if (!has_keys(now) || reads_in_flight_ >= most_shards_to_open) return std::nullopt;
  const std::uint32_t to_check = shard_to_check();
  const bool checks = to_check > progress_.checked;
  const bool goes_alone = progress_.next_shard == 1 || had_slow_opening();
  const std::size_t in_flight = openings_.count(node_);
  if (!checks && (goes_alone ? has_waiters_ || in_flight > 0 : in_flight >= most_at_once)) return std::nullopt;
  while (!checks && shards_.lists(node_, progress_.next_shard)) {
    if (++progress_.next_shard >= shards_to_open()) return std::nullopt;
  }
  const std::uint32_t shard = checks ? to_check : progress_.next_shard;
  std::string key = shard <= most_shards_to_open ? util::key_of_shard(shard) : ShardSearch{0, shard, shard + 1}.key();
  const std::uint64_t hash = key_hash(key);
  if (openings_.precede(node_, jump_hash(hash, shards_.total()), hash)) return std::nullopt;
  if (checks)
    progress_.checked = shard;
  else
    ++progress_.next_shard;
  ++reads_in_flight_;
  return key;
}

void ShardOpener::on_answer(std::uint64_t key, std::optional<OwnAnswer::Status> status) {
  --reads_in_flight_;
  if (!status || status == OwnAnswer::Status::ok) return;
  const std::uint32_t shard = jump_hash(key, ShardSearch::max_shards);
  if (status != OwnAnswer::Status::refused)
    progress_.has_failed = true;
  else if (shard <= most_shards_to_open && !is_large())  // A key that checks a record above 32 can be in any shard.
    progress_.highest_refused = std::max(progress_.highest_refused, shard);
}

void ShardOpener::on_opening_end(TimePoint sent, TimePoint now) {
  last_opening_end_ = now;
  if (!is_held_ || !has_begun()) return;
  // Opening the remaining shards one at a time can take longer than other clients wait for the lock, so a holder that
  // has used up its time pauses too. It releases the lock during the pause.
  const bool has_had_its_time = had_slow_opening() && now >= *progress_.held_since + longest_time;
  if (now - sent >= slow_opening_time() || has_had_its_time) progress_.resumes_at = now + pause_after_replay;
}

bool ShardOpener::keeps_to_own_shards() const {
  return !program_.stays && !is_old_ && shards_.record_of(node_) > progress_.highest_refused;
}

std::uint32_t ShardOpener::shard_to_check() const {
  if (shards_.proof_of(node_)) return 0;
  if (is_large() || keeps_to_own_shards()) return number().value_or(0);
  return std::min(number().value_or(most_shards_to_open), most_shards_to_open);
}

std::uint32_t ShardOpener::shards_to_open() const {
  const std::uint32_t shards = number().value_or(most_shards_to_open);
  return is_large() || shards > most_shards_to_open || keeps_to_own_shards() ? 0 : shards;
}

bool ShardOpener::has_shards_to_open() const {
  return !shards_.lists_all_recorded(node_) && progress_.next_shard < shards_to_open();
}

bool ShardOpener::can_go_on(TimePoint now) const {
  return progress_.held_since && shards_.has_view(node_) && !progress_.has_failed && now >= progress_.resumes_at;
}

bool ShardOpener::has_keys(TimePoint now) const {
  return can_go_on(now) && (shard_to_check() > progress_.checked || has_shards_to_open());
}

// --- the number of shards ---

std::uint32_t ShardOpener::highest() const {
  return std::max(shards_.highest_listed(node_), progress_.highest_refused);
}

std::optional<std::uint32_t> ShardOpener::number() const {
  if (const std::optional<std::uint32_t> proven = shards_.proof_of(node_)) return proven;
  const std::optional<std::uint32_t> recorded = shards_.record_of(node_);
  return recorded > progress_.highest_refused ? recorded : std::nullopt;
}

/// The holder waits until it has a number of shards, and until views list the last shard of that number, because a
/// record could be too large. That check stops at shard 32. It would be costly on a larger server, where a record that
/// is too large only makes clients take the lock more often.
bool ShardOpener::awaits_proof(TimePoint now) const {
  if (!can_go_on(now) || !shards_.can_prove(node_) || keeps_to_own_shards()) return false;
  const std::optional<std::uint32_t> shards = number();
  return !shards || highest() < std::min(*shards - 1, most_shards_to_open);
}

bool ShardOpener::owes_record() const {
  const std::optional<std::uint32_t> proven = shards_.proof_of(node_);
  const std::optional<std::uint32_t> stored = shards_.stored_in_lock(node_);
  return proven && proven != stored && (stored || progress_.held_since);
}

// --- the time with the lock ---

bool ShardOpener::wants_lock(TimePoint now) const {
  if (has_keys(now)) return true;
  // A service takes the lock for step 3 even if short programs have opened all shards that it needs. Clients that may
  // not write the lock depend on that step.
  if (!has_begun() && is_old_ && shards_.has_view(node_) && shards_.record_of(node_) && has_shards_to_open())
    return true;
  if (!is_held_) return has_waiters_ || owes_record();
  return !is_over(now) && (has_waiters_ || awaits_proof(now) || now < lingers_until());
}

/// During a slow opening the client must keep the lock anyway, so no other client would gain if it held back its own
/// further openings.
bool ShardOpener::is_over(TimePoint now) const {
  return is_held_ && progress_.held_since && now >= *progress_.held_since + longest_time && !has_keys(now) &&
         !has_slow_opening(now);
}

/// The user's next operation may need another closed shard. There is no reason to linger if step 3 opens all shards.
TimePoint ShardOpener::lingers_until() const {
  if (shards_.has_view(node_) && shards_to_open() > 0) return {};
  return std::min(last_opening_end_ + linger, idle_since_ ? *idle_since_ + longest_idle_time : TimePoint::max());
}

TimePoint ShardOpener::slow_at() const {
  const std::optional<TimePoint> oldest = openings_.oldest(node_);
  return oldest ? std::max(*oldest, last_opening_end_) + slow_opening_time() : TimePoint::max();
}

/// An opening that takes longer than this is slow; an empty shard needs less time. While the number of shards is
/// unknown the limit is higher, because all later programs gain if this client goes on until it can record that number.
Duration ShardOpener::slow_opening_time() const { return std::chrono::milliseconds{number() ? 500 : 1500}; }

}  // namespace norikv::core
