#include "client/events/shared_view.hpp"

#include <vector>

namespace norikv::detail {

void SharedView::update() {
  const std::shared_ptr<const ClusterView>& latest = session_.cluster();
  if (shared_.cluster == latest) return;                                   // only this thread writes it
  const bool changed = shared_.cluster->generation != latest->generation;  // else the nodes are the same
  const std::lock_guard lock{mutex_};
  shared_.cluster = latest;
  if (changed) shared_.counters = session_.node_counters();
}

std::shared_ptr<const ClusterView> SharedView::cluster() const {
  if (process_.forked()) return std::make_shared<const ClusterView>();
  const std::lock_guard lock{mutex_};
  return shared_.cluster;
}

Stats SharedView::stats() const {
  const core::Counters& counters = session_.counters();
  Stats stats;
  stats.submitted = counters.operations.submitted.value();
  stats.succeeded = counters.operations.succeeded.value();
  stats.failed = counters.operations.failed.value();
  stats.overloaded = counters.operations.overloaded.value();
  stats.cancelled = counters.operations.cancelled.value();
  stats.deadline_exceeded = counters.operations.deadline_exceeded.value();
  stats.maybe_applied = counters.operations.maybe_applied.value();
  stats.attempts = counters.requests.attempts.value();
  stats.retries = counters.requests.retries.value();
  stats.not_leader = counters.requests.not_leader.value();
  stats.probes = counters.requests.probes.value();
  stats.leader_changes = counters.cluster.leader_changes.value();
  stats.views = counters.cluster.views.value();
  stats.stream_reconnects = counters.cluster.stream_reconnects.value();
  stats.write_collisions = counters.writes.write_collisions.value();
  stats.lanes_settling = counters.writes.lanes_settling.value();
  stats.hints_followed = counters.requests.hints_followed.value();
  stats.joined_probes = counters.requests.joined_probes.value();
  stats.hedges = counters.requests.hedges.value();
  stats.budget_waits = counters.requests.budget_waits.value();
  stats.breaker_opens = counters.requests.breaker_opens.value();
  stats.moved_attempts = counters.requests.moved_attempts.value();
  stats.confirmations = counters.writes.confirmations.value();
  stats.lost_writes_repeated = counters.writes.lost_writes_repeated.value();
  stats.replaced_writes_repeated = counters.writes.replaced_writes_repeated.value();
  stats.replaced_writes_given_up = counters.writes.replaced_writes_given_up.value();
  stats.overwrites_detected = counters.writes.overwrites_detected.value();
  stats.overwrites_repaired = counters.writes.overwrites_repaired.value();
  stats.shard_count_mismatches = counters.cluster.shard_count_mismatches.value();
  stats.operations = admission_.operations();
  stats.bytes = admission_.bytes();
  stats.reads = counters.operations.reads.snapshot();
  stats.writes = counters.operations.writes.snapshot();
  stats.nodes = node_stats();
  return stats;
}

std::vector<NodeStats> SharedView::node_stats() const {
  std::vector<NodeStats> nodes;
  if (process_.forked()) return nodes;
  const Shared shared = [this] {
    const std::lock_guard lock{mutex_};
    return shared_;
  }();
  for (std::size_t i = 0; i < shared.counters.size(); ++i) {
    const NodeView& node = shared.cluster->nodes[i];
    nodes.push_back(shared.counters[i]->snapshot(node.address));
    nodes.back().health = node.health;
  }
  return nodes;
}

}  // namespace norikv::detail
