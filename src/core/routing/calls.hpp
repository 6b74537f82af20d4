#pragma once

#include <cstddef>
#include <cstdint>
#include <deque>
#include <memory>
#include <memory_resource>
#include <optional>
#include <unordered_map>
#include <unordered_set>
#include <vector>

#include "core/environment.hpp"
#include "core/ids.hpp"
#include "core/operations/consistency.hpp"
#include "core/operations/status_policy.hpp"
#include "core/routing/breaker.hpp"
#include "core/routing/node_counters.hpp"
#include "core/routing/second_attempts.hpp"
#include "core/routing/slot_queue.hpp"
#include "core/writes/place.hpp"

namespace norikv::core {

/// A request in flight.
struct CallRecord {
  std::optional<OpId> operation;  ///< None: it is abandoned, or is an `OwnRequest`.
  std::size_t node = 0;
  std::uint32_t shard = 0;
  wire::Method method{};
  Dialect dialect = Dialect::server;
  std::uint32_t number = 0;  ///< The attempt number within its operation, from 1; 0 = it never had one.
  TimePoint started{};
  TimePoint arrived = TimePoint::max();  ///< As in its `Reply`, once that has come.

  std::uint64_t token = 0;       ///< The generation of its token; 0 = none.
  bool trial = false;            ///< It tests a node whose circuit breaker is not closed.
  bool cancelled = false;        ///< `CancelCall` was emitted.
  std::optional<Place> place{};  ///< Held by an abandoned write until the request completes.
  Role role = Role::unknown;     ///< Of the node, when the request was sent.
  bool opens = false;            ///< It may be opening its shard: see `Openings`.
  bool lacks_lock = false;       ///< It does so although the client can't take the lock for that.
  bool is_overtaken = false;    ///< It has no answer although its shard has been open for a while, so it opens nothing.
  bool is_slow = false;         ///< It is a read that has passed `attempt_timeout`, and was left running.
  std::size_t bytes = 0;        ///< Of its payload.
  TimePoint deadline{};         ///< As in its `Call`, and postponed since.
  TimePoint latest{};           ///< As in its `Call`.
  Duration clock_stopped{};     ///< How long its link's `StallClock` had been stopped when `deadline` was computed.
  std::uint64_t key = 0;        ///< The hash of its key.
  bool had_peers = false;       ///< The client had several nodes when the request was sent.
  bool has_level_text = false;  ///< The user has given the name of its consistency level.
  TimerId cancel_timer{};       ///< See `Calls::abandon`.
  /// Which of the client's own keys it is for. A read of the lock can stand in for an operation's read.
  enum class Own : std::uint8_t { none, lock, opener, offset };
  Own own = Own::none;
  OpId corrected_by{};   ///< The operation that has gone on to correct this write, and still needs its answer.
  bool settles = false;  ///< Whatever its answer, another write of its operation may still be applied.

  /// Whether it is left running when it is abandoned. Never a write, which could then be applied much later.
  [[nodiscard]] bool runs_on() const { return opens && effect_of(method) == Effect::read; }
};

/// The requests in flight, and each node's circuit breaker and queue. A slot is the capacity for one request: a node
/// has `limits.in_flight_per_node` of them, and operations wait for one in its queue.
///
/// A request whose operation has ended is abandoned: it is cancelled, but keeps its slot until it completes. A write
/// with an unknown outcome keeps it longer (it "settles"), because the server may still be executing it.
class Calls {
 public:
  Calls(Environment& environment, std::size_t nodes);

  // Nodes.
  [[nodiscard]] std::size_t nodes() const { return nodes_.size(); }
  void add_nodes(std::size_t count);
  /// Resets the dialect, timeout count and circuit breaker of a node that was added or has returned.
  void reset_node(std::size_t index);
  [[nodiscard]] const std::shared_ptr<NodeCounters>& counters(std::size_t node) const { return nodes_[node].counters; }
  /// Which names of consistency levels the node is sent.
  [[nodiscard]] Dialect dialect(std::size_t node) const { return nodes_[node].dialect; }
  void on_dialect_refused(const CallRecord& call) { nodes_[call.node].dialect = other(call.dialect); }

  // Circuit breakers.
  [[nodiscard]] const std::vector<Breaker>& breakers() const { return breakers_; }
  [[nodiscard]] bool breaker_closed(std::size_t node) const {
    return breakers_[node].state() == Breaker::State::closed;
  }
  /// The node itself has answered, with any status.
  void on_answer(std::size_t node, TimePoint now);
  /// The node could not be reached, or did not answer.
  void on_no_answer(std::size_t node, TimePoint now);
  /// A request has ended without an answer, in a way that says nothing of its node.
  void on_dropped(const CallRecord& call);
  void allow_trial(std::size_t node, TimePoint now) { breakers_[node].allow_trial(now); }
  /// A request that may take long stops being a trial, so that others can test its node.
  void end_trial(CallId id);
  /// Counts a timeout. Returns true from the second in a row, because a single request may just be slow.
  [[nodiscard]] bool on_timeout(std::size_t node) { return ++nodes_[node].timeouts >= 2; }

  // Slow reads.
  void on_success(const CallRecord& call, TimePoint now);
  [[nodiscard]] TimePoint last_success(std::size_t node) const { return nodes_[node].last_success; }
  /// Whether the node has just served a read that had passed `attempt_timeout`. It is then busy, and not frozen.
  [[nodiscard]] bool serves_slowly(std::size_t node, TimePoint now) const { return now < nodes_[node].slow_until; }
  [[nodiscard]] SecondAttempts& second_attempts(std::size_t node) { return nodes_[node].second_attempts; }

  // Requests.
  /// Registers a request, which occupies a slot. `may_be_resent`: it may be retried if it gets no answer.
  CallId add(CallRecord call, bool may_be_resent);
  [[nodiscard]] const CallRecord& at(CallId id) const { return calls_.at(id); }
  [[nodiscard]] CallRecord& at(CallId id) { return calls_.at(id); }
  /// Null if the request has completed.
  [[nodiscard]] const CallRecord* find(CallId id) const {
    const auto found = calls_.find(id);
    return found == calls_.end() ? nullptr : &found->second;
  }
  [[nodiscard]] bool has_in_flight(std::size_t node) const { return nodes_[node].in_flight > 0; }
  template <class Visit>
  void for_each(Visit visit) {
    for (auto& [id, call] : calls_) visit(call);
  }
  /// Of all requests, in the order of their start.
  [[nodiscard]] std::vector<CallId> ids() const;
  /// Removes a completed request and frees its slot; none if the id is unknown.
  [[nodiscard]] std::optional<CallRecord> take(CallId id);
  /// Asks the transport to cancel the request. A reply still follows.
  void cancel(CallId id);
  /// Detaches the request from its operation and cancels it, unless it `runs_on`. A write request takes over the
  /// operation's `place`. With `cancel_at`, a request that has been sent may run until then.
  void abandon(CallId id, std::optional<Place> place, std::optional<TimePoint> cancel_at = {});
  /// Occupies a slot for as long as the server may still execute an abandoned write.
  void settle(std::size_t node, TimePoint until) { nodes_[node].settling.push_back(until); }

  // Slots.
  [[nodiscard]] bool has_slot(std::size_t node, TimePoint now) const;
  [[nodiscard]] bool has_queue(std::size_t node) const { return !nodes_[node].queue.empty(); }
  void enqueue(std::size_t node, OpId operation, std::uint32_t shard,
               SlotQueue::Group group = SlotQueue::Group::others);
  void leave_slot_queue(std::size_t node, OpId operation);
  /// Removes and returns the operations that are queued at one of these nodes, or for one of these shards.
  [[nodiscard]] std::vector<OpId> take_queued(const std::vector<std::size_t>& nodes,
                                              const std::unordered_set<std::uint32_t>& shards);
  /// A queued operation for which a slot has become free.
  struct Grant {
    OpId operation{};
    std::size_t node = 0;
  };
  [[nodiscard]] std::optional<Grant> next_grant(TimePoint now);
  /// For assertions: whether an operation is queued at a node that has a free slot, and no timer will grant it.
  [[nodiscard]] bool has_overlooked_waiter(TimePoint now) const;
  /// A slot may have become free.
  void mark_changed(std::size_t node) { changed_.push_back(node); }

  /// Resets and returns those of `nodes` that are idle. `referenced` marks the nodes that operations still refer to.
  [[nodiscard]] std::vector<std::size_t> forget(const std::vector<std::size_t>& nodes, std::vector<bool> referenced,
                                                TimePoint now);

  [[nodiscard]] std::size_t size() const { return calls_.size(); }
  [[nodiscard]] std::size_t queued() const;

 private:
  struct Node {
    Dialect dialect = Dialect::server;
    std::uint32_t timeouts = 0;        ///< Consecutive timeouts.
    std::size_t in_flight = 0;         ///< Requests in flight, including abandoned ones.
    std::size_t trials = 0;            ///< Trial requests in flight.
    std::deque<TimePoint> settling{};  ///< When the slots of writes whose outcome is unknown become free, in order.
    SlotQueue queue{};
    SecondAttempts second_attempts{};
    TimePoint last_success{};
    TimePoint slow_until{};  ///< See `serves_slowly`.
    TimerId timer{};         ///< For the next settling slot, while the queue is not empty.
    std::shared_ptr<NodeCounters> counters = std::make_shared<NodeCounters>();
  };

  void update_breaker_gauge(std::size_t node);
  void update_queue_gauge(std::size_t node) { nodes_[node].counters->queued.set(nodes_[node].queue.size()); }

  Environment& env_;
  std::pmr::unordered_map<CallId, CallRecord> calls_;
  std::vector<Node> nodes_;           // by index, including absent nodes
  std::vector<Breaker> breakers_;     // by index
  std::vector<std::size_t> changed_;  // nodes whose queue `next_grant` must check
  std::uint64_t next_call_ = 1;
};

}  // namespace norikv::core
