#include "core/routing/router.hpp"

#include <algorithm>
#include <chrono>

#include "util/earlier.hpp"

namespace norikv::core {
namespace {

// Lower bound for `moved_patience`: a timer that is rescheduled with no delay would fire in an endless loop.
constexpr Duration min_moved_patience = std::chrono::milliseconds{1};

}  // namespace

Router::Target Router::next_target(Operation& op, TimePoint now, std::optional<std::size_t> admitted_at) {
  const std::uint32_t shard = op.shard();
  const Route& route = op.route;
  const std::optional<std::size_t> leader = cluster_.likely_leader(shard);
  // A read that any replica may answer avoids an unusable leader.
  if (leader && !route.wants_leader() && !op.route.tries_each_node() && !rounds_.is_usable(*leader, now)) {
    const std::optional<std::size_t> other = rounds_.other_replica(shard, *leader, now);
    if (other && can_send_to(op, *other, now)) return {other};
  }
  std::optional<std::size_t> preferred = route.preferred();
  if (preferred && (!cluster_.present(*preferred) || must_wait(op, *preferred, now))) preferred.reset();
  const bool breaker_closed = preferred && calls_.breaker_closed(*preferred);
  // A retried write goes to the node that may know its idempotency key, even if there is a new leader. It queues for a
  // slot there only if the node is healthy.
  if (preferred && op.stage_effect() == Effect::write && (breaker_closed || calls_.has_slot(*preferred, now)))
    return {preferred};
  if (leader && cluster_.leader_is_confirmed(shard)) return {leader};
  // A leader that is unconfirmed or down is tried only by the operation that got the hint, the searcher, and operations
  // that need no leader; and not by one that it has just refused.
  if (route.hinted() && cluster_.present(*route.hinted())) return {route.hinted()};
  const bool may_try = route.searching() || !route.wants_leader();
  if (leader && may_try && !op.route.refused_by(*leader) && can_send_to(op, *leader, now)) return {leader};
  if (breaker_closed) return {preferred};  // a read also tries its node once more before it needs a search
  if (!may_try) return {};                 // it waits for the search
  // Use the slot that the operation has waited for, because the next node may be full too.
  if (admitted_at && !op.route.refused_by(*admitted_at) && can_send_to(op, *admitted_at, now)) return {admitted_at};
  const std::size_t next = next_in_round(op, now);
  // Back off if the round has wrapped around only because all other nodes are unusable.
  if (!can_send_to(op, next, now) || op.route.refused_by(next)) {
    if (const std::optional<TimePoint> again = next_round(op, now)) return {std::nullopt, again};
  }
  return {next};
}

bool Router::can_send_to(const Operation& op, std::size_t node, TimePoint now) const {
  return !has_request_at(op, node) && !must_wait(op, node, now) && calls_.has_slot(node, now) &&
         op.route.not_before(node) <= now;
}

std::size_t Router::next_in_round(Operation& op, TimePoint now) const {
  const std::uint32_t shard = op.shard();
  Rotation& rotation = op.route.rotation();
  std::size_t next = rounds_.next(shard, rotation, now);
  while (!can_send_to(op, next, now) && !rounds_.round_over(rotation, now)) next = rounds_.next(shard, rotation, now);
  return next;
}

/// When the next round begins for an operation with no node left in this one: after a backoff, or when a node's
/// pushback time ends. None if every node is full, is opening the shard or already has its request; the operation then
/// waits for one of them.
std::optional<TimePoint> Router::next_round(const Operation& op, TimePoint now) {
  std::optional<TimePoint> earliest;
  const auto is_in_round = rounds_.eligible(now);
  for (std::size_t node = 0; node < cluster_.index_count(); ++node) {
    if (!is_in_round(node) || has_request_at(op, node) || must_wait(op, node, now) || !calls_.has_slot(node, now))
      continue;
    const TimePoint wanted = op.route.not_before(node);
    const TimePoint at =
        wanted > now ? wanted : now + op.retries.round_pause(env_.options.retry.not_leader, env_.random.unit());
    earliest = util::earlier(earliest, at);
  }
  return earliest;
}

bool Router::has_request_at(const Operation& op, std::size_t node) const {
  const auto at = [&](CallId call) { return call != CallId{} && calls_.at(call).node == node; };
  return at(op.in_flight.first()) || at(op.in_flight.second());
}

void Router::count_in_round(Operation& op, std::size_t node, TimePoint now) const {
  // Following a hint after the last node of a round does not begin a new round.
  Rotation& rotation = op.route.rotation();
  const auto in_round = [&] { return rotation.asked.empty() || !rounds_.round_over(rotation, now); };
  if (op.route.tries_each_node() || (op.route.searching() && in_round())) rounds_.mark_asked(node, rotation, now);
}

std::optional<std::size_t> Router::usable_hint(const Operation& op, const CallRecord& call,
                                               const Verdict& verdict) const {
  if (verdict.failure != Failure::not_leader || op.route.hint_hops() >= env_.options.retry.max_hint_hops)
    return std::nullopt;
  const std::int32_t hinted = cluster_.find(verdict.leader);
  if (hinted < 0) return std::nullopt;
  const auto node = static_cast<std::size_t>(hinted);
  if (node == call.node || op.route.refused_by(node) || has_request_at(op, node)) return std::nullopt;
  return node;
}

bool Router::hint_leads_nowhere(const Verdict& verdict, std::optional<std::size_t> hint, TimePoint now) const {
  if (verdict.failure != Failure::not_leader || verdict.leader.empty()) return false;
  return !hint || !rounds_.is_usable(*hint, now);
}

// --- second requests, for a first one that is slow ---

bool Router::has_moved(std::uint32_t shard, std::size_t node) const {
  return cluster_.leader_is_confirmed(shard) && cluster_.known_leader(shard) != node;
}

bool Router::hangs_at_old_leader(const Operation& op) const {
  return op.in_flight.any() && op.route.wants_leader() && !op.route.searching() &&
         has_moved(op.shard(), calls_.at(op.in_flight.first()).node);
}

bool Router::is_likelier_to_answer(const CallRecord& one, const CallRecord& other) const {
  if (one.node == other.node) return false;
  return cluster_.known_leader(one.shard) == one.node || cluster_.health(other.node) == NodeHealth::down;
}

std::optional<Duration> Router::second_request_after(const Operation& op) const {
  if (!op.may_be_resent() || op.in_flight.second() != CallId{}) return std::nullopt;
  const RetryOptions& retry = env_.options.retry;
  if (hangs_at_old_leader(op)) return std::max(retry.moved_patience, min_moved_patience);
  if (op.stage_effect() == Effect::write || (op.route.wants_leader() && !op.route.searching())) return std::nullopt;
  const Duration after = op.route.searching() ? retry.join_probe_after : retry.hedge_after;
  if (after <= Duration{0}) return std::nullopt;
  return after;
}

}  // namespace norikv::core
