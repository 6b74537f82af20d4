#include "core/operations/retry_policy.hpp"

#include <algorithm>

#include "core/operations/backoff.hpp"

namespace norikv::core {
namespace {

constexpr Decision give_up{Decision::Kind::finish};
constexpr Decision reroute{Decision::Kind::reroute};

// Such an operation tries all nodes before it pauses.
bool makes_rounds(const Route& route) { return route.searching() || route.tries_each_node(); }

bool has_nodes_left(const FailedAttempt& attempt, Route& route) {
  return makes_rounds(route) && !attempt.rounds.round_over(route.rotation(), attempt.now);
}

Decision back_off(const FailedAttempt& attempt, const Backoff& backoff, std::uint32_t failures,
                  Duration at_least = {}) {
  const TimePoint deadline = attempt.request.deadline;
  Duration pause = backoff_delay(backoff, failures - 1, attempt.fraction);
  // A long random pause must not use up the time for a node that recovers. An overloaded server gets the full pause.
  if (attempt.verdict.failure != Failure::throttled)
    pause = std::min(pause, std::max((deadline - attempt.now) / 2, backoff.base));
  const TimePoint until = attempt.now + std::max(pause, at_least);
  return until < deadline ? Decision{Decision::Kind::wait, until} : give_up;
}

}  // namespace

Decision RetryPolicy::after(const FailedAttempt& attempt, Route& route) {
  last_ = attempt.verdict;
  const Verdict& verdict = last_;
  route.on_failure(attempt.hint);
  if (verdict.pause > Duration{0}) route.on_pushback(attempt.node, attempt.now + verdict.pause);
  if (verdict.failure != Failure::unknown_level) std::erase(level_refusals_, attempt.node);
  if (tries_another_token(attempt)) {
    if (attempt.effect == Effect::read) route.prefer(std::nullopt);  // the node may still know a write's key
    return reroute;
  }
  route.prefer(std::nullopt);
  const bool is_outage = verdict.code == ErrorCode::unavailable && !verdict.reconnecting;
  if (ends_at_outage_ && is_outage && !has_nodes_left(attempt, route)) return give_up;
  switch (verdict.failure) {
    case Failure::not_leader:
      return after_not_leader(attempt, route);
    case Failure::unavailable:
      ++unavailable_;
      return has_nodes_left(attempt, route) ? reroute : back_off(attempt, attempt.options.unavailable, unavailable_);
    case Failure::ambiguous:
    case Failure::throttled:
      return after_ambiguous(attempt, route);
    case Failure::unknown_level:
      return after_unknown_level(attempt);
    case Failure::permanent:
      return after_permanent(attempt, route);
    case Failure::missing:
      break;
  }
  return give_up;
}

/// Only the first refused token is replaced. Two requests in flight may both have carried it.
bool RetryPolicy::tries_another_token(const FailedAttempt& attempt) {
  if (attempt.verdict.code != ErrorCode::unauthenticated || attempt.token == 0) return false;
  refused_token_ = std::max(refused_token_, attempt.token);
  if (first_refused_token_ == 0) first_refused_token_ = attempt.token;
  return attempt.token == first_refused_token_;
}

Decision RetryPolicy::after_not_leader(const FailedAttempt& attempt, Route& route) {
  // Administration gets `not_found` from a node that lacks the shard. That is the result only if every node that
  // may respond lacks it, including the nodes that a round skips because they are full or their breaker is open.
  shard_exists_ = shard_exists_ || attempt.verdict.code != ErrorCode::not_found;
  if (shard_exists_) last_.code = ErrorCode::not_leader;
  route.on_refusal(attempt.node);
  if (attempt.hint) return reroute;
  ++not_leader_;
  if (makes_rounds(route) ? has_nodes_left(attempt, route) : not_leader_ == 1) return reroute;
  if (!shard_exists_) {
    if (attempt.rounds.all_reachable([&](std::size_t node) { return route.refused_by(node); })) return give_up;
    last_.code = ErrorCode::unavailable;
    last_.detail = "a node that may have the shard could not be asked";
  }
  return back_off(attempt, attempt.options.not_leader, not_leader_);
}

Decision RetryPolicy::after_ambiguous(const FailedAttempt& attempt, Route& route) {
  // Nodes do not share their idempotency keys, so the first retry goes to the same node.
  if (++ambiguous_ == 1 && !route.searching() && !attempt.moved) route.prefer(attempt.node);
  // Otherwise another node's hint would lead back to the overloaded node at once.
  if (makes_rounds(route) && throttled()) route.on_pushback(attempt.node, attempt.now + attempt.options.throttled.base);
  if (has_nodes_left(attempt, route)) return reroute;
  const Duration pushback = makes_rounds(route) ? Duration{0} : attempt.verdict.pause;  // a round skips that node
  const Backoff& backoff = throttled() ? attempt.options.throttled : attempt.options.ambiguous;
  return back_off(attempt, backoff, ambiguous_, pushback);
}

/// Retries once with the other name of the consistency level. Refusals are counted per node, or two nodes that both
/// refuse the first name would end the operation before the second name was tried.
Decision RetryPolicy::after_unknown_level(const FailedAttempt& attempt) {
  every_dialect_refused_ = std::ranges::contains(level_refusals_, attempt.node);
  if (attempt.request.consistency_text || every_dialect_refused_) return give_up;
  level_refusals_.push_back(attempt.node);
  return {Decision::Kind::repeat};
}

/// A search continues after an error that concerns only the node, as long as another node may become the leader.
Decision RetryPolicy::after_permanent(const FailedAttempt& attempt, Route& route) const {
  const ErrorCode code = attempt.verdict.code;
  const bool of_node = code == ErrorCode::not_supported || code == ErrorCode::protocol ||
                       code == ErrorCode::permission_denied || code == ErrorCode::unauthenticated;
  if (!route.searching() || !of_node) return give_up;
  route.on_refusal(attempt.node);
  if (has_nodes_left(attempt, route)) return reroute;
  return not_leader_ > 0 ? back_off(attempt, attempt.options.not_leader, not_leader_) : give_up;
}

Duration RetryPolicy::round_pause(const Backoff& backoff, double fraction) const {
  return backoff_delay(backoff, std::max(not_leader_, 1U) - 1, fraction);
}

}  // namespace norikv::core
