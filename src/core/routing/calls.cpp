#include "core/routing/calls.hpp"

#include <algorithm>
#include <utility>

#include "util/assert.hpp"
#include "util/sorted_keys.hpp"

namespace norikv::core {
namespace {

void drop_settled(std::deque<TimePoint>& settling, TimePoint now) {
  while (!settling.empty() && settling.front() <= now) settling.pop_front();
}

}  // namespace

Calls::Calls(Environment& environment, std::size_t nodes) : env_(environment), calls_(&environment.memory) {
  add_nodes(nodes);
}

void Calls::add_nodes(std::size_t count) {
  if (count <= nodes_.size()) return;
  nodes_.resize(count);
  breakers_.resize(count, Breaker{env_.options.retry.breaker});
}

void Calls::reset_node(std::size_t index) {
  nodes_[index].dialect = Dialect::server;
  nodes_[index].timeouts = 0;
  breakers_[index] = Breaker{env_.options.retry.breaker};
  update_breaker_gauge(index);
}

// --- circuit breakers ---

void Calls::on_answer(std::size_t node, TimePoint now) {
  nodes_[node].timeouts = 0;
  const bool was_closed = breaker_closed(node);
  breakers_[node].on_answer();
  if (was_closed) return;
  update_breaker_gauge(node);
  // The other nodes may have been unreachable for the same reason.
  for (Breaker& breaker : breakers_) breaker.allow_trial(now);
}

void Calls::on_no_answer(std::size_t node, TimePoint now) {
  if (breakers_[node].on_failure(now, env_.random.unit())) env_.counters.requests.breaker_opens.add();
  update_breaker_gauge(node);
}

void Calls::on_dropped(const CallRecord& call) {
  if (call.trial) breakers_[call.node].on_abandoned();
  update_breaker_gauge(call.node);
}

void Calls::end_trial(CallId id) {
  CallRecord& call = calls_.at(id);
  on_dropped(call);
  if (!std::exchange(call.trial, false)) return;
  --nodes_[call.node].trials;
  mark_changed(call.node);
}

// --- slow reads ---

void Calls::on_success(const CallRecord& call, TimePoint now) {
  Node& node = nodes_[call.node];
  const Duration attempt_timeout = env_.options.retry.attempt_timeout;
  node.last_success = now;
  if (call.is_slow) node.slow_until = now + attempt_timeout;
  if (now - call.started < attempt_timeout) node.second_attempts.on_prompt_answer();
}

// --- requests ---

CallId Calls::add(CallRecord call, bool may_be_resent) {
  Node& node = nodes_[call.node];
  ++node.in_flight;
  if (Breaker& breaker = breakers_[call.node]; breaker.state() != Breaker::State::closed) {
    // A request that can't be retried has no attempt timeout. As a trial it would block other trials for too long.
    call.trial = may_be_resent;
    if (may_be_resent) {
      ++node.trials;
      breaker.on_sent(call.started);
    }
    update_breaker_gauge(call.node);
  }
  if (call.own == CallRecord::Own::none) node.counters->attempts.add();
  node.counters->in_flight.set(node.in_flight);
  const CallId id{next_call_++};
  calls_.emplace(id, call);
  return id;
}

std::vector<CallId> Calls::ids() const { return util::sorted_keys(calls_); }

std::optional<CallRecord> Calls::take(CallId id) {
  const auto found = calls_.find(id);
  if (found == calls_.end()) return std::nullopt;
  std::optional<CallRecord> call = found->second;
  calls_.erase(found);
  env_.timers.cancel(call->cancel_timer);
  Node& node = nodes_[call->node];
  --node.in_flight;
  if (call->trial) --node.trials;
  node.second_attempts.remove_waiter(id);
  node.counters->in_flight.set(node.in_flight);
  if (!call->operation && call->number > 0) node.counters->abandoned.set(node.counters->abandoned.value() - 1);
  if (!node.queue.empty() || !node.settling.empty()) mark_changed(call->node);
  return call;
}

void Calls::abandon(CallId id, std::optional<Place> place, std::optional<TimePoint> cancel_at) {
  CallRecord& call = calls_.at(id);
  NORIKV_ASSERT(call.operation.has_value());
  call.operation.reset();
  call.place = place;
  nodes_[call.node].counters->abandoned.add();
  if (call.runs_on()) {
    end_trial(id);
  } else if (cancel_at) {
    env_.out.actions.emplace_back(CancelIfUnsent{id});
    call.cancel_timer = env_.timers.schedule(*cancel_at, {TimerKind::cancel_call, std::to_underlying(id)});
  } else {
    cancel(id);
  }
}

void Calls::cancel(CallId id) {
  if (!std::exchange(calls_.at(id).cancelled, true)) env_.out.actions.emplace_back(CancelCall{id});
}

// --- slots ---

bool Calls::has_slot(std::size_t index, TimePoint now) const {
  const Node& node = nodes_[index];
  // Skip expired entries, which are removed lazily.
  const auto settling = static_cast<std::size_t>(node.settling.end() - std::ranges::upper_bound(node.settling, now));
  if (node.in_flight + settling >= env_.options.limits.in_flight_per_node) return false;
  // Unless the breaker is closed, allow only as many trials as it takes failures to open it. The other operations wait
  // for one to be answered, instead of all timing out together repeatedly.
  return breaker_closed(index) || node.trials < env_.options.retry.breaker.failures;
}

void Calls::enqueue(std::size_t node, OpId operation, std::uint32_t shard, SlotQueue::Group group) {
  nodes_[node].queue.add(operation, shard, group);
  update_queue_gauge(node);
  mark_changed(node);
}

void Calls::leave_slot_queue(std::size_t node, OpId operation) {
  nodes_[node].queue.erase(operation);
  update_queue_gauge(node);
  mark_changed(node);  // its timer may no longer be needed
}

std::vector<OpId> Calls::take_queued(const std::vector<std::size_t>& nodes,
                                     const std::unordered_set<std::uint32_t>& shards) {
  std::vector<OpId> operations;
  for (std::size_t node = 0; node < nodes_.size(); ++node) {
    const bool takes_all = std::ranges::contains(nodes, node);
    if (!takes_all && shards.empty()) continue;
    nodes_[node].queue.take_if([&](std::uint32_t shard) { return takes_all || shards.contains(shard); }, operations);
    update_queue_gauge(node);
  }
  return operations;
}

std::optional<Calls::Grant> Calls::next_grant(TimePoint now) {
  while (!changed_.empty()) {
    const std::size_t index = changed_.back();
    Node& node = nodes_[index];
    drop_settled(node.settling, now);
    env_.timers.cancel(node.timer);
    if (!node.queue.empty() && has_slot(index, now)) {
      const OpId next = node.queue.take_next();
      update_queue_gauge(index);
      return Grant{next, index};
    }
    changed_.pop_back();
    if (!node.queue.empty() && !node.settling.empty())
      node.timer = env_.timers.schedule(node.settling.front(), {TimerKind::node_slot, index});
  }
  return std::nullopt;
}

bool Calls::has_overlooked_waiter(TimePoint now) const {
  for (std::size_t node = 0; node < nodes_.size(); ++node) {
    if (has_queue(node) && has_slot(node, now) && !env_.timers.pending(nodes_[node].timer)) return true;
  }
  return false;
}

// --- nodes ---

std::vector<std::size_t> Calls::forget(const std::vector<std::size_t>& nodes, std::vector<bool> referenced,
                                       TimePoint now) {
  referenced.resize(nodes_.size());
  for (const auto& [id, call] : calls_) referenced[call.node] = true;
  std::vector<std::size_t> forgotten;
  for (const std::size_t index : nodes) {
    Node& node = nodes_[index];
    drop_settled(node.settling, now);
    if (referenced[index] || !node.settling.empty() || !node.queue.empty()) continue;
    env_.timers.cancel(node.timer);
    node = Node{};
    forgotten.push_back(index);
  }
  return forgotten;
}

std::size_t Calls::queued() const {
  std::size_t queued = 0;
  for (const Node& node : nodes_) queued += node.queue.size();
  return queued;
}

void Calls::update_breaker_gauge(std::size_t node) {
  nodes_[node].counters->breaker.set(static_cast<std::uint64_t>(breakers_[node].state()));
}

}  // namespace norikv::core
