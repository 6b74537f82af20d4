#include <norikv/routing.hpp>

#include <algorithm>
#include <utility>

#include "simulation/policy/policy.hpp"
#include "util/own_keys.hpp"

// Follows each operation and request of the client, and runs the checks of policy on them.
namespace norikv::simulation {
namespace {

using Class = Meaning::Class;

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

}  // namespace

void Policy::fail(std::string check, const std::string& detail) const {
  throw Violation{Violation::Kind::policy, std::move(check), "client " + std::to_string(client_) + ": " + detail};
}

void Policy::fail(std::string check, const OperationRecord& operation, const std::string& detail) const {
  fail(std::move(check), "operation " + std::to_string(operation.number) + " (key " + operation.key + ", shard " +
                             std::to_string(operation.shard) + "): " + detail);
}

void Policy::submitted(const OperationRecord& operation) {
  pending_.push_back(operation.number);
  if (!operation.refused) check_room(operation);
}

void Policy::told(const OperationRecord& operation) {
  std::erase(pending_, operation.number);
  check_end(operation);
}

void Policy::asked(OperationRecord& operation, const std::optional<Entry>& found) const {
  if (!operation.pending()) fail("attempt-after-end", operation, "its function runs after its callback");
  if (operation.rounds.size() >= operation.max_rounds)
    fail("rounds", operation, "its function runs more often than max_rounds allows");
  operation.rounds.push_back({value_of(found), found ? std::optional(found->version) : std::nullopt, std::nullopt});
}

void Policy::decided(OperationRecord& operation, std::optional<Value> stored, std::optional<Duration> ttl) {
  operation.rounds.back().stored = stored;
  if (!stored) return;
  operation.value = *stored;
  operation.ttl = ttl ? std::optional(kept_for(*ttl)) : std::nullopt;
}

void Policy::topology(const TopologyEvent& event) {
  reported_ = event.after;
  for (const std::string& address : event.nodes_removed) removed_[address] = agenda_.now();
}

void Policy::warning(const WarningEvent& event) {
  if (event.kind == WarningKind::write_collision)
    collisions_.push_back(event);
  else if (event.kind == WarningKind::no_topology_stream)
    check_stream_warning(event);
  else if (event.kind != WarningKind::writes_dropped && event.kind != WarningKind::opening_without_lock)
    fail("unexpected-warning", event.message);
}

void Policy::loop_idle(const core::ClusterState& state) {
  check_moved(state);
  last_turn_ = agenda_.now();
}

void Policy::at_end() const {
  check_collisions();
  check_retry_budget();
  check_back_off();
}

void Policy::started(const core::Call& call, OperationRecord* owner, std::size_t node, const ClusterView& before,
                     const ClusterView& after, const core::ClusterState& state) {
  OnWire& entry = on_wire_[call.id];
  entry.method = call.method;
  entry.node = node;
  entry.token = check_token(call.metadata);
  entry.started = agenda_.now();
  if (find_node(after, node) == nullptr)
    fail("absent-node", "a request goes to " + address_of_node(node) + ", which was removed");
  if (call.deadline <= agenda_.now()) fail("budget", "a request starts after its deadline");

  const auto request = decode_request(call.method, *call.payload + call.suffix);
  entry.shard = owner != nullptr ? owner->shard : shard_of(request->write.key, scenario_.cluster.total_shards);
  entry.key = key_hash(request->write.key);
  check_opening(entry, call, state);
  entry.is_own = is_for_own_key(call);
  if (entry.is_own) {
    entry.is_of_lock = request->write.key == util::lock_key;
    if (const std::optional<std::uint64_t> number = traced_in(call.metadata)) {
      entry.stands_in_for = &operations_.at(*number);
      entry.stands_in_for->has_read_lock = true;
      ++entry.stands_in_for->unserved_lock_reads;
    }
    return;
  }
  check_trials(entry, !writes(call.method) || !request->write.idempotency_key.empty() ||
                          (owner != nullptr && owner->repeatable));
  Belief belief = belief_of(before, after, entry.shard);
  belief.doubted = belief_of(after, after, entry.shard).known() && !state.leader_is_confirmed(entry.shard);
  if (owner == nullptr) {
    // Like an operation's read, one of the client's own may return to its node without a search.
    const bool is_repetition = !returning_reads_.extract({node, entry.key}).empty();
    entry.searches = !belief.known() && !is_repetition;
    if (entry.searches) check_single_search(entry.shard);
    return;
  }
  OperationRecord& operation = *owner;
  const bool is_write = writes(call.method);
  entry.operation = &operation;
  entry.attempt = operation.attempts.size();
  const bool corrects = operation.requests.back().corrects;
  if (!operation.attempts.empty() &&
      (operation.attempts.back().is_write() != is_write || operation.has_just_read() || corrects))
    operation.step = operation.attempts.size();
  check_budget(operation, call, entry);
  check_renewed(operation, entry.token);
  if (is_write) {
    if (!corrects) check_settled(operation);
    check_not_denied(operation);
    check_known_key(operation, node, after);
  }
  if (!operation.had_late_reply) {
    check_repeat(operation, node);
    if (!operation.has_read_lock && !corrects) check_hedge(operation, node);
    check_route(operation, node, belief);
    check_hops(operation, call.method, node, belief);
  }
  if (!is_write && needs_leader(operation) && any_replica_answers(request->consistency))
    fail("route", operation, "it needs the leader but permits a stale read");
  if (operation.is_write()) {
    check_order(operation);
    check_lane(operation);
  }
  if (is_write && !corrects) check_spacing(operation);
  // An operation with a leader hint follows it immediately; others wait for the search. Snapshots are exempt, because a
  // probe reads a key and would create the shard. A read-back may go to the node that acknowledged the write.
  const bool goes_back = !is_write && std::ranges::any_of(operation.attempts, [node](const AttemptRecord& each) {
    return each.may_be_applied() && each.node == node;
  });
  entry.searches = needs_leader(operation) && !operation.is_snapshot() && !belief.known() && !goes_back &&
                   !repeats_where_it_was(operation, node) && !follows_hint(operation, node);
  if (entry.searches) check_single_search(operation.shard);

  AttemptRecord attempt;
  static_cast<ObservedRequest&>(attempt) = operation.requests.back();
  attempt.reads_back = !is_write && std::ranges::any_of(operation.attempts, &AttemptRecord::may_be_applied);
  attempt.token = entry.token;
  attempt.searches = needs_leader(operation) && !belief.known();
  attempt.at_leader = belief.known() && belief.after == static_cast<std::int32_t>(node);
  attempt.node_has_led =
      belief.after == static_cast<std::int32_t>(node) &&
      (belief.source == LeaderSource::view || state.has_led(*state.known_leader(entry.shard), entry.shard));
  attempt.runs_on = entry.runs_on;
  attempt.follows_late_reply = std::exchange(operation.had_late_reply, false);
  if (is_write) {
    Lane& lane = lanes_[operation.lane()];
    lane.writes.push_back({operation.number, operation.attempts.size()});
    lane.last_sent = agenda_.now();
  }
  operation.attempts.push_back(std::move(attempt));
}

void Policy::given_up(core::CallId call) {
  const auto found = on_wire_.find(call);
  if (found == on_wire_.end()) fail("call-number", "a call that is not on the wire is abandoned");
  if (found->second.given_up) fail("call-number", "a call is abandoned twice");
  check_cancel(found->second);
  found->second.given_up = true;
  if (found->second.operation != nullptr) found->second.operation->attempts[found->second.attempt].given_up = true;
}

void Policy::believes(const ClusterView& before, const ClusterView& view) {
  for (std::uint32_t shard = 0; before.generation == view.generation && shard < view.shards.size(); ++shard) {
    if (before.shards[shard].leader != view.shards[shard].leader)
      fail("generation", "the leader of shard " + std::to_string(shard) + " changed without a new generation");
  }
  std::erase_if(last_views_, [&](const auto& told) { return find_node(view, told.first) == nullptr; });
  std::erase_if(silent_, [&](const auto& node) { return find_node(view, node.first) == nullptr; });
  if (!closes_at_) check_members(view);
  members_.clear();
  for (const NodeView& node : view.nodes) members_.insert(node_of_address(node.address).value());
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

const OperationRecord* Policy::replied(const core::Reply& reply) {
  const auto found = on_wire_.find(reply.id);
  OnWire entry = found->second;
  on_wire_.erase(found);
  if (entry.late_of != nullptr && entry.late_of->pending()) {
    entry.operation = entry.late_of;
    entry.operation->had_late_reply = true;
  }
  // The request of a cancelled write is abandoned, but left running so that its answer frees the key.
  if (entry.operation != nullptr && entry.operation->cancelled && writes(entry.method))
    entry.given_up = entry.operation->attempts[entry.attempt].given_up = true;
  const Meaning meaning = meaning_of(reply, entry.method);
  const bool answered = is_answer(reply, meaning);
  const bool is_clients_read = entry.operation == nullptr && entry.late_of == nullptr && !entry.is_own;
  if (is_clients_read && !entry.searches && !entry.given_up && may_return_after(meaning.kind))
    returning_reads_.emplace(entry.node, entry.key);
  if (!entry.is_of_lock || reply.status != core::grpc_status::unauthenticated)
    token_answered(entry.token, reply, answered);
  if (reply.sent != core::Sent::refused_unprocessed) count_silence(entry, answered);
  learn_open_shards(entry, reply, meaning);
  if (entry.stands_in_for != nullptr && meaning.success()) --entry.stands_in_for->unserved_lock_reads;
  if (meaning.success() && !entry.is_own) budget_steps_.push_back({agenda_.now(), nullptr, 0});
  if (entry.operation != nullptr) end_attempt(entry, reply);
  return entry.operation;
}

void Policy::end_attempt(const OnWire& entry, const core::Reply& reply) {
  AttemptRecord& attempt = entry.operation->attempts[entry.attempt];
  attempt.ended = agenda_.now();
  attempt.answered = agenda_.stamp();
  attempt.meaning = meaning_of(reply, entry.method);
  // A node can have led without the client's knowledge. It has then waited for the commit before it refused.
  const bool waited = members_.size() > 1 && agenda_.now() - attempt.started >= std::chrono::milliseconds{40};
  if (attempt.meaning.may_follow_append && (attempt.node_has_led || waited)) attempt.meaning.definite = false;
  if (attempt.runs_on && (!entry.operation->pending() || entry.operation->cancelled)) attempt.given_up = true;
  if (attempt.meaning.success()) {
    const ObservedRequest& observed = entry.operation->requests[entry.attempt];
    attempt.value = observed.value;
    attempt.version = observed.version;
    for (AttemptRecord& other : entry.operation->attempts) {
      if (other.runs_on && !other.ended && !attempt.given_up) other.given_up = true;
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

}  // namespace norikv::simulation
