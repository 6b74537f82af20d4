#pragma once

#include <cstddef>
#include <cstdint>
#include <optional>

#include "core/operations/operation.hpp"
#include "core/routing/calls.hpp"
#include "core/routing/rounds.hpp"

namespace norikv::core {

/// Chooses the node for an operation's next request. It has no state: it reads the cluster and the requests in flight,
/// and keeps an operation's progress in `Operation::route`. A known leader is asked whatever its circuit breaker says,
/// if no other node can answer.
class Router {
 public:
  Router(Environment& environment, const ClusterState& cluster, const Calls& calls)
      : env_(environment), cluster_(cluster), calls_(calls), rounds_(cluster, calls.breakers()) {}

  /// Where an operation goes next: to a node, or nowhere before `at`; neither: its leader has to be found first.
  struct Target {
    std::optional<std::size_t> node{};
    std::optional<TimePoint> at{};
  };
  /// `admitted_at`: the node at which it has waited for a slot.
  [[nodiscard]] Target next_target(Operation& op, TimePoint now, std::optional<std::size_t> admitted_at);
  /// The node that a refusal names as the leader, if it is worth asking.
  [[nodiscard]] std::optional<std::size_t> usable_hint(const Operation& op, const CallRecord& call,
                                                       const Verdict& verdict, const Metadata& metadata) const;

  /// Whether a request of the operation is in flight to the node.
  [[nodiscard]] bool asks(const Operation& op, std::size_t node) const;
  /// False if the node is asked already, is full, or has sent a pushback time that is not over.
  [[nodiscard]] bool takes(const Operation& op, std::size_t node, TimePoint now) const;

  [[nodiscard]] const Rounds& rounds() const { return rounds_; }
  /// The next node of the operation's round that takes it; if none is left that does, any.
  [[nodiscard]] std::size_t next_in_round(Operation& op, TimePoint now) const;
  /// The operation sends a request to the node.
  void count_in_round(Operation& op, std::size_t node, TimePoint now) const;

  /// Whether another node than this one is known to lead the shard.
  [[nodiscard]] bool has_moved(std::uint32_t shard, std::size_t node) const;
  /// Whether its request is in flight to a node that does not lead its shard any more.
  [[nodiscard]] bool hangs_at_old_leader(const Operation& op) const;
  /// How long its request may be without an answer before another node is asked; none = until its deadline.
  [[nodiscard]] std::optional<Duration> second_request_after(const Operation& op) const;

 private:
  [[nodiscard]] std::optional<TimePoint> next_round(const Operation& op, TimePoint now);

  Environment& env_;
  const ClusterState& cluster_;
  const Calls& calls_;
  Rounds rounds_;
};

}  // namespace norikv::core
