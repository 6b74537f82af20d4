#include <algorithm>
#include <set>
#include <utility>

#include "core/session.hpp"

// Feeds the `StallClock`, and postpones timeouts by the time for which it has stopped.
namespace norikv::core {

void Session::check_stalls(const TrafficSource& traffic_of, TimePoint now) {
  const ClusterState& cluster = topology_.cluster();
  bool any_transfer = false;
  for (std::size_t node = 0; node < calls_.nodes(); ++node) {
    if (!calls_.has_in_flight(node)) continue;
    stalls_.link(node).sample(traffic_of(cluster.address(node)), now);
    any_transfer = any_transfer || stalls_.is_transferring(node, now);
  }
  std::set<std::uint32_t> excused;
  std::set<std::size_t> working;  // the nodes that are opening a shard or moving bytes
  if (any_transfer || !openings_.empty()) {
    calls_.for_each([&](const CallRecord& call) {
      const bool is_opening = call.opens && streams_.is(call.node, ConnectionState::connected);
      if (!is_opening && !stalls_.is_transferring(call.node, now)) return;
      excused.insert(call.shard);
      working.insert(call.node);
    });
  }
  // Such calls can hold all slots of a node. Then a shard that waits for a slot has no call of its own to excuse it.
  bool excuses_slots = calls_.queued() > 0;
  for (std::size_t node = 0; node < calls_.nodes(); ++node)
    excuses_slots = excuses_slots && (!calls_.has_queue(node) || working.contains(node));
  // In doubt an operation can wait for the opening request of another shard, and for the writes of others.
  const bool in_doubt = cluster.shard_number().in_doubt();
  if (excuses_slots || in_doubt) {
    operations_.for_each([&](const Operation& op) {
      const bool waits_for_others =
          op.spacing == Operation::Spacing::queued || (op.waits() == Waits::opening && opening_node(op));
      if ((excuses_slots && op.waits() == Waits::slot) || (in_doubt && waits_for_others)) excused.insert(op.shard());
    });
  }
  stalls_.check(excused, now);
}

bool Session::postpone_deadline(Request& request, TimePoint now) const {
  if (!request.clock_stopped) return false;
  const Duration stopped = stalls_.stopped_for_shard(request.shard, now);
  const Duration more = stopped - std::exchange(*request.clock_stopped, stopped);
  request.deadline += more;
  return request.deadline > now;
}

std::optional<TimePoint> Session::postpone_timeout(CallId id, TimePoint now) {
  CallRecord& call = calls_.at(id);
  if (!call.operation || call.cancelled) return std::nullopt;
  Request& request = operations_.find(*call.operation)->request();
  postpone_deadline(request, now);
  const Duration stopped = stalls_.stopped_for_link(call.node, now);
  call.deadline += stopped - std::exchange(call.clock_stopped, stopped);
  const TimePoint until = std::min({call.deadline, call.latest, request.deadline});
  return until > now ? std::optional{until} : std::nullopt;
}

}  // namespace norikv::core
