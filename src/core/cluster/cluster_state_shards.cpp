#include <algorithm>

#include "core/cluster/cluster_state.hpp"

// The number of shards, and the tables that depend on it.
namespace norikv::core {

/// A balancer can't lead to a node that has failed, so such a node does not count. A node that is dialled and has not
/// sent a view has no id yet, so it can be any one of the view's nodes.
bool ClusterState::dials_all_of(const wire::LeaderView& view) const {
  const auto is_stranger = [this](const wire::Node& node) {
    return state_of_role(node.role) != MemberState::failed && !ids_.contains(node.id);
  };
  const auto has_no_id = [](const Node& node) { return node.present && node.view.id.empty(); };
  return std::ranges::count_if(view.nodes, is_stranger) <= std::ranges::count_if(nodes_, has_no_id);
}

void ClusterState::learn_shard_number(std::size_t index, const wire::LeaderView& view, TimePoint now, Change& change) {
  const std::uint32_t before = number_.total();
  number_.on_view(index, view, dials_all_of(view), now);
  const std::uint32_t total = number_.total();
  if (total == before) return;
  change.has_new_shard_number = true;
  const std::size_t size = std::max<std::size_t>(shards_.size(), total);  // the tables never shrink
  const bool grows = size > shards_.size();
  shards_.resize(size);
  table_.set_total_shards(total);
  for (Node& node : nodes_) {
    node.claims.resize(size, unlisted);
    std::fill(node.claims.begin() + total, node.claims.end(), unlisted);
    if (node.pending != nullptr) node.pending->listed.resize(size);
  }
  if (grows) snapshots_.rebuild(nodes_, shards_);
  for (std::uint32_t shard = total; shard < size; ++shard) {
    if (likely_leader(shard)) set_leader(shard, -1, LeaderSource::none, now, change);
    forget_unlisted(shard);
  }
}

}  // namespace norikv::core
