#include "core/confirm/fate.hpp"

#include <norikv/routing.hpp>

#include <algorithm>

namespace norikv::core {

Before before_of(const std::optional<Entry>& entry) {
  if (!entry) return {};
  return {entry->version, key_hash(entry->value)};
}

namespace {

/// Compares the value too, because after a restart another entry can have the same version.
bool is_unchanged(const Before& before, const std::optional<Entry>& found) {
  if (!found) return !before.version;
  return before.version == found->version && (!before.value || before.value == key_hash(found->value));
}

bool may_have_expired(const WriteFacts& write, TimePoint now) { return write.ttl && now - write.sent >= *write.ttl; }

Fate fate_of_unanswered(const WriteFacts& write, const std::optional<Entry>& found, bool own, TimePoint now) {
  if (is_unchanged(*write.before, found)) return may_have_expired(write, now) ? Fate::unknown : Fate::lost;
  if (write.conditional) return Fate::unknown;  // another client may have written the same bytes
  // Any other entry may have overwritten the write, or the write was never applied.
  return own || (write.removes && !found) ? Fate::kept : Fate::unknown;
}

/// The time in which the server has answered the write, without the network's.
Duration time_taken(const WriteFacts& write) {
  return write.at - write.sent - std::min(write.round_trip, server::read_back_window);
}

bool is_read_promptly(const WriteFacts& write, TimePoint now) {
  return now - write.at <= std::min(server::read_back_window, write.typical_latency) && !write.may_be_built_on;
}

/// Whether the read came so soon that nobody can have overwritten the write.
bool is_conclusive(const WriteFacts& write, TimePoint now) {
  return is_read_promptly(write, now) && time_taken(write) <= server::slowest_prompt_answer;
}

/// Whether a key that is still missing was read too soon to have been written and removed. The write and the read have
/// together as much time as in `is_conclusive`, because a busy server often answers one poll later than an idle one.
bool excludes_removal(const WriteFacts& write, TimePoint now) {
  return is_read_promptly(write, now) &&
         time_taken(write) + (now - write.at) <= server::slowest_prompt_answer + server::read_back_window;
}

/// Whether the entry may derive from the write however soon it was read, because a fast server has no commit interval.
/// Only an index that is not larger rules that out.
bool may_follow_at_once(const WriteFacts& write, const std::optional<Entry>& found, TimePoint now) {
  return std::min(write.typical_latency, now - write.sent) < server::fastest_commit &&
         (!found || found->version.index > write.version.index);
}

/// Whether the server has answered from its memory of idempotency keys: with the version of the entry, or at once with
/// a smaller one, because after a restart its log counts from 1 and its store does not.
bool was_recognised(const WriteFacts& write, const Entry& found, TimePoint now) {
  return write.version == found.version ||
         (write.version.index < found.version.index && now - write.sent < server::fastest_commit);
}

}  // namespace

Fate fate_of(const WriteFacts& write, const std::optional<Entry>& found, bool own, TimePoint now) {
  // Either an expiry has uncovered an older entry, which may have the same bytes, or a restart has renumbered entries.
  if (found && write.before && found->version.index < write.before->version.value_or(Version{}).index)
    return Fate::unknown;
  if (!write.answered) return fate_of_unanswered(write, found, own, now);
  const bool unchanged = write.before && is_unchanged(*write.before, found);
  const bool conclusive = is_conclusive(write, now);
  const Fate lost = write.has_user_key || may_have_expired(write, now) ? Fate::unknown : Fate::lost;

  if (!found && (write.removes || may_have_expired(write, now))) return Fate::kept;
  if (own && !unchanged) return Fate::kept;
  // The user may have submitted it before. Equal bytes do not show that a time to live was renewed.
  if (own && write.has_user_key && (!write.ttl || was_recognised(write, *found, now))) return Fate::kept;
  if (write.leader_changed) return Fate::unknown;
  // A key that is still missing may have been written and removed; one with the same version has not been written.
  if (unchanged && (found || excludes_removal(write, now))) return lost;
  if (write.conditional) return conclusive && !may_follow_at_once(write, found, now) ? Fate::conflict : Fate::unknown;
  if (!found) return conclusive ? lost : Fate::unknown;
  if (!write.before) return Fate::unknown;
  // A restart brings expired entries back, and may give another version to what was there before.
  const bool may_be_older = write.interrupted || write.before->value == key_hash(found->value);
  return may_be_older && !conclusive ? Fate::unknown : Fate::replaced;
}

bool was_never_visible(const WriteFacts& write, const std::optional<Entry>& found, TimePoint now) {
  return is_conclusive(write, now) && !may_follow_at_once(write, found, now) && !may_have_expired(write, now);
}

}  // namespace norikv::core
