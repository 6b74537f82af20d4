#include <algorithm>
#include <vector>

#include "core/grpc_status.hpp"
#include "core/session.hpp"

// Requests that may be opening a shard. The server replays the shard's log inside such a request and starts over if it
// is cancelled, so it outlives its attempt and its operation, and other requests for the shard wait for it.
namespace norikv::core {

/// The operation also continues after each `attempt_timeout`, because another node may have become usable.
void Session::await_opening(Operation& op, TimePoint now) {
  if (op.in_flight.any()) return;  // the pending reply continues the operation
  op.write.on_no_node();
  pause(op, now + env_.options.retry.attempt_timeout, Waits::opening);
}

void Session::resume_opening_waiters(std::uint32_t shard) {
  std::vector<Operation*> waiters;
  operations_.for_each_of_shard(shard, [&](Operation& op) {
    if (op.waits() == Waits::opening) waiters.push_back(&op);
  });
  std::ranges::sort(waiters, {}, &Operation::id);
  for (Operation* const op : waiters) operations_.resume(*op);
}

/// An opening request has had no answer for another `attempt_timeout`.
void Session::on_opening_timer(CallId id, TimePoint now) {
  const CallRecord call = calls_.at(id);
  if (!call.runs_on()) return;
  if (stalls_.is_transferring(call.node, now)) return openings_.watch(call.node, call.shard, id, now);
  const ClusterState& cluster = topology_.cluster();
  const bool is_needed = cluster.present(call.node) && !cluster.has_opened(call.node, call.shard);
  if (is_needed)
    openings_.watch(call.node, call.shard, id, now);
  else
    calls_.cancel(id);
  if (is_needed && cluster.node_count() == 1) return calls_.end_trial(id);  // there is no other node to ask

  // The node may be frozen instead, so operations go on as after a timeout.
  if (is_needed) topology_.forget_leader(call.shard, call.node, "no answer of", call.started, now);
  if (!call.operation) return;
  Operation& op = *operations_.find(*call.operation);
  Reply timeout;
  timeout.status = grpc_status::deadline_exceeded;
  timeout.message = "No answer in time";
  op.in_flight.remove(id);
  handle_reply(op, call, timeout, now);
  calls_.abandon(id, std::nullopt);
}

/// The node that is probably opening the shard. A node that does not seem to be alive, or has a successor, is not.
std::optional<std::size_t> Session::opening_node(std::uint32_t shard) const {
  const ClusterState& cluster = topology_.cluster();
  for (std::size_t node = 0; node < cluster.index_count(); ++node) {
    const bool seems_alive = cluster.health(node) == NodeHealth::up || !env_.options.connection.watch_topology;
    if (router_.is_opening(node, shard) && seems_alive && !router_.has_moved(shard, node)) return node;
  }
  return std::nullopt;
}

}  // namespace norikv::core
