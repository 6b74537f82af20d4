#include <algorithm>
#include <set>
#include <utility>

#include "core/session.hpp"

// Feeds the `StallClock`, and postpones timeouts by the time for which it has stopped.
namespace norikv::core {

void Session::check_stalls(const TrafficSource& traffic_of, TimePoint now) {
  const ClusterState& cluster = topology_.cluster();
  std::set<std::size_t> working;  // the nodes that are moving bytes, or opening a shard while they send views
  for (std::size_t node = 0; node < calls_.nodes(); ++node) {
    if (!calls_.has_in_flight(node)) continue;
    stalls_.link(node).sample(traffic_of(cluster.address(node)), now);
    if (stalls_.is_transferring(node, now)) working.insert(node);
  }
  for (const CallId id : openings_.calls()) {
    if (const std::size_t node = calls_.at(id).node; streams_.is(node, ConnectionState::connected))
      working.insert(node);
  }
  for (std::size_t node = 0; node < cluster.index_count(); ++node) {
    if (locks_.has_waiters(node) && streams_.is(node, ConnectionState::connected)) working.insert(node);
  }
  // An opening delays the node's other shards too, because it blocks one of the server's few threads.
  std::set<std::uint32_t> excused;
  if (!working.empty()) {
    calls_.for_each([&](const CallRecord& call) {
      if (working.contains(call.node)) excused.insert(call.shard);
    });
    operations_.for_each([&](const Operation& op) {
      if (!excused.contains(op.shard()) && waits_behind_others(op, working, now)) excused.insert(op.shard());
    });
  }
  stalls_.check(excused, now);
}

/// Whether requests of other shards keep the operation from sending its own. They can hold all slots of a working node.
/// While the shard count is unknown, they can also open its shard there.
bool Session::waits_behind_others(const Operation& op, const std::set<std::size_t>& working, TimePoint now) const {
  // A leader search skips a node at which it would wait for an opening. It is delayed all the same if that node leads.
  const bool needs_node = op.waits() == Waits::opening || op.route.searching();
  return std::ranges::any_of(working, [&](std::size_t node) {
    return op.queued_at() == node ||
           (needs_node && router_.must_wait(op, node, now) && !router_.has_moved(op.shard(), node));
  });
}

bool Session::postpone_deadline(Request& request, TimePoint now) const {
  if (!request.clock_stopped) return false;
  const Duration stopped = stalls_.stopped_for_shard(request.shard, now);
  request.deadline += stopped - std::exchange(*request.clock_stopped, stopped);
  return request.deadline > now;
}

std::optional<TimePoint> Session::postpone_timeout(CallId id, TimePoint now) {
  CallRecord& call = calls_.at(id);
  if (!call.operation || call.cancelled) return std::nullopt;
  Request& request = operations_.at(*call.operation).request();
  postpone_deadline(request, now);
  const Duration stopped = stalls_.stopped_for_link(call.node, now);
  call.deadline += stopped - std::exchange(call.clock_stopped, stopped);
  if (call.deadline <= now && !try_leave_running(id, request, now)) return std::nullopt;
  const TimePoint until = std::min({call.deadline, call.latest, request.deadline});
  return until > now ? std::optional{until} : std::nullopt;
}

}  // namespace norikv::core
