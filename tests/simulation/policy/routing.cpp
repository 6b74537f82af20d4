#include <algorithm>
#include <span>
#include <utility>

#include "core/operations/consistency.hpp"
#include "simulation/policy/policy.hpp"

// Checks on the node that a request goes to.
namespace norikv::simulation {
namespace {

using Class = Meaning::Class;

bool is_down(const ClusterView& view, std::int32_t node) {
  const NodeView* const found = node < 0 ? nullptr : find_node(view, static_cast<std::size_t>(node));
  return found != nullptr && found->health == NodeHealth::down;
}

}  // namespace

Policy::Belief Policy::belief_of(const ClusterView& before, const ClusterView& after, std::uint32_t shard) {
  const std::int32_t leader_before = believed_leader(before, shard);
  const std::int32_t leader_after = believed_leader(after, shard);
  return {leader_before, leader_after, after.shards[shard].source, is_down(before, leader_before),
          is_down(after, leader_after)};
}

bool Policy::needs_leader(const OperationRecord& operation) const {
  return operation.is_write() || core::needs_leader(operation.consistency);
}

bool Policy::may_return_after(Class failure) {
  return failure == Class::ambiguous || failure == Class::throttled || failure == Class::unknown_level;
}

// Whether a retry may return to this node regardless of the leader: after an unknown outcome, because only this node
// may know the idempotency key, or to try the other name of a consistency level.
bool Policy::repeats_where_it_was(const OperationRecord& operation, std::size_t node) const {
  const auto last =
      std::find_if(operation.attempts.rbegin(), operation.attempts.rend(), [&](const AttemptRecord& attempt) {
        // A rejected token does not show whether the node knows the idempotency key.
        const bool told = !attempt.is_write() || attempt.meaning.code != ErrorCode::unauthenticated;
        return attempt.node == node && told;
      });
  if (last == operation.attempts.rend() || !last->ended) return false;
  return may_return_after(last->meaning.kind);
}

// Whether the operation's latest reply named this node as leader. It may have waited for a slot there since.
bool Policy::follows_hint(const OperationRecord& operation, std::size_t node) const {
  const auto last = std::max_element(operation.attempts.begin(), operation.attempts.end(),
                                     [](const auto& a, const auto& b) { return a.answered < b.answered; });
  return last != operation.attempts.end() &&
         (last->meaning.leader == address_of_node(node) || last->meaning.leader == testing::node_id(node));
}

// Servers do not share idempotency keys, so the first retry of a write goes to the node that may know its key, even if
// the leader has changed.
void Policy::check_known_key(const OperationRecord& operation, std::size_t node, const ClusterView& view) const {
  if (!operation.has_idempotency_key || operation.attempts.empty()) return;
  const auto unsure = [](const AttemptRecord& each) {
    return each.ended && (each.meaning.kind == Class::ambiguous || each.meaning.kind == Class::throttled);
  };
  const AttemptRecord& last = operation.attempts.back();
  // A node that did not answer in time is not waited for again if another one leads the shard.
  if (last.ended && last.meaning.code == ErrorCode::deadline_exceeded && believed_leader(view, operation.shard) >= 0)
    return;
  if (!last.is_write() || !unsure(last) || last.given_up || std::ranges::count_if(operation.attempts, unsure) > 1)
    return;
  const auto removed = removed_.find(address_of_node(last.node));
  if (removed != removed_.end() && removed->second >= last.started) return;
  const auto opens = [&](const auto& each) {
    return (each.second.cold || each.second.runs_on) && each.second.node == last.node &&
           each.second.shard == operation.shard;
  };
  if (std::ranges::any_of(on_wire_, opens)) return;  // it could open the shard a second time
  // It does not queue behind the trial requests of a node that is down.
  const auto there = std::ranges::count_if(on_wire_, [&](const auto& each) { return each.second.node == last.node; });
  const std::size_t most =
      std::min<std::size_t>(scenario_.options.retry.breaker.failures, scenario_.options.limits.in_flight_per_node);
  if (most > 0 && static_cast<std::size_t>(there) >= most) return;
  if (last.node != node && find_node(view, last.node) != nullptr)
    fail("known-key", operation, "it is not retried at " + address_of_node(last.node) + ", which may know its key");
}

// A hedged request goes to another node, and not before the configured delay.
void Policy::check_hedge(const OperationRecord& operation, std::size_t node) const {
  const RetryOptions& retry = scenario_.options.retry;
  const Duration least =
      retry.hedge_after > Duration{0} ? std::min(retry.hedge_after, retry.join_probe_after) : retry.join_probe_after;
  const auto on_wire = [](const AttemptRecord& attempt) { return !attempt.ended; };
  // Requests that remain from an earlier stage are ignored.
  const std::span step = std::span{operation.attempts}.subspan(operation.step);
  const auto first = std::ranges::find_if(step, on_wire);
  if (first == step.end()) return;
  if (std::ranges::count_if(step, on_wire) > 1)
    fail("beside", operation, "a third request starts while two are in flight");
  if (first->node == node) fail("beside", operation, "it asks " + address_of_node(node) + " twice at once");
  // Once two requests have overlapped, the successor of either may start immediately.
  for (std::size_t i = 1; i < step.size(); ++i) {
    const AttemptRecord& earlier = step[i - 1];
    if (!earlier.ended || *earlier.ended > step[i].started) return;
    // A blocked loop starts the second request and then gives up an opening one, at the same time.
    const bool was_due = *earlier.ended > earlier.started + std::max(least, retry.attempt_timeout);
    if (earlier.runs_on && was_due && *earlier.ended == step[i].started) return;
  }
  // The shard's leader has changed since the first request started.
  const bool moved = std::ranges::any_of(
      on_wire_, [&](const auto& each) { return each.second.operation == &operation && each.second.moved; });
  if (!moved && agenda_.now() < first->started + least) fail("beside", operation, "a second request starts too early");
}

void Policy::check_route(const OperationRecord& operation, std::size_t node, const Belief& belief) const {
  const auto index = static_cast<std::int32_t>(node);
  if (!needs_leader(operation) || !belief.known() || belief.before == index || belief.after == index) return;
  if (repeats_where_it_was(operation, node)) return;
  // A search is hedged after a delay, and the leader may have become known meanwhile.
  const bool beside = operation.attempts.size() > operation.step && !operation.attempts.back().ended;
  if (beside && agenda_.now() >= operation.attempts.back().started + scenario_.options.retry.join_probe_after) return;
  // The view changed during the input that started the request.
  if (belief.before != belief.after || belief.down_before != belief.down_after) return;
  fail("route", operation, "it goes to " + address_of_node(node) + ", but the leader is known");
}

// A chain of leader hints must not return to a node that has rejected the operation.
void Policy::check_hops(const OperationRecord& operation, wire::Method method, std::size_t node,
                        const Belief& belief) const {
  if (operation.is_snapshot()) return;  // a snapshot tries every node, including the hinted one
  bool is_write = writes(method);
  TimePoint start = agenda_.now();
  std::size_t next = node;
  bool unknown = !belief.known();
  std::size_t hops = 0;
  for (auto attempt = operation.attempts.rbegin(); attempt != operation.attempts.rend(); ++attempt) {
    if (!attempt->ended || *attempt->ended != start || attempt->meaning.kind != Class::not_leader) return;
    if (attempt->node == node && scenario_.cluster.nodes > 1 && belief.source == LeaderSource::hint)
      fail("hint-loop", operation, "a hint leads back to " + address_of_node(node) + ", which has just refused");
    const bool hop = attempt->meaning.leader == address_of_node(next) ||
                     attempt->meaning.leader == testing::node_id(static_cast<testing::NodeIndex>(next));
    // A search, or a leader that is known by now, may select the hinted node by coincidence.
    if (hop && unknown && is_write && ++hops > scenario_.options.retry.max_hint_hops)
      fail("hint-loop", operation, "it follows more than max_hint_hops hints without a pause");
    start = attempt->started;
    is_write = attempt->is_write();
    next = attempt->node;
    unknown = attempt->searches;
  }
}

void Policy::check_single_search(std::uint32_t shard) const {
  const auto searching = std::count_if(on_wire_.begin(), on_wire_.end(), [shard](const auto& entry) {
    return entry.second.searches && entry.second.shard == shard && !entry.second.given_up && !entry.second.runs_on;
  });
  if (searching > max_searches) {
    fail("single-search",
         std::to_string(searching) + " requests at once look for the leader of shard " + std::to_string(shard));
  }
}

/// Whether a request to the node failed recently, so that its circuit breaker may limit requests.
bool Policy::has_failed_lately(std::int32_t node) const {
  const TimePoint since = agenda_.now() - 2 * scenario_.options.retry.breaker.open.cap;
  return std::ranges::any_of(operations_, [&](const OperationRecord& operation) {
    return std::ranges::any_of(operation.attempts, [&](const AttemptRecord& each) {
      const Class kind = each.meaning.kind;
      return static_cast<std::int32_t>(each.node) == node && each.ended && *each.ended >= since &&
             (kind == Class::ambiguous || kind == Class::not_processed);
    });
  });
}

// A retryable request must not wait long for a former leader: a read is also sent to the new leader, and a write's
// request is abandoned.
void Policy::check_moved(const core::ClusterState& state) {
  // It may have to wait for a token, or for a slot at the new leader.
  if (scenario_.options.tokens.source || scenario_.options.limits.in_flight_per_node < 100) return;
  for (auto& [id, entry] : on_wire_) {
    const OperationRecord* const operation = entry.operation;
    // A new leader that may have restarted counts from its confirmation, and from the end of a request that may be
    // opening the shard there.
    const auto may_open = [&state, &entry = entry](const auto& other) {
      return static_cast<std::int32_t>(other.second.node) == entry.leader && other.second.shard == entry.shard &&
             !state.shard_knowledge().may_open(*state.known_leader(entry.shard), entry.shard, entry.key).empty();
    };
    // At its only node the client takes the lock, for which a request waits unless its shard is certainly open.
    const bool needs_lock =
        entry.moved && members_.size() == 1 && scenario_.options.connection.watch_topology &&
        !state.shard_knowledge().finds_open(*state.known_leader(entry.shard), entry.shard, entry.key);
    // A write is not cancelled until a view has shown that its shard exists.
    const bool doubted = (writes(entry.method) && entry.shard >= state.shard_knowledge().possible().least) ||
                         !state.leader_is_confirmed(entry.shard) || needs_lock ||
                         (entry.moved && std::ranges::any_of(on_wire_, may_open));
    const bool was_doubted = std::exchange(entry.leader_doubted, doubted);
    if (entry.moved && (was_doubted || entry.leader_doubted)) entry.moved = agenda_.now();
    if (!entry.moved || entry.given_up || operation == nullptr || !operation->pending()) continue;
    if (operation->attempts[entry.attempt].given_up) continue;
    const auto waits = [](const AttemptRecord& attempt) { return !attempt.ended; };
    const bool repeatable = !writes(entry.method) || operation->may_repeat();
    if (!repeatable || !needs_leader(*operation) || std::ranges::count_if(operation->attempts, waits) > 1) continue;
    // The new leader may be skipped if it has rejected or failed the operation, or sent a pushback time.
    const auto is_leader = [&entry = entry](const AttemptRecord& each) {
      return static_cast<std::int32_t>(each.node) == entry.leader;
    };
    if (std::ranges::any_of(operation->attempts, is_leader) || has_failed_lately(entry.leader)) continue;
    if (*entry.moved + scenario_.options.retry.moved_patience < last_turn_)
      fail("moved", *operation, "it still waits for " + address_of_node(entry.node) + ", which has lost its shard");
  }
}

}  // namespace norikv::simulation
