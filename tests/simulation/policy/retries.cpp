#include <algorithm>

#include "simulation/policy/policy.hpp"

// Checks on the timing and rate of retries.
namespace norikv::simulation {

// An unresponsive node gets only a few trial requests at a time. Writes that cannot be retried are exempt, and so are
// openings, which can take a minute.
void Judge::check_trials(OnWire& latest, bool repeatable) const {
  const std::uint32_t most = scenario_.options.retry.breaker.failures;
  const auto silent = silent_.find(latest.node);
  latest.trial = repeatable && !latest.runs_on && silent != silent_.end() && silent->second >= most;
  const auto trials = std::ranges::count_if(
      on_wire_, [&](const auto& each) { return each.second.trial && each.second.node == latest.node; });
  if (latest.trial && trials > most)
    fail("breaker",
         std::to_string(trials) + " requests at once try " + address_of_node(latest.node) + ", which does not answer");
}

void Judge::count_silence(const OnWire& call, bool answered) {
  if (answered)
    silent_.erase(call.node);
  else if (!call.given_up && !call.runs_on)
    ++silent_[call.node];
}

// Pauses are random, so a few of them may be very short, but not many.
void Judge::check_back_off() const {
  const RetryOptions& retry = scenario_.options.retry;
  const Duration least = std::min({retry.unavailable.base, retry.ambiguous.base, retry.throttled.base});
  std::size_t retries = 0, at_once = 0;
  for (const BudgetStep& step : budget_steps_) {
    if (step.retried == nullptr) continue;
    const AttemptRecord* const next = attempt_after(step);
    if (next == nullptr) continue;
    ++retries;
    if (next->started - step.at < least / 100) ++at_once;
  }
  if (at_once >= 5 && at_once > retries / 4)
    fail("back-off", std::to_string(at_once) + " of " + std::to_string(retries) + " retries follow at once");
}

/// Null if the operation ended instead.
const AttemptRecord* Judge::attempt_after(const BudgetStep& step) {
  const std::vector<AttemptRecord>& attempts = step.retried->attempts;
  const auto next = std::ranges::find_if(attempts, [&](const auto& each) { return each.sent > step.answered; });
  return next == attempts.end() ? nullptr : &*next;
}

// Reimplements the token bucket of the retry budget. A retry reserves a token when its back-off begins. It starts when
// the token is available, or without a token after half of its remaining time. Not all retries are visible here, so the
// client's bucket may hold more, but by at most one token: the last reservation that only fits here.
void Judge::check_retry_budget() const {
  const RetryBudget& options = scenario_.options.retry.budget;
  if (options.per_second == 0) return;
  const Duration interval = Duration{std::chrono::seconds{1}} / options.per_second;
  TimePoint full_at{};
  for (const BudgetStep& step : budget_steps_) {
    if (step.retried == nullptr) {
      if (full_at > step.at) full_at -= interval;
      continue;
    }
    const OperationRecord& operation = *step.retried;
    const AttemptRecord* const next = attempt_after(step);
    if (next == nullptr) continue;
    const TimePoint after = std::max(full_at, step.at) + interval;
    const TimePoint turn = after - interval * options.burst;
    const TimePoint latest =
        step.at + std::max((operation.deadline - step.at) / 2, (operation.deadline - operation.submitted) / 16);
    if (turn <= latest) full_at = after;
    if (next->started < std::min(turn, latest) - interval)
      fail("retry-budget", operation, "it is tried again before the budget allows it");
  }
}

}  // namespace norikv::simulation
