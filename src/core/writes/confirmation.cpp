#include "core/writes/confirmation.hpp"

#include <norikv/routing.hpp>

#include <algorithm>

namespace norikv::core {

Before before_of(const std::optional<Entry>& entry) {
  if (!entry) return {};
  return {entry->version, key_hash(entry->value)};
}

namespace {

/// Whether the key is as it was. (After a restart another entry can have the same version.)
bool is_unchanged(const Before& before, const std::optional<Entry>& found) {
  if (!found) return !before.version;
  return before.version == found->version && (!before.value || before.value == key_hash(found->value));
}

Fate fate_of_unanswered(const Acknowledged& write, const std::optional<Entry>& found, bool own) {
  if (is_unchanged(*write.before, found)) return Fate::lost;
  if (write.conditional) return Fate::unknown;  // the same bytes may be somebody else's
  // What else is there may have come after the write or in its place.
  return own || (write.removes && !found) ? Fate::kept : Fate::unknown;
}

}  // namespace

Fate fate_of(const Acknowledged& write, const std::optional<Entry>& found, bool own, TimePoint now) {
  if (!write.answered) return fate_of_unanswered(write, found, own);
  const bool unchanged = write.before && is_unchanged(*write.before, found);
  const Duration took = write.at - write.sent - std::min(write.round_trip, read_back_window);
  const bool tells = now - write.at <= std::min(read_back_window, write.usual) && took <= slowest_prompt_answer &&
                     !write.may_be_built_on;
  const Fate lost = write.repeatable ? Fate::lost : Fate::unknown;

  if (write.removes && !found) return Fate::kept;
  // Under a key of the user's it may be the work of an operation before this one.
  if (own && (!unchanged || !write.repeatable)) return Fate::kept;
  if (!found && write.ttl && now - write.sent >= *write.ttl) return Fate::kept;
  // A key that is missing still may have been written and removed; one with the same version has not been written.
  if (unchanged && (found || tells)) return lost;
  if (write.conditional) return tells ? Fate::conflict : Fate::unknown;
  if (!found) return tells ? lost : Fate::unknown;
  if (!write.before) return Fate::unknown;
  // A restart may give another version to what was there before.
  return !tells && write.before->version && write.before->value == key_hash(found->value) ? Fate::unknown
                                                                                          : Fate::replaced;
}

bool EntryOwners::is_own(std::uint32_t shard, const std::optional<Version>& before, Version acknowledged, Version found,
                         std::optional<WatchId> stream, TimePoint sent, TimePoint at) {
  Shard& known = shards_[shard];
  // A stream that was opened since may lead to a new process, and versions go back only in a restart.
  const bool same_process = stream == known.stream && (stream || sent - known.seen <= restart);
  const bool went_back = before && found.index <= before->index;
  if (!same_process || went_back) known = {};
  known.stream = stream;
  known.seen = at;
  const auto to_acknowledged = [&](Version version) {
    return static_cast<std::int64_t>(version.index - acknowledged.index);
  };
  if (before && !went_back) known.least = std::max(known.least, to_acknowledged(*before) + 1);
  const std::int64_t difference = to_acknowledged(found);
  std::map<std::int64_t, std::uint32_t>& seen = known.differences;
  seen.erase(seen.begin(), seen.lower_bound(known.least));
  if (difference < known.least) return false;
  ++seen[difference];
  const auto less_often = [](const auto& a, const auto& b) { return a.second < b.second; };
  if (seen.size() > most_differences) seen.erase(std::ranges::min_element(seen, less_often));
  const std::uint32_t most = std::ranges::max_element(seen, less_often)->second;
  const auto usual = std::ranges::find_if(seen, [&](const auto& each) { return each.second >= most / 4; });
  known.is_certain = usual->second >= enough || usual->first == known.least;
  return difference <= usual->first || !known.is_certain;
}

bool EntryOwners::in_doubt(std::uint32_t shard, TimePoint now) const {
  const auto found = shards_.find(shard);
  return found != shards_.end() && !found->second.is_certain && now - found->second.seen <= step;
}

}  // namespace norikv::core
