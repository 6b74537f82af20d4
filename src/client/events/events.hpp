#pragma once

#include <map>
#include <memory>
#include <optional>
#include <string>
#include <tuple>
#include <type_traits>
#include <vector>

#include <norikv/cluster.hpp>
#include <norikv/options.hpp>

#include "client/events/publisher.hpp"
#include "watch/availability.hpp"

namespace norikv::detail {

/// The subscribers of a client: publishes events to them, and writes the log. [loop thread]
class Events {
 public:
  Events(const ClientOptions& options, const ClusterView& cluster)
      : options_(options), availability_(cluster, options.connection.watch_topology) {}

  /// The state that is replayed to a new subscriber.
  struct State {
    std::shared_ptr<const ClusterView> cluster;
    std::vector<ConnectionEvent> streams;
    LoadEvent load;
  };
  template <class Event>
  void add(const SlotOf<Event>& slot, const State& state) {
    for (const Event& event : replay(std::type_identity<Event>{}, state)) slot.deliver(event);
    publisher<Event>().add(slot);
  }
  /// Whether someone subscribes to events of the cluster. The other events are about the client itself.
  [[nodiscard]] bool has_cluster_subscribers() const;
  /// Ends all subscriptions.
  void end();

  void publish(TopologyEvent event);
  void publish(const ConnectionEvent& event);
  void publish(const MemberEvent& event);
  void publish(const WarningEvent& event);
  void publish(const LoadEvent& event) { publisher<LoadEvent>().publish(event); }
  /// Publishes the list of members and the availability, if they have changed.
  void publish_states(const ClusterView& cluster, bool are_unreachable);
  [[nodiscard]] bool has_other_members(const ClusterView& cluster) const;
  /// Logs a warning that has no event.
  void warn(const std::string& line) const {
    log(LogLevel::warning, [&] { return line; });
  }

 private:
  /// What the log has said about a node, so that it says it once.
  struct LoggedNode {
    NodeHealth health = NodeHealth::unknown;
    std::string stream_error;
  };

  void log_health(const TopologyEvent& event);
  // The events with which a subscription begins.
  static std::vector<TopologyEvent> replay(std::type_identity<TopologyEvent>, const State& state);
  static std::vector<LeadershipEvent> replay(std::type_identity<LeadershipEvent>, const State& state);
  static std::vector<ConnectionEvent> replay(std::type_identity<ConnectionEvent>, const State& state) {
    return state.streams;
  }
  static std::vector<MemberEvent> replay(std::type_identity<MemberEvent>, const State& state);
  static std::vector<LoadEvent> replay(std::type_identity<LoadEvent>, const State& state) { return {state.load}; }
  static std::vector<WarningEvent> replay(std::type_identity<WarningEvent>, const State&) { return {}; }
  [[nodiscard]] std::vector<MemberListEvent> replay(std::type_identity<MemberListEvent>, const State&) const;
  [[nodiscard]] std::vector<AvailabilityEvent> replay(std::type_identity<AvailabilityEvent>, const State&) const;

  template <class Event>
  [[nodiscard]] Publisher<Event>& publisher() {
    return std::get<Publisher<Event>>(publishers_);
  }
  /// Logs `line()`, which is called only if lines of this level are logged.
  template <class Line>
  void log(LogLevel level, Line line) const {
    if (options_.log && level >= options_.log_level) options_.log(level, line());
  }

  const ClientOptions& options_;
  std::tuple<Publisher<TopologyEvent>, Publisher<LeadershipEvent>, Publisher<ConnectionEvent>, Publisher<LoadEvent>,
             Publisher<MemberEvent>, Publisher<WarningEvent>, Publisher<MemberListEvent>, Publisher<AvailabilityEvent>>
      publishers_;
  std::map<std::string, LoggedNode> nodes_;  // by address
  watch::AvailabilityTracker availability_;
  std::optional<MemberListEvent> member_list_;  // the latest one
};

}  // namespace norikv::detail
