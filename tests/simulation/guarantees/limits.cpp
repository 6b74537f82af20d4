#include <algorithm>

#include "simulation/guarantees/guarantees.hpp"

// Guarantee 7: the client rejects operations beyond its limits.
namespace norikv::simulation {

// With several nodes, `queued_per_node` operations for each node do not count against `LimitOptions::operations`.
void Guarantees::check_operations(const ObservedOperation& latest) const {
  const LimitOptions& limits = scenario_.options.limits;
  const auto accepted = std::ranges::count(pending_, false, &ObservedOperation::refused);
  const std::size_t nodes = scenario_.cluster.nodes;
  if (static_cast<std::size_t>(accepted) > limits.operations + (nodes > 1 ? nodes * limits.queued_per_node : 0))
    fail("limit", latest, "a client that is full accepts another operation");
}

// Each shard has at most one write in flight and `queued_per_shard` waiting.
void Guarantees::check_queues() const {
  const WriteOptions& writes = scenario_.options.writes;
  if (writes.in_flight_per_shard != 1) return;
  std::map<std::uint32_t, std::size_t> held;
  for (const ObservedOperation* pending : pending_) {
    const ObservedOperation& operation = *pending;
    if (operation.refused || !operation.is_write() || operation.by_key || operation.submitted == agenda_.now())
      continue;
    if (++held[operation.lane()] > writes.queued_per_shard + 1)
      fail("limit", operation, "more writes wait for its shard than queued_per_shard allows");
  }
}

// Abandoned requests count until they complete. Those for the client's own keys are exempt.
void Guarantees::check_in_flight(std::size_t node) const {
  const auto count = std::ranges::count_if(
      on_wire_, [node](const auto& each) { return each.second.node == node && !each.second.is_own; });
  if (static_cast<std::size_t>(count) > scenario_.options.limits.in_flight_per_node)
    fail("limit", std::to_string(count) + " requests are in flight to " + address_of_node(node));
}

}  // namespace norikv::simulation
