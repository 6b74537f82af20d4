#include "watch/availability.hpp"

#include <algorithm>
#include <ranges>
#include <utility>

namespace norikv::watch {

AvailabilityTracker::AvailabilityTracker(const ClusterView& cluster, bool watches_topology)
    : watches_topology_(watches_topology) {
  for (const NodeView& node : cluster.nodes) add(node.address);
  state_ = conclude(false);
}

void AvailabilityTracker::add(const std::string& address) {
  nodes_[address] = {.why_no_views = watches_topology_ ? "" : "the client does not watch the topology of " + address};
}

void AvailabilityTracker::on_event(const TopologyEvent& event) {
  for (const std::string& address : event.nodes_removed) nodes_.erase(address);
  for (const std::string& address : event.nodes_added) add(address);
  for (const NodeView& view : event.after->nodes) {
    Node& node = nodes_[view.address];
    if (std::exchange(node.health, view.health) != view.health && view.health == NodeHealth::down)
      node.why_down = view.address + " is unreachable: " + event.cause;
  }
}

void AvailabilityTracker::on_event(const ConnectionEvent& event) {
  const auto found = nodes_.find(event.node);
  if (found == nodes_.end()) return;
  Node& node = found->second;
  // A node with a silent stream is up only while it answers requests.
  node.has_stream = event.state == ConnectionState::connected || event.state == ConnectionState::silent;
  if (event.state == ConnectionState::connected) node.why_no_views.clear();
}

void AvailabilityTracker::on_event(const WarningEvent& event) {
  const auto found = nodes_.find(event.node);
  if (event.kind == WarningKind::no_topology_stream && found != nodes_.end())
    found->second.why_no_views = event.message;
}

bool AvailabilityTracker::update(bool are_unreachable) {
  std::optional<AvailabilityEvent> concluded = conclude(are_unreachable);
  if (!concluded) return false;
  const bool has_changed = !state_ || state_->state != concluded->state;
  state_ = std::move(concluded);
  return has_changed;
}

/// None while the client is still finding out about a node.
std::optional<AvailabilityEvent> AvailabilityTracker::conclude(bool are_unreachable) const {
  const auto answers = [](const Node& node) { return node.health == NodeHealth::up && node.has_stream; };
  if (std::ranges::any_of(std::views::values(nodes_), answers)) return AvailabilityEvent{Availability::available};
  AvailabilityEvent event{Availability::unavailable};
  for (const Node& node : std::views::values(nodes_)) {
    const bool is_down = node.health == NodeHealth::down && (are_unreachable || node.why_no_views.empty());
    if (!is_down && node.why_no_views.empty()) return std::nullopt;
    if (!is_down) event.state = Availability::unknown;
    event.reason.append(event.reason.empty() ? "" : "; ").append(is_down ? node.why_down : node.why_no_views);
  }
  return event;
}

}  // namespace norikv::watch
