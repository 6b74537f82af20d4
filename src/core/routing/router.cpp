#include "core/routing/router.hpp"

#include <algorithm>
#include <chrono>
#include <string_view>

#include "util/earlier.hpp"

namespace norikv::core {
namespace {

// Before a new leader is tried again: a timer that is due at once would never let time go on.
constexpr Duration least_patience = std::chrono::milliseconds{1};

// A name of the leader in a reply's metadata; empty if there is none.
std::string_view leader_hint(const Metadata& metadata) {
  for (const auto& [key, value] : metadata) {
    if ((key == "leader-hint" || key == "x-norikv-leader") && !value.empty()) return value;
  }
  return {};
}

}  // namespace

Router::Target Router::next_target(Operation& op, TimePoint now, std::optional<std::size_t> admitted_at) {
  const std::uint32_t shard = op.shard();
  const Route& route = op.route;
  const std::optional<std::size_t> leader = cluster_.known_leader(shard);
  // Who is content with any replica passes by a leader that does not answer.
  if (leader && !route.wants_leader() && !op.route.tries_each_node() && !rounds_.fit(*leader, now)) {
    const std::optional<std::size_t> other = rounds_.other_replica(shard, *leader, now);
    if (other && takes(op, *other, now)) return {other};
  }
  std::optional<std::size_t> preferred = route.preferred();
  if (preferred && !cluster_.present(*preferred)) preferred.reset();
  const bool answers = preferred && calls_.answers(*preferred);
  // A repeated write goes where its idempotency key may be known, past a new leader even. It waits for a slot at a
  // node that is well, and not behind all those that try one that is down.
  if (preferred && op.effect() == Effect::write && (answers || calls_.has_slot(*preferred, now))) return {preferred};
  if (leader && cluster_.leader_is_confirmed(shard)) return {leader};
  // A leader that is only hinted at, or whose node is down, is tried by those who got the hint and by the search, not
  // by everybody; and not by those whom it has just refused.
  if (route.hinted() && cluster_.present(*route.hinted())) return {route.hinted()};
  const bool may_try = route.searching() || !route.wants_leader();
  if (leader && may_try && !op.route.refused_by(*leader) && takes(op, *leader, now)) return {leader};
  if (answers) return {preferred};
  if (!may_try) return {};  // it waits for the search
  // Who has waited for a slot takes it: the next node may be one to wait for, too.
  if (admitted_at && !op.route.refused_by(*admitted_at) && takes(op, *admitted_at, now)) return {admitted_at};
  const std::size_t next = next_in_round(op, now);
  // A new round waits for its pause if it began only because all others are unfit.
  if (!takes(op, next, now) || op.route.refused_by(next)) {
    if (const std::optional<TimePoint> again = next_round(op, now)) return {std::nullopt, again};
  }
  return {next};
}

bool Router::takes(const Operation& op, std::size_t node, TimePoint now) const {
  return !asks(op, node) && calls_.has_slot(node, now) && op.route.not_before(node) <= now;
}

std::size_t Router::next_in_round(Operation& op, TimePoint now) const {
  const std::uint32_t shard = op.shard();
  Rotation& rotation = op.route.rotation();
  std::size_t next = rounds_.next(shard, rotation, now);
  while (!takes(op, next, now) && !rounds_.round_over(rotation, now)) next = rounds_.next(shard, rotation, now);
  return next;
}

/// When an operation that found nobody more to ask in this round begins the next one: after a pause if a node takes it,
/// or once one does that has asked for time. None if all are full or asked already: it waits for one of them.
std::optional<TimePoint> Router::next_round(const Operation& op, TimePoint now) {
  std::optional<TimePoint> earliest;
  for (const std::size_t node : rounds_.candidates(now)) {
    if (asks(op, node) || !calls_.has_slot(node, now)) continue;
    const TimePoint wanted = op.route.not_before(node);
    const TimePoint at =
        wanted > now ? wanted : now + op.retries.round_pause(env_.options.retry.not_leader, env_.random.unit());
    earliest = util::earlier(earliest, at);
  }
  return earliest;
}

bool Router::asks(const Operation& op, std::size_t node) const {
  const auto at = [&](CallId call) { return call != CallId{} && calls_.at(call).node == node; };
  return at(op.in_flight.first()) || at(op.in_flight.second());
}

void Router::count_in_round(Operation& op, std::size_t node, TimePoint now) const {
  // A hint after the last node of a round begins no new one.
  Rotation& rotation = op.route.rotation();
  const auto in_round = [&] { return rotation.asked.empty() || !rounds_.round_over(rotation, now); };
  if (op.route.tries_each_node() || (op.route.searching() && in_round())) rounds_.count_in(node, rotation, now);
}

std::optional<std::size_t> Router::usable_hint(const Operation& op, const CallRecord& call, const Verdict& verdict,
                                               const Metadata& metadata) const {
  if (verdict.failure != Failure::not_leader || op.route.hint_hops() >= env_.options.retry.max_hint_hops)
    return std::nullopt;
  const std::int32_t hinted = cluster_.find(verdict.leader.empty() ? leader_hint(metadata) : verdict.leader);
  if (hinted < 0) return std::nullopt;
  const auto node = static_cast<std::size_t>(hinted);
  if (node == call.node || op.route.refused_by(node) || asks(op, node)) return std::nullopt;
  return node;
}

// --- a second request beside one that has had no answer for a while ---

bool Router::has_moved(std::uint32_t shard, std::size_t node) const {
  return cluster_.leader_is_confirmed(shard) && cluster_.known_leader(shard) != node;
}

bool Router::hangs_at_old_leader(const Operation& op) const {
  return op.in_flight.any() && op.route.wants_leader() && !op.route.searching() &&
         has_moved(op.shard(), calls_.at(op.in_flight.first()).node);
}

std::optional<Duration> Router::second_request_after(const Operation& op) const {
  if (!op.repeatable() || op.in_flight.two()) return std::nullopt;
  const RetryOptions& retry = env_.options.retry;
  if (hangs_at_old_leader(op)) return std::max(retry.moved_patience, least_patience);
  if (op.effect() == Effect::write || (op.route.wants_leader() && !op.route.searching())) return std::nullopt;
  const Duration after = op.route.searching() ? retry.join_probe_after : retry.hedge_after;
  if (after <= Duration{0}) return std::nullopt;
  return after;
}

}  // namespace norikv::core
