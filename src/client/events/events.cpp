#include "client/events/events.hpp"

#include <algorithm>
#include <tuple>
#include <utility>

#include "util/members.hpp"
#include "util/text.hpp"

namespace norikv::detail {

namespace {

std::vector<LeaderChange> known_leaders(const ClusterView& view) {
  std::vector<LeaderChange> leaders;
  for (std::uint32_t shard = 0; shard < view.shards.size(); ++shard) {
    const NodeView* leader = view.leader_of(shard);
    if (leader != nullptr) leaders.push_back({shard, {}, leader->address, view.shards[shard].source});
  }
  return leaders;
}

/// Whether the client has the shard only because of a shard count that is unproven, or has just been corrected.
bool may_not_exist(std::uint32_t shard, const ClusterView& view) {
  return shard >= view.total_shards || (view.total_shards_in_doubt && !view.shards[shard].listed);
}

}  // namespace

std::vector<TopologyEvent> Events::replay(std::type_identity<TopologyEvent>, const State& state) {
  TopologyEvent event;
  event.kind = EventKind::replay;
  event.before = state.cluster;
  event.after = state.cluster;
  event.cause = "subscription";
  return {event};
}

std::vector<LeadershipEvent> Events::replay(std::type_identity<LeadershipEvent>, const State& state) {
  std::vector<LeadershipEvent> events;
  events.push_back({EventKind::replay, known_leaders(*state.cluster)});
  return events;
}

std::vector<MemberEvent> Events::replay(std::type_identity<MemberEvent>, const State& state) {
  std::vector<MemberEvent> events;
  for (const MemberView& member : state.cluster->members)
    events.push_back({EventKind::replay, util::change_between(MemberState::left, member.state), member});
  return events;
}

std::vector<MemberListEvent> Events::replay(std::type_identity<MemberListEvent>, const State&) const {
  if (!member_list_) return {};
  return {*member_list_};
}

std::vector<AvailabilityEvent> Events::replay(std::type_identity<AvailabilityEvent>, const State&) const {
  if (!availability_.state()) return {};
  return {*availability_.state()};
}

bool Events::has_cluster_subscribers() const {
  return !std::get<Publisher<MemberListEvent>>(publishers_).empty() ||
         !std::get<Publisher<AvailabilityEvent>>(publishers_).empty() ||
         !std::get<Publisher<MemberEvent>>(publishers_).empty() ||
         !std::get<Publisher<TopologyEvent>>(publishers_).empty() ||
         !std::get<Publisher<LeadershipEvent>>(publishers_).empty();
}

void Events::end() {
  std::apply([](auto&... each) { (each.end(), ...); }, publishers_);
}

void Events::log_health(const TopologyEvent& event) {
  for (const std::string& address : event.nodes_removed) nodes_.erase(address);
  if (event.nodes_changed.empty()) return;
  for (const NodeView& node : event.after->nodes) {
    const bool was_down = std::exchange(nodes_[node.address].health, node.health) == NodeHealth::down;
    const bool is_down = node.health == NodeHealth::down;
    if (is_down && !was_down) log(LogLevel::warning, [&] { return node.address + " is unreachable: " + event.cause; });
    if (was_down && !is_down) log(LogLevel::info, [&] { return node.address + " is reachable again"; });
  }
}

void Events::publish(TopologyEvent event) {
  log_health(event);
  availability_.on_event(event);
  for (const LeaderChange& change : event.leaders_changed) {
    if (may_not_exist(change.shard, *event.after)) continue;
    log(LogLevel::debug, [&] {
      return "shard " + std::to_string(change.shard) + ": leader " +
             (change.before.empty() ? "unknown" : change.before) + " -> " +
             (change.after.empty() ? "unknown" : change.after) + " (" + event.cause + ")";
    });
  }
  publisher<TopologyEvent>().publish(event);
  if (event.leaders_changed.empty() || publisher<LeadershipEvent>().empty()) return;
  const LeadershipEvent leadership{EventKind::change, std::move(event.leaders_changed)};
  publisher<LeadershipEvent>().publish(leadership);
}

void Events::publish(const ConnectionEvent& event) {
  // The stream of a node that is down needs no line of its own. That of a healthy node gets one for each reason.
  bool is_new_failure = false;
  if (const auto found = nodes_.find(event.node); found != nodes_.end()) {
    LoggedNode& node = found->second;
    if (event.state == ConnectionState::connected) node.stream_error.clear();
    if (event.state == ConnectionState::backing_off && node.health == NodeHealth::up)
      is_new_failure = std::exchange(node.stream_error, event.detail) != event.detail;
  }
  log(is_new_failure ? LogLevel::info : LogLevel::debug, [&] {
    return "topology stream of " + event.node + ": " + std::string{to_string(event.state)} +
           (event.detail.empty() ? "" : " (" + event.detail + ")");
  });
  availability_.on_event(event);
  publisher<ConnectionEvent>().publish(event);
}

void Events::publish(const MemberEvent& event) {
  log(LogLevel::debug,
      [&] { return "member " + util::one_line(event.member.id) + ": " + std::string{to_string(event.change)}; });
  publisher<MemberEvent>().publish(event);
}

void Events::publish(const WarningEvent& event) {
  log(LogLevel::warning, [&] { return event.message; });
  availability_.on_event(event);
  publisher<WarningEvent>().publish(event);
}

bool Events::has_other_members(const ClusterView& cluster) const {
  if (!member_list_) return !cluster.members.empty();
  const auto fields = [](const MemberView& member) { return std::tie(member.id, member.address, member.state); };
  return !std::ranges::equal(cluster.members, member_list_->members, {}, fields, fields);
}

void Events::publish_states(const ClusterView& cluster, bool are_unreachable) {
  if (has_other_members(cluster)) {
    member_list_ = MemberListEvent{{cluster.members.begin(), cluster.members.end()}};
    publisher<MemberListEvent>().publish(*member_list_);
  }
  if (availability_.update(are_unreachable)) publisher<AvailabilityEvent>().publish(*availability_.state());
}

}  // namespace norikv::detail
