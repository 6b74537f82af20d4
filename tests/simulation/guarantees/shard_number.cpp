#include <algorithm>
#include <utility>

#include <fmt/format.h>

#include "simulation/guarantees/flow_guarantees.hpp"

// The client adopts no other number of shards than the server's, and warns of a wrong one at most once.
namespace norikv::simulation {

void FlowGuarantees::on_topology(const TopologyEvent& event) {
  const ClusterView& after = *event.after;
  const std::uint32_t before = event.before->total_shards;
  const std::uint32_t right = scenario_.cluster.total_shards;
  const bool is_lower_bound = after.total_shards_in_doubt && before < after.total_shards && after.total_shards < right;
  if (after.total_shards != before && after.total_shards != right && !is_lower_bound)
    fail("shard-number", fmt::format("the client adopts {} shards", after.total_shards));
  if (after.shards.size() < std::max(after.total_shards, before)) fail("shard-number", "the view has too few shards");
  for (const LeaderChange& change : event.leaders_changed) {
    if (change.shard >= after.total_shards && !change.after.empty())
      fail("shard-number", fmt::format("shard {} gets a leader, but does not exist", change.shard));
  }
}

void FlowGuarantees::on_warning(const WarningEvent& event) {
  if (scenario_.options.total_shards == scenario_.cluster.total_shards) {
    if (event.kind == WarningKind::shard_count_mismatch) fail("false-warning", event.message);
    return;
  }
  // No shard of these scenarios drops writes.
  if (event.kind == WarningKind::writes_dropped) fail("false-warning", event.message);
  if (event.kind == WarningKind::shard_count_mismatch && std::exchange(is_warned_of_shards_, true))
    fail("false-warning", "a second warning: " + event.message);
}

}  // namespace norikv::simulation
