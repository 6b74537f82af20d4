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

  void on_start(const Operation& op, TimePoint now) {
    if (on_) report_start(op, now);
  }
  void on_attempt(const Operation& op, const CallRecord& call, AttemptReason reason) {
    counters_.requests.attempts.add();
    if (op.write.confirms()) counters_.writes.confirmations.add();
    if (op.failures.count() > 0 || op.in_flight.two()) counters_.requests.retries.add();
    if (on_) report_attempt(op, call, reason);
  }
  void on_attempt_end(const Operation& op, const CallRecord& call, std::optional<ErrorCode> error, TimePoint now) {
    if (on_) report_attempt_end(op, call, error, now);
  }
  void on_retry(const Operation& op, const CallRecord& call, const Verdict& verdict, const Decision& decision,
                TimePoint now) {
    if (on_) report_retry(op, call, verdict, decision, now);
  }
  void on_end(const Operation& op, const Outcome& outcome, TimePoint now) {
    if (!op.is_probe()) count_end(op, outcome, now);
    if (on_) report_end(op, outcome, now);
  }
  /// An operation was rejected before `Session::submit`.
  void on_refusal(OperationKind kind, ErrorCode error, TimePoint now);

 private:
  void count_end(const Operation& op, const Outcome& outcome, TimePoint now);
  void count_failure(ErrorCode code);
  void report_start(const Operation& op, TimePoint now);
  void report_attempt(const Operation& op, const CallRecord& call, AttemptReason reason);
  void report_attempt_end(const Operation& op, const CallRecord& call, std::optional<ErrorCode> error, TimePoint now);
  void report_retry(const Operation& op, const CallRecord& call, const Verdict& verdict, const Decision& decision,
                    TimePoint now);
  void report_end(const Operation& op, const Outcome& outcome, TimePoint now);

  const bool on_;
  Output& out_;
  Counters& counters_;
  const ClusterState& cluster_;
};

}  // namespace norikv::core
