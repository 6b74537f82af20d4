#include "connect/shard_counter.hpp"

#include <algorithm>

#include <norikv/routing.hpp>

#include "core/server_assumptions.hpp"

namespace norikv::connecting {
namespace {

using core::ShardSearch;
using core::server::time_for_proof;
using core::server::views_for_proof;

std::optional<std::uint32_t> highest_shard_of(const ClusterView& cluster) {
  std::optional<std::uint32_t> highest;
  for (const NodeView& node : cluster.nodes) {
    if (node.health == NodeHealth::up) highest = std::max(highest, node.highest_shard);
  }
  return highest;
}

}  // namespace

ShardCounter::Step ShardCounter::next(const ClusterView& cluster) {
  const std::optional<std::uint32_t> highest = highest_shard_of(cluster);
  has_peers_ = cluster.members.size() > 1;
  has_leaders_ = has_leaders_ || cluster.leader_of(0) != nullptr;
  if (!highest) return Wait{};
  if (*highest >= ShardSearch::max_shards) return TooMany{};
  if (!search_) return begin(*highest);
  if (!answer_) return Wait{};

  // A restarted node has closed its shards, and may have another number of them.
  const NodeView* const node = cluster.node(answer_->node.address);
  if (node == nullptr || node->health != NodeHealth::up || node->incarnation != answer_->node.incarnation)
    return begin(*highest);
  if (node->last_view > answer_->node.last_view) ++answer_->later_views;
  answer_->node.last_view = node->last_view;
  const bool shows_read = node->highest_shard >= shard_of(search_->key(), *highest + 1);
  const bool is_later =
      shows_read && answer_->later_views >= views_for_proof && node->last_view >= answer_->at + time_for_proof;
  if (!is_later && !search_->is_progress(*highest)) return Wait{};

  answer_.reset();
  if (const std::optional<std::uint32_t> shards = search_->on_read(*highest)) return Found{*shards};
  return Read{search_->key()};
}

void ShardCounter::on_answer(const NodeView& node, TimePoint now) {
  if (!answer_ || answer_->node.incarnation == 0) answer_ = Answer{node, now};  // prefers a node that sends views
}

ShardCounter::Step ShardCounter::begin(std::uint32_t highest) {
  answer_.reset();
  return Read{search_.emplace(highest).key()};
}

}  // namespace norikv::connecting
