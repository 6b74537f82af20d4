#include <algorithm>
#include <utility>

#include <norikv/routing.hpp>

#include "core/shards/shard_knowledge.hpp"

// Upper bounds on the number of shards that are trusted without a proof. Clients share them in the lock for openings.
namespace norikv::core {

/// Whether no view has come after the one with this epoch.
bool ShardKnowledge::is_current(const Node& node, std::optional<std::uint64_t> epoch) {
  // Another client's view can be a little newer than ours. A much larger epoch is from before a restart.
  constexpr std::uint64_t largest_lead = 5;
  return epoch >= node.evidence.epoch() && *epoch - node.evidence.epoch() <= largest_lead;
}

/// The epoch of the latest view that may lack an open shard, unless a later one has come.
std::optional<std::uint64_t> ShardKnowledge::unlisted_opening(const Node& node) {
  const auto if_current = [&](std::optional<std::uint64_t> epoch) {
    return is_current(node, epoch) ? epoch : std::nullopt;
  };
  return std::max(if_current(node.found_out.opened_in), if_current(node.recorded.opened_in));
}

/// The key's shard was open already. If the view is complete, the higher shards that the key could be in do not exist.
void ShardKnowledge::note_open_shard(Node& node, std::uint64_t key) {
  if (unlisted_opening(node)) return;
  node.found_out = record_of(node);
  ShardRecord& found = node.found_out;
  found.likely_most = most_shards_for(key, proven_.least, found.likely_most.value_or(recorded_most(node)));
  found.likely_in = std::max(found.likely_in.value_or(0), node.evidence.epoch());
}

/// The smallest upper bound that this client or another one has found, and that views allow.
std::uint32_t ShardKnowledge::recorded_most(const Node& node) const {
  std::uint32_t most = node.has_total ? total_ : ShardSearch::max_shards;
  for (const ShardRecord* const each : {&node.found_out, &node.recorded}) {
    if (each->most >= proven_.least) most = std::min(most, *each->most);
    const bool has_later_view = each->likely_in && *each->likely_in < node.evidence.epoch();
    if (has_later_view && each->likely_most >= proven_.least) most = std::min(most, *each->likely_most);
  }
  return most;
}

/// A hint or a likely bound is trusted if views list exactly its shards, unless it is 1, which is what every new server
/// lists.
std::uint32_t ShardKnowledge::trusted_most(const Node& node) const {
  const auto fits = [&](std::uint32_t shards) { return shards > 1 && node.evidence.lists_exactly(shards); };
  if (!is_count_unknown_ && fits(total_)) return total_;
  const ShardRecord known = record_of(node);
  if (known.likely_most && fits(*known.likely_most)) return *known.likely_most;
  return known.most.value_or(ShardSearch::max_shards);
}

ShardRecord ShardKnowledge::record_of(const Node& node) const {
  ShardRecord merged{.opened_in = unlisted_opening(node)};
  std::uint32_t most = recorded_most(node);
  if (most < ShardSearch::max_shards) merged.most = most;
  for (const ShardRecord* const each : {&node.found_out, &node.recorded}) {
    if (!is_current(node, each->likely_in) || each->likely_most < proven_.least || each->likely_most >= most) continue;
    most = *each->likely_most;
    merged.likely_most = most;
    merged.likely_in = each->likely_in;
  }
  return merged;
}

bool ShardKnowledge::set_recorded(std::size_t index, ShardRecord record) {
  Node& node = node_at(index);
  const std::uint32_t before = trusted_most(node);
  node.recorded = record;
  return trusted_most(node) != before;
}

std::optional<std::string> ShardKnowledge::take_check_key(std::size_t index) {
  Node& node = node_at(index);
  const std::uint32_t listed = proven_.least;
  if (!is_count_unknown_ || listed == 1 || !node.evidence.lists_exactly(listed) || unlisted_opening(node)) return {};
  if (trusted_most(node) == listed || std::exchange(node.checked, listed) == listed) return {};
  return ShardSearch{listed - 1}.key();
}

std::optional<ShardOfKey> ShardKnowledge::locate(std::size_t index, std::uint64_t key, TimePoint served) const {
  const Node& node = node_at(index);
  if (numbers_for_openings(node).is_only(total_)) return ShardOfKey{jump_hash(key, total_), total_};
  // A larger epoch may be from before a restart, and a write can't wait until the views have caught up with it.
  const std::uint64_t epoch = node.evidence.epoch();
  if (node.found_out.opened_in == epoch || node.recorded.opened_in == epoch) return std::nullopt;
  // To find a key of a shard takes as many tries as there are shards. A server with more than this would need 4 TiB.
  constexpr std::uint32_t most_in_practice = 16'384;
  const std::uint32_t most = std::min(trusted_most(node), std::max(most_in_practice, proven_.least));
  // The key's shard is open, so a later view lists it.
  const std::uint32_t total = node.last_view > served ? most_shards_for(key, proven_.least, most) : most;
  const std::uint32_t shard = jump_hash(key, total);
  return node.evidence.lists(shard) ? std::optional{ShardOfKey{shard, total}} : std::nullopt;
}

}  // namespace norikv::core
