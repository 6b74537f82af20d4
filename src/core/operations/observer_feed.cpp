#include "core/operations/observer_feed.hpp"

#include <utility>

namespace norikv::core {
namespace {

// Fills in the fields that all observations have.
template <class Facts>
Facts facts_of(const Operation& op) {
  Facts facts;
  facts.operation = std::to_underlying(op.id());
  facts.kind = op.is_probe() ? OperationKind::probe : op.request().kind();
  facts.shard = op.shard();
  facts.trace = op.request().trace;
  return facts;
}

RetryCause cause_of(const Verdict& verdict) {
  switch (verdict.failure) {
    case Failure::not_leader:
      return RetryCause::not_leader;
    case Failure::unavailable:
      return RetryCause::unavailable;
    case Failure::ambiguous:
      return RetryCause::ambiguous;
    case Failure::throttled:
      return RetryCause::throttled;
    case Failure::unknown_level:
      return RetryCause::consistency_level;
    case Failure::permanent:
    case Failure::missing:  // not reached: a missing key is a success
      break;
  }
  if (verdict.code == ErrorCode::precondition_failed) return RetryCause::version_mismatch;
  return verdict.code == ErrorCode::unauthenticated ? RetryCause::unauthenticated : RetryCause::unfit;
}

}  // namespace

void ObserverFeed::on_refusal(OperationKind kind, ErrorCode error, TimePoint now) {
  count_failure(error);
  if (!on_) return;
  OperationEnd end;
  end.kind = kind;
  end.error = error;
  end.at = now;
  out_.deliveries.emplace_back(Observation{std::move(end)});
}

void ObserverFeed::count_end(const Operation& op, const Outcome& outcome, TimePoint now) {
  if (outcome) {
    counters_.operations.succeeded.add();
    auto& latencies = op.writes() ? counters_.operations.writes : counters_.operations.reads;
    latencies.record(now - op.request().submitted);
    return;
  }
  count_failure(outcome.error().code);
  if (outcome.error().maybe_applied) counters_.operations.maybe_applied.add();
}

void ObserverFeed::count_failure(ErrorCode code) {
  counters_.operations.failed.add();
  if (code == ErrorCode::overloaded) counters_.operations.overloaded.add();
  if (code == ErrorCode::cancelled) counters_.operations.cancelled.add();
  if (code == ErrorCode::deadline_exceeded) counters_.operations.deadline_exceeded.add();
}

void ObserverFeed::on_start(const Operation& op, TimePoint now) {
  if (!on_) return;
  auto start = facts_of<OperationStart>(op);
  start.at = now;
  start.queued = now - op.request().submitted;
  start.deadline = op.request().deadline;
  out_.deliveries.emplace_back(Observation{std::move(start)});
}

void ObserverFeed::on_attempt(const Operation& op, const CallRecord& call, AttemptReason reason) {
  counters_.requests.attempts.add();
  if (op.write.confirms() || op.request().is_recheck()) counters_.writes.confirmations.add();
  const bool is_late = call.own != CallRecord::Own::none;  // then the request itself may be among the failures
  if (is_late ? call.number > 1 : op.failures.count() > 0 || op.in_flight.two()) counters_.requests.retries.add();
  if (!on_) return;
  auto start = facts_of<AttemptStart>(op);
  start.number = call.number;
  start.reason = reason;
  start.node = cluster_.address(call.node);
  start.at = call.started;
  out_.deliveries.emplace_back(Observation{std::move(start)});
}

void ObserverFeed::on_attempt_end(const Operation& op, const CallRecord& call, std::optional<ErrorCode> error,
                                  TimePoint now) {
  if (!on_) return;
  auto end = facts_of<AttemptEnd>(op);
  end.number = call.number;
  end.node = cluster_.address(call.node);
  end.error = error;
  end.at = now;
  end.duration = now - call.started;
  out_.deliveries.emplace_back(Observation{std::move(end)});
}

void ObserverFeed::on_retry(const Operation& op, const CallRecord& call, const Verdict& verdict,
                            const Decision& decision, TimePoint now) {
  if (!on_) return;
  auto retry = facts_of<RetryPlan>(op);
  retry.after = call.own == CallRecord::Own::none ? call.number : op.in_flight.total();
  retry.node = cluster_.address(call.node);
  retry.cause = cause_of(verdict);
  retry.error = verdict.code;
  retry.at = now;
  if (decision.kind == Decision::Kind::wait) retry.pause = decision.until - now;
  out_.deliveries.emplace_back(Observation{std::move(retry)});
}

void ObserverFeed::on_end(const Operation& op, const Outcome& outcome, TimePoint now) {
  if (!op.is_probe()) count_end(op, outcome, now);
  if (!on_) return;
  auto end = facts_of<OperationEnd>(op);
  if (!outcome) {
    end.error = outcome.error().code;
    end.maybe_applied = outcome.error().maybe_applied;
  }
  end.phase = outcome ? op.phase() : outcome.error().phase;
  end.attempts = op.in_flight.total();
  if (op.route.last_node()) end.node = cluster_.address(*op.route.last_node());
  end.at = now;
  end.duration = now - op.request().submitted;
  out_.deliveries.emplace_back(Observation{std::move(end)});
}

}  // namespace norikv::core
