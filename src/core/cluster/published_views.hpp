#pragma once

#include <cstddef>
#include <cstdint>
#include <memory>
#include <utility>
#include <vector>

#include <norikv/cluster.hpp>

#include "core/shards/shard_knowledge.hpp"

namespace norikv::core {

/// Builds the immutable `ClusterView`s that users see. Successive ones share their unchanged parts. A view lists only
/// present nodes, so the node indices of `ClusterState` are translated to positions in that list.
class PublishedViews {
 public:
  void set_node(std::size_t node, const NodeView& view) {
    const std::int32_t at = position(static_cast<std::int32_t>(node));
    if (at >= 0) nodes_.set(static_cast<std::size_t>(at), view);
  }
  void set_shard(std::uint32_t shard, const ShardView& view) { shards_.set(shard, translate(view)); }
  void set_members(const std::vector<MemberView>& members) {
    members_.assign(members.size(), [&](std::size_t at) { return members[at]; });
  }

  /// Rebuilds everything from the tables of `ClusterState`, after nodes were added or removed.
  template <class Node, class Shard>
  void rebuild(const std::vector<Node>& nodes, const std::vector<Shard>& shards) {
    std::vector<const NodeView*> present;
    positions_.clear();
    for (const Node& node : nodes) {
      positions_.push_back(node.present ? static_cast<std::int32_t>(present.size()) : -1);
      if (node.present) present.push_back(&node.view);
    }
    nodes_.assign(present.size(), [&](std::size_t at) { return *present[at]; });
    shards_.assign(shards.size(), [&](std::size_t shard) { return translate(shards[shard].view); });
  }

  /// Makes the edits visible in `latest`.
  void publish(bool new_generation, const ShardKnowledge& knowledge) {
    auto next = std::make_shared<ClusterView>();
    next->generation = latest_ == nullptr ? 0 : latest_->generation + (new_generation ? 1 : 0);
    next->nodes = nodes_.share();
    next->shards = shards_.share();
    next->members = members_.share();
    next->total_shards = knowledge.total();
    next->total_shards_in_doubt = knowledge.is_count_unknown();
    latest_ = std::move(next);
  }
  [[nodiscard]] const std::shared_ptr<const ClusterView>& latest() const { return latest_; }

 private:
  /// -1 for no node, and for one that is absent or was added since the last `rebuild`.
  [[nodiscard]] std::int32_t position(std::int32_t node) const {
    return node >= 0 && node < std::ssize(positions_) ? positions_[static_cast<std::size_t>(node)] : -1;
  }
  [[nodiscard]] ShardView translate(const ShardView& shard) const {
    return {position(shard.leader), shard.source, shard.listed};
  }

  std::vector<std::int32_t> positions_;  // by node index
  decltype(ClusterView::nodes)::Editor nodes_;
  decltype(ClusterView::shards)::Editor shards_;
  decltype(ClusterView::members)::Editor members_;
  std::shared_ptr<const ClusterView> latest_;
};

}  // namespace norikv::core
