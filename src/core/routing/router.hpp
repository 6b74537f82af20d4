#pragma once

#include <cstddef>
#include <cstdint>
#include <optional>

#include "core/openings/opening_locks.hpp"
#include "core/openings/openings.hpp"
#include "core/operations/operation.hpp"
#include "core/routing/calls.hpp"
#include "core/routing/rounds.hpp"

namespace norikv::core {

/// Chooses the node for an operation's next request. It has no state: it reads the cluster and the requests in flight,
/// and keeps an operation's progress in `Operation::route`. A known leader is asked whatever its circuit breaker says,
/// if no other node can answer.
class Router {
 public:
  Router(Environment& environment, const ClusterState& cluster, const Calls& calls, const Openings& openings,
         const OpeningLocks& locks)
      : env_(environment),
        cluster_(cluster),
        calls_(calls),
        openings_(openings),
        locks_(locks),
        rounds_(cluster, calls.breakers()) {}

  /// Send to `node`, or pause until `at`. If neither is set, wait for the leader search.
  struct Target {
    std::optional<std::size_t> node{};
    std::optional<TimePoint> at{};
  };
  /// `admitted_at`: the node whose queue has just granted the operation a slot.
  [[nodiscard]] Target next_target(Operation& op, TimePoint now, std::optional<std::size_t> admitted_at);
  /// The node that a refusal names as the leader, if it is worth asking.
  [[nodiscard]] std::optional<std::size_t> usable_hint(const Operation& op, const CallRecord& call,
                                                       const Verdict& verdict) const;

  /// Whether a refusal names a leader that the operation can't ask, or that does not answer. `hint` is its
  /// `usable_hint`.
  [[nodiscard]] bool hint_leads_nowhere(const Verdict& verdict, std::optional<std::size_t> hint, TimePoint now) const;
  /// Whether a request of the operation is in flight to the node.
  [[nodiscard]] bool has_request_at(const Operation& op, std::size_t node) const;
  /// Whether the operation's next request could open a shard on the node, and has to wait for another opening or for
  /// the lock.
  [[nodiscard]] bool must_wait(const Operation& op, std::size_t node, TimePoint now) const {
    return (is_of_key(op.method()) && openings_.precede(node, op.shard(), op.request().key)) ||
           locks_.must_wait(op, node, now);
  }
  /// False if the node already has a request of the operation, is opening its shard, is full, or its pushback time has
  /// not elapsed.
  [[nodiscard]] bool can_send_to(const Operation& op, std::size_t node, TimePoint now) const;

  [[nodiscard]] const Rounds& rounds() const { return rounds_; }
  /// The next node of the operation's round that satisfies `can_send_to`, or else the round's last node.
  [[nodiscard]] std::size_t next_in_round(Operation& op, TimePoint now) const;
  /// Records a request to the node in the operation's round, if it makes rounds.
  void count_in_round(Operation& op, std::size_t node, TimePoint now) const;

  /// Whether another node than this one is known to lead the shard.
  [[nodiscard]] bool has_moved(std::uint32_t shard, std::size_t node) const;
  /// Whether the operation has a request in flight to a former leader of its shard.
  [[nodiscard]] bool hangs_at_old_leader(const Operation& op) const;
  /// Whether the node of one request of a shard is more likely to answer it than the node of the other.
  [[nodiscard]] bool is_likelier_to_answer(const CallRecord& one, const CallRecord& other) const;
  /// How long the operation waits for an answer before `Session::send_second`; none = no second request.
  [[nodiscard]] std::optional<Duration> second_request_after(const Operation& op) const;

 private:
  [[nodiscard]] std::optional<TimePoint> next_round(const Operation& op, TimePoint now);

  Environment& env_;
  const ClusterState& cluster_;
  const Calls& calls_;
  const Openings& openings_;
  const OpeningLocks& locks_;
  Rounds rounds_;
};

}  // namespace norikv::core
