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

/// The order in which nodes are asked if there is a choice: in rounds, without those that are down or whose circuit
/// breaker is open. It has no state.
class Rounds {
 public:
  /// `breakers`: by node.
  Rounds(const ClusterState& cluster, const std::vector<Breaker>& breakers) : cluster_(cluster), breakers_(breakers) {}

  /// The next node of the round, in an order that starts at another node for each shard; nodes that are unfit are left
  /// out as long as another one is not. After the last one a new round begins.
  [[nodiscard]] std::size_t next(std::uint32_t shard, Rotation& rotation, TimePoint now) const;

  /// Counts a node into the round that was chosen in another way than by `next`.
  void count_in(std::size_t node, Rotation& rotation, TimePoint now) const;

  /// Whether `next` would begin a new round.
  [[nodiscard]] bool round_over(const Rotation& rotation, TimePoint now) const;

  /// The nodes that rounds go to now.
  [[nodiscard]] std::vector<std::size_t> candidates(TimePoint now) const;

  /// A second node for a read that any replica may answer: one that has the shard, is fit, and is not `first`.
  [[nodiscard]] std::optional<std::size_t> other_replica(std::uint32_t shard, std::size_t first, TimePoint now) const;

  /// Whether there is no reason to look past the node; after a pause there is none for one request, which tries it.
  [[nodiscard]] bool fit(std::size_t node, TimePoint now) const;

 private:
  [[nodiscard]] bool anybody_fit(TimePoint now) const;
  /// Who may be asked: nobody is left out if all would be. Found out once for all nodes.
  [[nodiscard]] auto eligible(TimePoint now) const {
    return [this, now, choosy = anybody_fit(now)](std::size_t node) {
      return cluster_.present(node) && (!choosy || fit(node, now));
    };
  }

  const ClusterState& cluster_;
  const std::vector<Breaker>& breakers_;
};

}  // namespace norikv::core
