#pragma once

#include <optional>

#include "core/cluster/cluster_state.hpp"
#include "core/operations/operation.hpp"
#include "core/routing/calls.hpp"

namespace norikv::core {

/// Counts operations and their attempts, and reports them to the observer if there is one.
class ObserverFeed {
 public:
  ObserverFeed(Environment& environment, const ClusterState& cluster)
      : on_(environment.options.observer != nullptr),
        out_(environment.out),
        counters_(environment.counters),
        cluster_(cluster) {}

  void on_start(const Operation& op, TimePoint now);
  void on_attempt(const Operation& op, const CallRecord& call, AttemptReason reason);
  void on_attempt_end(const Operation& op, const CallRecord& call, std::optional<ErrorCode> error, TimePoint now);
  void on_retry(const Operation& op, const CallRecord& call, const Verdict& verdict, const Decision& decision,
                TimePoint now);
  void on_end(const Operation& op, const Outcome& outcome, TimePoint now);
  /// An operation was rejected before `Session::submit`.
  void on_refusal(OperationKind kind, ErrorCode error, TimePoint now);

 private:
  void count_end(const Operation& op, const Outcome& outcome, TimePoint now);
  void count_failure(ErrorCode code);

  const bool on_;
  Output& out_;
  Counters& counters_;
  const ClusterState& cluster_;
};

}  // namespace norikv::core
