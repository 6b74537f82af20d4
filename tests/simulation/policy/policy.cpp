#include <norikv/routing.hpp>

#include <algorithm>
#include <span>
#include <utility>

#include "core/operations/consistency.hpp"
#include "simulation/policy/policy.hpp"
#include "util/text.hpp"
#include "wire/vectors.hpp"

// Checks on each request that the client sends.
namespace norikv::simulation {
namespace {

using Class = Meaning::Class;

bool is_down(const ClusterView& view, std::int32_t node) {
  const NodeView* const found = node < 0 ? nullptr : find_node(view, static_cast<std::size_t>(node));
  return found != nullptr && found->health == NodeHealth::down;
}

// A node that returns one of these codes cannot serve any request, so a search continues with the next node.
bool node_is_unfit(ErrorCode code) {
  return code == ErrorCode::not_supported || code == ErrorCode::protocol || code == ErrorCode::permission_denied ||
         code == ErrorCode::unauthenticated;
}

// Whether the reply came from the node. The transport also generates these statuses when a connection breaks.
bool is_answer(const core::Reply& reply, const Meaning& meaning) {
  if (reply.http_status != 0) return meaning.code != ErrorCode::unavailable;
  constexpr int cancelled = 1, deadline_exceeded = 4, unavailable = 14;
  return meaning.kind == Class::not_leader ||
         (reply.status != cancelled && reply.status != deadline_exceeded && reply.status != unavailable);
}

bool any_replica_answers(std::string_view level) {
  return level == "eventual" || level == "bounded_staleness" || level == "stale_ok";
}

// Stores the content of a successful reply in the attempt.
void keep_result(AttemptRecord& attempt, const core::Reply& reply) {
  switch (attempt.method) {
    case wire::Method::put:
      attempt.version = wire::decode_put(*reply.body).value();
      return;
    case wire::Method::remove:
      attempt.version = wire::decode_remove(*reply.body).value();
      return;
    case wire::Method::vector_insert: {
      const VectorInserted inserted = wire::decode_inserted(*reply.body).value();
      attempt.version = inserted.version;
      attempt.flag = inserted.inserted;
      return;
    }
    case wire::Method::vector_remove:
      attempt.flag = wire::decode_vector_removed(*reply.body).value().removed;
      return;
    case wire::Method::snapshot_shard: {
      const ShardInfo shard = wire::decode_shard(*reply.body).value();
      attempt.value = shard.id;
      attempt.flag = !shard.replicas.empty();
      return;
    }
    case wire::Method::vector_get:
      if (reply.status == 0) attempt.value = value_of(wire::decode_vector(*reply.body).value());
      return;
    default:
      break;
  }
  if (reply.status != 0) return;  // NOT_FOUND
  const std::optional<Entry> entry = wire::decode_get(*reply.body).value();
  attempt.value = value_of(entry);
  if (entry) attempt.version = entry->version;
}

}  // namespace

OperationRecord* Judge::started(const core::Call& call, std::size_t node, const ClusterView& before,
                                const ClusterView& after, const core::ClusterState& state) {
  const auto [place, fresh] = on_wire_.try_emplace(call.id);
  if (!fresh) fail("call-number", "a call's number is used twice");
  OnWire& entry = place->second;
  entry.method = call.method;
  entry.node = node;
  entry.token = check_token(call.metadata);
  entry.started = agenda_.now();
  if (find_node(after, node) == nullptr)
    fail("absent-node", "a request goes to " + address_of_node(node) + ", which was removed");
  if (call.deadline <= agenda_.now()) fail("budget", "a request starts after its deadline");
  // Abandoned requests count until they complete.
  const auto to_node =
      std::count_if(on_wire_.begin(), on_wire_.end(), [node](const auto& each) { return each.second.node == node; });
  if (static_cast<std::size_t>(to_node) > scenario_.options.limits.in_flight_per_node)
    fail("node-limit", std::to_string(to_node) + " requests are in flight to " + address_of_node(node));

  const auto request = decode_request(call.method, *call.payload + call.suffix);
  if (!request) fail("foreign-request", "a request that does not parse");
  OperationRecord* const owner = owner_of(call, *request);
  entry.shard = owner != nullptr ? owner->shard : shard_of(request->write.key, scenario_.options.total_shards);
  note_leaders(before, after);
  check_opening(entry, call);
  check_trials(entry, !writes(call.method) || !request->write.idempotency_key.empty() ||
                          (owner != nullptr && owner->repeatable));
  Belief belief = belief_of(before, after, entry.shard);
  belief.doubted = belief_of(after, after, entry.shard).known() && !state.leader_is_confirmed(entry.shard);
  if (owner == nullptr) {
    if (call.method != wire::Method::get) fail("foreign-request", "a request that no user asked for");
    entry.searches = !belief.known();
    if (entry.searches) check_single_search(entry.shard);
    return nullptr;
  }
  OperationRecord& operation = *owner;
  const bool is_write = writes(call.method);
  entry.operation = &operation;
  entry.attempt = operation.attempts.size();
  const Stage stage = stage_of(operation, call.method);
  if (!operation.attempts.empty() && (operation.attempts.back().stage != stage || reads_anew(operation)))
    operation.step = operation.attempts.size();
  check_budget(operation, call, entry);
  check_renewed(operation, entry.token);
  check_repeat(operation, node);
  if (is_write) {
    check_settled(operation);
    check_known_key(operation, node, after);
  }
  check_hedge(operation, node);
  check_route(operation, node, belief);
  if (!is_write && needs_leader(operation) && any_replica_answers(request->consistency))
    fail("route", operation, "it needs the leader but permits a stale read");
  check_hops(operation, call.method, node, belief);
  if (operation.is_write()) {
    if (is_write)
      check_sent(operation, *request);
    else
      check_read(operation, stage);
    if (is_write && operation.looks != Looks::never) check_write(operation, *request);
    check_order(operation);
    check_lane(operation);
  }
  if (is_write) check_spacing(operation);
  // An operation with a leader hint follows it immediately; others wait for the search. Snapshots are exempt, because a
  // probe reads a key and would create the shard. A read-back may go to the node that acknowledged the write.
  const bool goes_back = stage == Stage::confirm && node == operation.written()->node;
  entry.searches = needs_leader(operation) && !operation.is_snapshot() && !belief.known() && !goes_back &&
                   !repeats_where_it_was(operation, node) && !follows_hint(operation, node);
  if (entry.searches) check_single_search(operation.shard);

  AttemptRecord attempt;
  attempt.call = call.id;
  attempt.method = call.method;
  attempt.stage = stage;
  attempt.node = node;
  attempt.token = entry.token;
  attempt.started = agenda_.now();
  attempt.sent = agenda_.stamp();
  attempt.searches = needs_leader(operation) && !belief.known();
  attempt.at_leader = belief.known() && belief.after == static_cast<std::int32_t>(node);
  attempt.node_has_led =
      belief.after == static_cast<std::int32_t>(node) &&
      (belief.source == LeaderSource::view || state.has_led(*state.known_leader(entry.shard), entry.shard));
  attempt.runs_on = entry.runs_on;
  attempt.server = std::make_shared<ServerRecord>();
  if (is_write) {
    if (!request->write.value.empty()) attempt.value = value_of(request->write.value);
    attempt.idempotency_key = request->write.idempotency_key;
    attempt.server->clock = [this] { return agenda_.stamp(); };
    Lane& lane = lanes_[operation.lane()];
    lane.writes.push_back({operation.number, operation.attempts.size()});
    lane.last_sent = agenda_.now();
  }
  operation.attempts.push_back(std::move(attempt));
  return &operation;
}

// All requests of an operation carry the trace context of its user.
OperationRecord* Judge::owner_of(const core::Call& call, const ServerRequest& request) {
  const std::optional<std::uint64_t> number = traced_in(call.metadata);
  if (!number) return nullptr;
  if (*number >= operations_.size()) fail("foreign-request", "a request of an operation that nobody submitted");
  OperationRecord& operation = operations_[*number];
  const bool fits = call.method == operation.method || (operation.is_write() && call.method == wire::Method::get);
  const bool names_it = operation.is_snapshot() ? request.shard == operation.shard : request.write.key == operation.key;
  if (!fits || !names_it) fail("foreign-request", operation, "a request that its user did not ask for");
  return &operation;
}

Judge::Belief Judge::belief_of(const ClusterView& before, const ClusterView& after, std::uint32_t shard) {
  const std::int32_t leader_before = believed_leader(before, shard);
  const std::int32_t leader_after = believed_leader(after, shard);
  return {leader_before, leader_after, after.shards[shard].source, is_down(before, leader_before),
          is_down(after, leader_after)};
}

void Judge::given_up(core::CallId call) {
  const auto found = on_wire_.find(call);
  if (found == on_wire_.end()) fail("call-number", "a call that is not on the wire is abandoned");
  if (found->second.given_up) fail("call-number", "a call is abandoned twice");
  check_cancel(found->second);
  found->second.given_up = true;
  if (found->second.operation != nullptr) found->second.operation->attempts[found->second.attempt].given_up = true;
}

void Judge::believes(const ClusterView& before, const ClusterView& view) {
  for (std::uint32_t shard = 0; before.generation == view.generation && shard < view.shards.size(); ++shard) {
    if (before.shards[shard].leader != view.shards[shard].leader)
      fail("topology-chain", "the leader of shard " + std::to_string(shard) + " changed without a new generation");
  }
  std::erase_if(last_views_, [&](const auto& told) { return find_node(view, told.first) == nullptr; });
  std::erase_if(silent_, [&](const auto& node) { return find_node(view, node.first) == nullptr; });
  if (!closes_at_) check_members(view);
  note_leaders(before, view);
  members_.clear();
  reachable_.clear();
  for (const NodeView& node : view.nodes) {
    members_.insert(node_of_address(node.address).value());
    if (node.health != NodeHealth::down) reachable_.insert(node_of_address(node.address).value());
  }
  for (auto& [id, entry] : on_wire_) {
    if (belief_of(view, view, entry.shard).known()) entry.searches = false;
    const std::int32_t leader = believed_leader(view, entry.shard);
    const bool elsewhere =
        leader != static_cast<std::int32_t>(entry.node) && belief_of(view, view, entry.shard).known();
    if (!elsewhere) entry.moved.reset();
    // (A write may go there on purpose, if the node may know its idempotency key.)
    else if (!entry.moved && (!writes(entry.method) || !belief_of(before, before, entry.shard).known()))
      entry.moved = agenda_.now();
    entry.leader = leader;
  }
}

/// Whether a request to the node failed recently, so that its circuit breaker may limit requests.
bool Judge::has_failed_lately(std::int32_t node) const {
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
void Judge::check_moved(const core::ClusterState& state) {
  // It may have to wait for a token, or for a slot at the new leader.
  if (scenario_.options.tokens.source || scenario_.options.limits.in_flight_per_node < 100) return;
  for (auto& [id, entry] : on_wire_) {
    const OperationRecord* const operation = entry.operation;
    // A new leader that may have restarted counts from its confirmation, and from the end of a request that may be
    // opening the shard there.
    const auto may_open = [&state, &entry = entry](const auto& other) {
      return static_cast<std::int32_t>(other.second.node) == entry.leader && other.second.shard == entry.shard &&
             !state.has_opened(*state.known_leader(entry.shard), entry.shard);
    };
    const bool doubted =
        !state.leader_is_confirmed(entry.shard) || (entry.moved && std::ranges::any_of(on_wire_, may_open));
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

std::shared_ptr<ServerRecord> Judge::server_record_of(core::CallId call) const {
  const auto found = on_wire_.find(call);
  if (found == on_wire_.end() || found->second.operation == nullptr) return nullptr;
  return found->second.operation->attempts[found->second.attempt].server;
}

const OperationRecord* Judge::replied(const core::Reply& reply, std::optional<TimePoint> due) {
  const auto found = on_wire_.find(reply.id);
  const OnWire entry = found->second;
  on_wire_.erase(found);
  const Meaning meaning = meaning_of(reply, entry.method);
  const bool answered = is_answer(reply, meaning);
  token_answered(entry.token, reply, answered);
  if (reply.sent != core::Sent::refused_unprocessed) count_silence(entry, answered);
  learn_open_shards(entry, reply, meaning);
  if (meaning.success()) budget_steps_.push_back({agenda_.now(), nullptr, 0});
  if (entry.operation != nullptr) end_attempt(entry, reply, due);
  return entry.operation;
}

void Judge::end_attempt(const OnWire& entry, const core::Reply& reply, std::optional<TimePoint> due) {
  AttemptRecord& attempt = entry.operation->attempts[entry.attempt];
  attempt.ended = agenda_.now();
  attempt.answered = agenda_.stamp();
  attempt.arrived = std::max(attempt.started, std::min(agenda_.now(), due.value_or(agenda_.now())));
  attempt.meaning = meaning_of(reply, entry.method);
  // A node can have led without the client's knowledge. It has then waited for the commit before it refused.
  const bool waited = members_.size() > 1 && agenda_.now() - attempt.started >= std::chrono::milliseconds{40};
  if (attempt.meaning.may_follow_append && (attempt.node_has_led || waited)) attempt.meaning.definite = false;
  if (attempt.runs_on && (!entry.operation->pending() || entry.operation->cancelled)) attempt.given_up = true;
  if (attempt.outcome_unknown()) attempt.confirmation = doubt(*entry.operation);
  if (attempt.meaning.success()) {
    keep_result(attempt, reply);
    for (AttemptRecord& other : entry.operation->attempts) {
      if (other.runs_on && !other.ended && !attempt.given_up) other.given_up = true;
    }
    if (entry.operation->is_write()) {
      if (!attempt.is_write() && !attempt.given_up) {
        const Duration took = agenda_.now() - attempt.started;
        Duration& quickest = round_trips_.try_emplace(attempt.node, took).first->second;
        quickest = std::min(quickest, took);
      }
      const auto quickest = round_trips_.find(attempt.node);
      if (quickest != round_trips_.end()) attempt.round_trip = quickest->second;
      const AttemptRecord* const written = entry.operation->written();
      const bool silent = attempt.stage == Stage::confirm && written->confirmation != Confirmation::awaited;
      if (silent && !attempt.given_up && takes_too_long(attempt)) quickest->second = *attempt.ended - attempt.started;
      confirm(*entry.operation, attempt);
    }
  }
  // Record failures that are certainly followed by back-off: the leader is known, and no other request is in flight. A
  // snapshot tries the next node instead.
  const Class kind = attempt.meaning.kind;
  const bool alone =
      std::ranges::all_of(entry.operation->attempts, [](const auto& each) { return each.ended.has_value(); });
  if (alone && attempt.at_leader && !attempt.given_up && !entry.operation->is_snapshot() &&
      (kind == Class::ambiguous || kind == Class::throttled || kind == Class::not_processed))
    budget_steps_.push_back({agenda_.now(), entry.operation, attempt.answered});
  // Restart the wait of the operation's remaining request, which may still be answered in time.
  for (auto& [id, beside] : on_wire_) {
    if (beside.operation == entry.operation && beside.moved) beside.moved = agenda_.now();
  }
}

bool Judge::needs_leader(const OperationRecord& operation) const {
  return operation.is_write() || core::needs_leader(operation.consistency);
}

// Whether a retry may return to this node regardless of the leader: after an unknown outcome, because only this node
// may know the idempotency key, or to try the other name of a consistency level.
bool Judge::repeats_where_it_was(const OperationRecord& operation, std::size_t node) const {
  const auto last =
      std::find_if(operation.attempts.rbegin(), operation.attempts.rend(), [&](const AttemptRecord& attempt) {
        // A rejected token does not show whether the node knows the idempotency key.
        const bool told = !attempt.is_write() || attempt.meaning.code != ErrorCode::unauthenticated;
        return attempt.node == node && told;
      });
  if (last == operation.attempts.rend() || !last->ended) return false;
  const Class kind = last->meaning.kind;
  return kind == Class::ambiguous || kind == Class::throttled || kind == Class::unknown_level;
}

// Whether the operation's latest reply named this node as leader. It may have waited for a slot there since.
bool Judge::follows_hint(const OperationRecord& operation, std::size_t node) const {
  const auto last = std::max_element(operation.attempts.begin(), operation.attempts.end(),
                                     [](const auto& a, const auto& b) { return a.answered < b.answered; });
  return last != operation.attempts.end() &&
         (last->meaning.leader == address_of_node(node) || last->meaning.leader == testing::node_id(node));
}

void Judge::check_budget(const OperationRecord& operation, const core::Call& call, const OnWire& entry) const {
  if (!operation.pending()) fail("attempt-after-end", operation, "a request starts after the callback came");
  if (operation.deadline <= agenda_.now()) fail("budget", operation, "a request starts after its deadline");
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

void Judge::check_repeat(const OperationRecord& operation, std::size_t node) const {
  if (operation.attempts.empty()) return;
  const TimePoint now = agenda_.now();
  const AttemptRecord& last = operation.attempts.back();
  if (!last.ended) return;
  if (last.node == node && now < *last.ended + last.meaning.pause)
    fail("pushback", operation, "it comes back to " + address_of_node(node) + ", which asked for a longer pause");
  if (operation.attempts.size() == operation.step) return;  // the next stage of a write, not a retry
  if (last.meaning.kind == Class::success) fail("attempt-after-end", operation, "it is repeated after a success");
  // A concurrent request may still be answered, or was answered just afterwards with a rejected token, which permits a
  // retry.
  const bool alone = std::none_of(
      operation.attempts.begin(), operation.attempts.end(),
      [&](const AttemptRecord& other) { return &other != &last && (!other.ended || other.answered > last.answered); });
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

// Servers do not share idempotency keys, so the first retry of a write goes to the node that may know its key, even if
// the leader has changed.
void Judge::check_known_key(const OperationRecord& operation, std::size_t node, const ClusterView& view) const {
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
void Judge::check_hedge(const OperationRecord& operation, std::size_t node) const {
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

// A write is not retried while an earlier attempt may still be applied.
void Judge::check_settled(const OperationRecord& operation) const {
  const WriteOptions& writes = scenario_.options.writes;
  const Duration settle = writes.in_flight_per_shard == 0 && !operation.repeatable ? Duration{0} : writes.lane_settle;
  for (const AttemptRecord& earlier : operation.attempts) {
    if (!earlier.is_write()) continue;
    if (!earlier.ended) fail("repeated-too-early", operation, "it is repeated while it is on the wire");
    if (earlier.meaning.success() && !operation.starts_over(earlier))
      fail("repeated-after-success", operation, "it is sent again, and nothing says that it was lost");
    if (earlier.meaning.definite) continue;
    if (!operation.may_repeat())
      fail("repeated-after-unknown", operation, "a write without idempotency key is repeated after an unknown outcome");
    if (agenda_.now() < *earlier.ended + settle)
      fail("repeated-too-early", operation, "it is repeated before its lane has settled");
  }
}

// A write that had to wait and read its key again is exempt: spacing applied before that read, and the read-back
// detects a loss.
void Judge::check_spacing(const OperationRecord& operation) const {
  if (scenario_.options.writes.confirm != Confirm::never && operation.looked_again()) return;
  const auto lane = lanes_.find(operation.lane());
  if (lane == lanes_.end() || lane->second.last_sent == TimePoint{}) return;
  if (lane->second.last_sent + scenario_.options.writes.spacing > agenda_.now())
    fail("spacing", operation, "it follows another write of its shard too closely");
}

// With one write in flight per lane, no writes of a lane overlap. Otherwise no writes of a key do.
void Judge::check_lane(const OperationRecord& operation) {
  const WriteOptions& options = scenario_.options.writes;
  std::vector<WriteOnServer>& writes = lanes_[operation.lane()].writes;
  std::erase_if(writes, [&](const WriteOnServer& write) {
    const AttemptRecord& attempt = operations_[write.operation].attempts[write.attempt];
    return attempt.ended && *attempt.ended + options.lane_settle <= agenda_.now();
  });
  const auto may_overlap = [&](const OperationRecord& other) {
    return (operation.by_key || other.by_key) && other.key != operation.key && !operation.is_snapshot() &&
           !other.is_snapshot();
  };
  std::set<std::uint64_t> others;
  bool alone = operation.is_snapshot() || options.in_flight_per_shard == 1;
  for (const WriteOnServer& write : writes) {
    const OperationRecord& other = operations_[write.operation];
    const AttemptRecord& attempt = other.attempts[write.attempt];
    // NoriKV 0.1.0 may lose a write that it acknowledged just before a snapshot. With unlimited writes in flight a
    // retry does not wait, and only the last request counts.
    const bool last = &attempt == other.last_write() || options.in_flight_per_shard > 0;
    const bool over = attempt.ended && (attempt.meaning.definite || !last) && !operation.is_snapshot();
    if (over || &other == &operation || may_overlap(other)) continue;
    alone = alone || other.is_snapshot();
    // A completed request that may still be applied blocks its key, and the whole lane if that is exclusive.
    if (!attempt.ended || alone || other.key == operation.key) others.insert(other.number);
  }
  for (const std::uint64_t number : pending_) {
    const OperationRecord& other = operations_[number];
    if (&other != &operation && other.lane() == operation.lane() && holds_place(other) && !may_overlap(other))
      others.insert(number);
  }
  const std::size_t limit = alone ? 1 : options.in_flight_per_shard == 0 ? SIZE_MAX : options.in_flight_per_shard;
  const auto beside = std::ranges::find_if(
      others, [&](std::uint64_t number) { return others.size() >= limit || operations_[number].key == operation.key; });
  if (beside == others.end()) return;
  fail("lane", operation,
       "it overlaps with operation " + std::to_string(*beside) + ", which may still be under way on the server");
}

/// Whether the operation certainly holds a slot in its lane, which it keeps from its first request until it ends.
bool Judge::holds_place(const OperationRecord& operation) const {
  if (!operation.is_write() || operation.is_snapshot() || operation.attempts.empty()) return false;
  if (operation.loser_deposed) return false;
  const bool reading = std::ranges::any_of(operation.attempts, [](const auto& each) {
    return !each.is_write() && !each.ended && !each.given_up && !each.runs_on;
  });
  if (reading) return true;
  // It may have ended, with its callback still queued.
  if (operation.cancelled || closes_at_ || operation.deadline <= agenda_.now() || source_failed(operation))
    return false;
  const AttemptRecord& last = operation.attempts.back();
  if (last.is_write()) return last.confirmation == Confirmation::awaited && !operation.unreadable();
  if (last.stage == Stage::look) return will_write(operation);
  // After many losses it ends if another try may not fit: a pause of up to 16 commits, a read and a write.
  if (operation.written()->confirmation != Confirmation::lost) return false;
  return operation.deadline - agenda_.now() > std::chrono::seconds{3} || unseen_writes(operation.shard) < many_losses;
}

void Judge::check_order(const OperationRecord& operation) const {
  if (!operation.attempts.empty()) return;
  const bool by_shard = scenario_.options.writes.in_flight_per_shard == 1;
  for (std::uint64_t number = operation.number + 1; number < operations_.size(); ++number) {
    const OperationRecord& later = operations_[number];
    const bool mixed = operation.by_key || later.by_key;
    const bool same_key = later.key == operation.key && !(mixed && (operation.is_snapshot() || later.is_snapshot()));
    const bool ordered = later.lane() == operation.lane() && ((by_shard && !mixed) || same_key);
    if (later.is_write() && ordered && !later.attempts.empty())
      fail("order", later, "it has overtaken operation " + std::to_string(operation.number));
  }
}

void Judge::check_route(const OperationRecord& operation, std::size_t node, const Belief& belief) const {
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
void Judge::check_hops(const OperationRecord& operation, wire::Method method, std::size_t node,
                       const Belief& belief) const {
  if (operation.is_snapshot()) return;  // a snapshot tries all nodes in turn, including the hinted one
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

void Judge::check_single_search(std::uint32_t shard) const {
  const auto searching = std::count_if(on_wire_.begin(), on_wire_.end(), [shard](const auto& entry) {
    return entry.second.searches && entry.second.shard == shard && !entry.second.given_up && !entry.second.runs_on;
  });
  if (searching > max_searches) {
    fail("single-search",
         std::to_string(searching) + " requests at once look for the leader of shard " + std::to_string(shard));
  }
}

}  // namespace norikv::simulation
