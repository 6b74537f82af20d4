#include "core/confirm/entry_owners.hpp"

#include <algorithm>

#include "core/server_assumptions.hpp"

namespace norikv::core {

EntryOwners::Owner EntryOwners::owner_of(std::uint32_t shard, const std::optional<Version>& before,
                                         Version acknowledged, Version found, std::optional<WatchId> stream,
                                         TimePoint sent, TimePoint at) {
  Shard& state = shards_[shard];
  // A stream that was opened since may lead to a new process, and versions go back only in a restart.
  const bool same_process = stream == state.stream && (stream || sent - state.seen <= server::shortest_restart);
  const bool went_back = before && found.index <= before->index;
  if (!same_process || went_back) state = {};
  state.stream = stream;
  state.seen = at;
  const auto to_acknowledged = [&](Version version) {
    return static_cast<std::int64_t>(version.index - acknowledged.index);
  };
  if (before && !went_back) state.lower_bound = std::max(state.lower_bound, to_acknowledged(*before) + 1);
  const std::int64_t difference = to_acknowledged(found);
  std::map<std::int64_t, std::uint32_t>& seen = state.differences;
  seen.erase(seen.begin(), seen.lower_bound(state.lower_bound));
  if (difference < state.lower_bound) return Owner::other;
  ++seen[difference];
  const auto less_often = [](const auto& a, const auto& b) { return a.second < b.second; };
  if (seen.size() > most_differences) seen.erase(std::ranges::min_element(seen, less_often));
  const std::uint32_t most = std::ranges::max_element(seen, less_often)->second;
  const auto usual = std::ranges::find_if(seen, [&](const auto& each) { return each.second >= most / 4; });
  state.is_known = usual->second >= enough || usual->first == state.lower_bound;
  // A server that commits at once has no commits for clients to share.
  state.may_be_too_large =
      usual->first > state.lower_bound && usual->second < enough_in_any_order && at - sent >= server::fastest_commit;
  if (difference <= usual->first) return Owner::self;
  state.contested_until = at + contest_lifetime;
  if (!state.is_known) return Owner::self;
  // A few samples at the lower bound may come from lost writes that followed another client's equal write. But 0 is the
  // difference of a server that was never restarted.
  return usual->second >= enough || usual->first == 0 ? Owner::other : Owner::unknown;
}

std::uint32_t EntryOwners::commits_against_lockstep(std::uint32_t shard, TimePoint now) const {
  const auto found = shards_.find(shard);
  if (found == shards_.end() || now - found->second.seen > lockstep_window) return 0;
  const Shard& state = found->second;
  // Competitors that do not know the difference yet learn it from the commits that this client skips.
  if (now < state.contested_until) return 3;
  if (!state.is_known) return 2;
  return state.may_be_too_large ? 1 : 0;
}

}  // namespace norikv::core
