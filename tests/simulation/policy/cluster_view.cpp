#include <algorithm>
#include <utility>

#include "simulation/policy/policy.hpp"

// Checks on the client's view of the cluster: its members, their incarnations, and the leaders.
namespace norikv::simulation {

// Whether another node's view names `node` as the shard's leader, which would justify the client's view.
bool Policy::claimed_elsewhere(std::size_t node, std::uint32_t shard) const {
  for (const auto& [teller, view] : last_views_) {
    if (teller == node) continue;
    for (const wire::Shard& each : view.shards) {
      for (const wire::Replica& replica : each.replicas) {
        if (each.id == shard && replica.leader &&
            replica.node_id == testing::node_id(static_cast<testing::NodeIndex>(node)))
          return true;
      }
    }
  }
  return false;
}

void Policy::view_shown(std::size_t node, bool first_of_stream, const wire::View& view, const ClusterView& before,
                        const ClusterView& after) {
  if (find_node(after, node) == nullptr) return;  // this view caused the node's own removal
  const NodeView& was = *find_node(before, node);
  const NodeView& is = *find_node(after, node);
  const bool older = !first_of_stream && view.epoch < was.epoch;
  const std::uint64_t expected = older ? was.epoch : view.epoch;
  if (is.epoch != expected) {
    fail("incarnation", "a view of " + is.address + " with epoch " + std::to_string(view.epoch) + " left epoch " +
                            std::to_string(is.epoch) + ", it should be " + std::to_string(expected));
  }
  if (is.incarnation != was.incarnation + (first_of_stream ? 1 : 0))
    fail("incarnation", "the incarnation of " + is.address + " went from " + std::to_string(was.incarnation) + " to " +
                            std::to_string(is.incarnation));
  if (!older && is.health != NodeHealth::up) fail("incarnation", is.address + " sent a view but is not marked as up");
  if (!older) learn_open_shards(node, view);
  if (!older) last_views_[node] = view;
  if (!first_of_stream) return;
  // Leadership that the node claimed on a previous stream is invalid unless it is claimed again.
  for (std::uint32_t shard = 0; shard < before.shards.size(); ++shard) {
    const ShardView& believed = before.shards[shard];
    const auto index = static_cast<std::int32_t>(node);
    if (believed_leader(before, shard) != index || believed.source != LeaderSource::view) continue;
    const auto listed = std::find_if(view.shards.begin(), view.shards.end(),
                                     [shard](const wire::Shard& each) { return each.id == shard; });
    const bool claimed =
        listed != view.shards.end() && std::any_of(listed->replicas.begin(), listed->replicas.end(),
                                                   [](const wire::Replica& replica) { return replica.leader; });
    if (!claimed && !claimed_elsewhere(node, shard) && believed_leader(after, shard) == index) {
      fail("incarnation", "shard " + std::to_string(shard) + " is still believed to be led by " + is.address +
                              ", based on a stream that ended");
    }
  }
}

// The view contains exactly the configured nodes, and those that a member reports and the client can dial.
void Policy::check_members(const ClusterView& view) const {
  std::set<std::size_t> expected = named_;
  std::set<std::size_t> present;
  for (const NodeView& node : view.nodes) {
    const std::size_t teller = node_of_address(node.address).value();
    present.insert(teller);
    const auto told = last_views_.find(teller);
    if (told == last_views_.end()) continue;
    for (std::size_t other = 0; other < scenario_.cluster.nodes; ++other) {
      const std::string id = testing::node_id(static_cast<testing::NodeIndex>(other));
      const auto is_it = [&](const wire::Node& each) { return each.id == id; };
      const bool tells = std::any_of(told->second.nodes.begin(), told->second.nodes.end(), is_it);
      if (other != teller && tells && (scenario_.translated >> other) % 2 == 1) expected.insert(other);
    }
  }
  if (present == expected) return;
  fail("members", std::to_string(present.size()) + " nodes are in the view, which differ from the expected " +
                      std::to_string(expected.size()));
}

void Policy::stream_ends_without_view(const core::StreamEnd& end) {
  namespace status = core::grpc_status;
  if (end.status == status::unavailable || end.status == status::deadline_exceeded || end.status == status::cancelled)
    return;
  since_view_[stream_tokens_[end.id].address].was_refused = true;
}

void Policy::check_stream_warning(const WarningEvent& event) {
  SinceView& since = since_view_[event.node];
  if (std::exchange(since.was_warned_of, true)) fail("unexpected-warning", "repeated: " + event.message);
  if (agenda_.now() - std::max(since.time, started_) < std::chrono::seconds{5})
    fail("unexpected-warning", "too early: " + event.message);
  const NodeView* const node = reported_ == nullptr ? nullptr : reported_->node(event.node);
  if (node != nullptr && node->health == NodeHealth::down)
    fail("unexpected-warning", "the node is down: " + event.message);
  const bool has_lacked_token = (asked_source_ && token_at_hand() == nullptr) || source_failed_ > since.stamp;
  if (!since.was_refused && !has_lacked_token) fail("unexpected-warning", "without a cause: " + event.message);
}

void Policy::watches(std::size_t node, const ClusterView& view) const {
  if (find_node(view, node) == nullptr)
    fail("absent-node", "a stream is opened to " + address_of_node(node) + ", which was removed");
}

void Policy::retains(std::vector<std::string> addresses, const ClusterView& view) {
  // A node that is added again starts without state.
  std::erase_if(refusing_streams_, [&](const auto& each) { return std::ranges::count(addresses, each.first) == 0; });
  std::erase_if(since_view_, [&](const auto& each) { return std::ranges::count(addresses, each.first) == 0; });
  std::vector<std::string> present;
  for (const NodeView& node : view.nodes) present.push_back(node.address);
  std::sort(present.begin(), present.end());
  std::sort(addresses.begin(), addresses.end());
  if (addresses != present) fail("members", "the retained connections differ from the nodes in the view");
}

}  // namespace norikv::simulation
