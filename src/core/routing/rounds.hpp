#pragma once

#include <cstdint>
#include <optional>
#include <vector>

#include "core/cluster/cluster_state.hpp"
#include "core/routing/breaker.hpp"

namespace norikv::core {

/// Which nodes an operation has asked in this round.
struct Rotation {
  std::vector<bool> asked;
};

/// The order in which nodes are tried if there is a choice. A round tries each node once, skipping those that are down
/// or whose circuit breaker is open. Stateless.
class Rounds {
 public:
  /// `breakers`: by node.
  Rounds(const ClusterState& cluster, const std::vector<Breaker>& breakers) : cluster_(cluster), breakers_(breakers) {}

  /// Returns the next node of the round and marks it as asked; after the last one a new round begins. The first node
  /// depends on the shard. Unusable nodes are skipped unless all are unusable.
  [[nodiscard]] std::size_t next(std::uint32_t shard, Rotation& rotation, TimePoint now) const;

  /// Marks a node as asked that was not chosen by `next`.
  void mark_asked(std::size_t node, Rotation& rotation, TimePoint now) const;

  /// Whether `next` would begin a new round.
  [[nodiscard]] bool round_over(const Rotation& rotation, TimePoint now) const;

  /// A second node for a read that any replica may answer: one that has the shard, is usable, and is not `first`.
  [[nodiscard]] std::optional<std::size_t> other_replica(std::uint32_t shard, std::size_t first, TimePoint now) const;

  /// Whether the node is not down and its circuit breaker allows a request, possibly as a trial.
  [[nodiscard]] bool is_usable(std::size_t node, TimePoint now) const;

  /// Whether `test` holds for any node that is present.
  template <class Test>
  [[nodiscard]] bool any_node(Test test) const {
    for (std::size_t node = 0; node < cluster_.index_count(); ++node) {
      if (cluster_.present(node) && test(node)) return true;
    }
    return false;
  }
  /// Returns a predicate for the nodes of a round: the usable ones, or all present ones if none is usable.
  [[nodiscard]] auto eligible(TimePoint now) const {
    const bool skip_unusable = any_node([&](std::size_t node) { return is_usable(node, now); });
    return [this, now, skip_unusable](std::size_t node) {
      return cluster_.present(node) && (!skip_unusable || is_usable(node, now));
    };
  }
  /// Whether `test` holds for each node that is not known to be unreachable, whatever its circuit breaker allows.
  template <class Test>
  [[nodiscard]] bool all_reachable(Test test) const {
    return !any_node([&](std::size_t node) { return !cluster_.is_unreachable(node) && !test(node); });
  }

 private:
  const ClusterState& cluster_;
  const std::vector<Breaker>& breakers_;
};

}  // namespace norikv::core
