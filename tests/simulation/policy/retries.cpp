#include <algorithm>

#include "simulation/policy/policy.hpp"

// Checks on the timing and rate of retries.
namespace norikv::simulation {
namespace {

using Class = Meaning::Class;

// A node that returns one of these codes cannot serve any request, so a search continues with the next node.
bool node_is_unfit(ErrorCode code) {
  return code == ErrorCode::not_supported || code == ErrorCode::protocol || code == ErrorCode::permission_denied ||
         code == ErrorCode::unauthenticated;
}

}  // namespace

void Policy::check_budget(const OperationRecord& operation, const core::Call& call, const OnWire& entry) const {
  if (entry.runs_on) return;
  if (call.deadline > operation.deadline) fail("budget", operation, "a request may take longer than its operation");
  const bool repeatable = !writes(call.method) || operation.may_repeat();
  const Duration half =
      operation.repeatable && writes(call.method) ? (operation.deadline - agenda_.now()) / 2 : Duration{0};
  if (repeatable && call.deadline > agenda_.now() + std::max(scenario_.options.retry.attempt_timeout, half))
    fail("budget", operation, "attempt_timeout does not bound an attempt");
  if (!repeatable && call.deadline != operation.deadline)
    fail("budget", operation, "an attempt that can't be repeated does not have the operation's whole time");
}

void Policy::check_repeat(const OperationRecord& operation, std::size_t node) const {
  if (operation.attempts.empty()) return;
  const TimePoint now = agenda_.now();
  const AttemptRecord& last = operation.attempts.back();
  if (!last.ended) return;
  if (last.node == node && now < *last.ended + last.meaning.pause)
    fail("pushback", operation, "it comes back to " + address_of_node(node) + ", which asked for a longer pause");
  if (operation.attempts.size() == operation.step) return;  // the next stage of a write, not a retry
  if (last.meaning.kind == Class::success) fail("attempt-after-end", operation, "it is repeated after a success");
  // A concurrent request, which can be a read of the lock, may still be answered. Or it was answered just afterwards
  // with a rejected token, which permits a retry.
  const bool reads_lock =
      std::ranges::any_of(on_wire_, [&](const auto& each) { return each.second.stands_in_for == &operation; });
  const bool alone =
      !reads_lock &&
      std::none_of(operation.attempts.begin(), operation.attempts.end(), [&](const AttemptRecord& other) {
        return &other != &last && (!other.ended || other.answered > last.answered);
      });
  const bool renews =
      last.token > 0 && last.meaning.code == ErrorCode::unauthenticated && !second_token_refused(operation);  // once
  if (alone && last.meaning.kind == Class::permanent && !renews &&
      !(needs_leader(operation) && node_is_unfit(last.meaning.code)))
    fail("repeated-permanent", operation, "it is repeated after " + std::string{to_string(last.meaning.code)});
  if (last.meaning.kind == Class::unknown_level && operation.attempts.size() - operation.step > 1) {
    const AttemptRecord& earlier = operation.attempts[operation.attempts.size() - 2];
    if (earlier.meaning.kind == Class::unknown_level && earlier.node == last.node && last.node == node)
      fail("dialect", operation, "it is repeated in a dialect that the node has refused");
  }
}

// An unresponsive node gets only a few trial requests at a time. Writes that cannot be retried are exempt, and so are
// openings, which can take minutes.
void Policy::check_trials(OnWire& latest, bool repeatable) const {
  const std::uint32_t most = scenario_.options.retry.breaker.failures;
  const auto silent = silent_.find(latest.node);
  latest.trial = repeatable && !latest.runs_on && silent != silent_.end() && silent->second >= most;
  const auto trials = std::ranges::count_if(
      on_wire_, [&](const auto& each) { return each.second.trial && each.second.node == latest.node; });
  if (latest.trial && trials > most)
    fail("breaker",
         std::to_string(trials) + " requests at once try " + address_of_node(latest.node) + ", which does not answer");
}

void Policy::count_silence(const OnWire& call, bool answered) {
  if (answered)
    silent_.erase(call.node);
  else if (!call.given_up && !call.runs_on && !call.is_own)
    ++silent_[call.node];
}

// Pauses are random, so a few of them may be very short, but not many.
void Policy::check_back_off() const {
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
const AttemptRecord* Policy::attempt_after(const BudgetStep& step) {
  const std::vector<AttemptRecord>& attempts = step.retried->attempts;
  const auto next = std::ranges::find_if(attempts, [&](const auto& each) { return each.sent > step.answered; });
  return next == attempts.end() ? nullptr : &*next;
}

// Reimplements the token bucket of the retry budget. A retry reserves a token when its back-off begins. It starts when
// the token is available, or without a token after half of its remaining time. Not all retries are visible here, so the
// client's bucket may hold more, but by at most one token: the last reservation that only fits here.
void Policy::check_retry_budget() const {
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
    const TimePoint available = after - interval * options.burst;
    const TimePoint latest =
        step.at + std::max((operation.deadline - step.at) / 2, (operation.deadline - operation.submitted) / 16);
    if (available <= latest) full_at = after;
    if (next->started < std::min(available, latest) - interval && !next->follows_late_reply)
      fail("retry-budget", operation, "it is tried again before the budget allows it");
  }
}

}  // namespace norikv::simulation
