#pragma once

#include <map>
#include <optional>
#include <string>

#include <norikv/cluster.hpp>

namespace norikv::watch {

/// Works out `Client::availability` from the client's other events. Pure.
///
/// A node whose topology stream is refused counts as `NodeHealth::up`, although only its proxy may have answered. So a
/// node makes the cluster available only while it also has a stream. Refusals can also make it `NodeHealth::down`
/// although it answers requests, so that counts only if it is unreachable.
class AvailabilityTracker {
 public:
  AvailabilityTracker(const ClusterView& cluster, bool watches_topology);

  void on_event(const TopologyEvent& event);
  void on_event(const ConnectionEvent& event);
  void on_event(const WarningEvent& event);
  /// Call it after all events that have one cause, because the states between them mean nothing. Returns whether
  /// `state` has changed. `are_unreachable`: whether the transport has a connection to none of the nodes.
  [[nodiscard]] bool update(bool are_unreachable);

  /// None until the events have been conclusive.
  [[nodiscard]] const std::optional<AvailabilityEvent>& state() const { return state_; }

 private:
  struct Node {
    NodeHealth health = NodeHealth::unknown;
    bool has_stream = false;
    std::string why_down{};
    std::string why_no_views{};  // empty unless that lasts
  };

  void add(const std::string& address);
  [[nodiscard]] std::optional<AvailabilityEvent> conclude(bool are_unreachable) const;

  const bool watches_topology_;
  std::map<std::string, Node> nodes_;  // by address
  std::optional<AvailabilityEvent> state_;
};

}  // namespace norikv::watch
