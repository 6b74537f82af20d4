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
#include "core/routing/breaker.hpp"
#include "core/routing/node_counters.hpp"
#include "core/writes/place.hpp"

namespace norikv::core {

/// A request on the wire.
struct CallRecord {
  std::optional<OpId> operation;  ///< None: it is abandoned.
  std::size_t node = 0;
  std::uint32_t shard = 0;
  wire::Method method{};
  Dialect dialect = Dialect::server;
  std::uint32_t number = 0;  ///< Among the attempts of its operation.
  TimePoint started{};
  std::uint64_t token = 0;       ///< Which token it carries; 0 = none.
  bool trial = false;            ///< One of the few that are sent to a node that does not answer.
  bool cancelled = false;        ///< The transport was told to end it.
  std::optional<Place> place{};  ///< That an abandoned write holds until it is answered.
};

/// The requests on the wire, and what is known of each node by them. A node has `limits.in_flight_per_node` slots for
/// requests; operations wait for one in its queue.
///
/// A request whose operation has ended is abandoned: the transport is told to end it, but it keeps its slot until its
/// answer comes, and a write of unknown outcome for some time longer, because the server may still be at it.
class Calls {
 public:
  Calls(Environment& environment, std::size_t nodes);

  // Nodes.
  [[nodiscard]] std::size_t nodes() const { return nodes_.size(); }
  void add_nodes(std::size_t count);
  /// The node is back, and nothing is known of it.
  void start_afresh(std::size_t index);
  [[nodiscard]] const std::shared_ptr<NodeCounters>& counters(std::size_t node) const { return nodes_[node].counters; }
  /// Which names of consistency levels the node is sent.
  [[nodiscard]] Dialect dialect(std::size_t node) const { return nodes_[node].dialect; }
  void on_dialect_refused(const CallRecord& call) { nodes_[call.node].dialect = other(call.dialect); }

  // Circuit breakers.
  [[nodiscard]] const std::vector<Breaker>& breakers() const { return breakers_; }
  [[nodiscard]] bool answers(std::size_t node) const { return breakers_[node].state() == Breaker::State::closed; }
  /// The node itself has answered, whatever it said.
  void on_answer(std::size_t node, TimePoint now);
  /// The node could not be reached, or did not answer.
  void on_no_answer(std::size_t node, TimePoint now);
  /// An abandoned request has ended without an answer, which says nothing of its node.
  void on_dropped(const CallRecord& call);
  /// A request ran out of time. Returns whether the one before it did too: a single one may just be slow.
  [[nodiscard]] bool on_timeout(std::size_t node) { return ++nodes_[node].silent >= 2; }

  // Requests.
  /// A new one, whose operation may have a second one on the wire. `repeatable`: it may be sent again if it gets no
  /// answer.
  CallId add(CallRecord call, bool repeatable);
  [[nodiscard]] const CallRecord& at(CallId id) const { return calls_.at(id); }
  /// It was answered, and gives its slot back; none if there is no such request.
  [[nodiscard]] std::optional<CallRecord> take(CallId id);
  /// The transport is told to end it; its answer still comes.
  void cancel(CallId id);
  /// Its operation has ended, and if it writes leaves it the place among the writes of its shard.
  void abandon(CallId id, std::optional<Place> place);
  /// An abandoned write may still be carried out until then.
  void settle(std::size_t node, TimePoint until) { nodes_[node].settling.push_back(until); }

  // Slots.
  [[nodiscard]] bool has_slot(std::size_t node, TimePoint now) const;
  [[nodiscard]] bool has_queue(std::size_t node) const { return !nodes_[node].queue.empty(); }
  void enqueue(std::size_t node, OpId operation, std::uint32_t shard);
  void leave_queue(std::size_t node, OpId operation);
  /// Takes out those who wait for the node, and those who wait anywhere for one of these shards; in order.
  [[nodiscard]] std::vector<OpId> take_queue(std::size_t node);
  [[nodiscard]] std::vector<OpId> take_queued(const std::unordered_set<std::uint32_t>& shards);
  /// Who waited for a slot that is free now.
  struct Turn {
    OpId operation{};
    std::size_t node = 0;
  };
  [[nodiscard]] std::optional<Turn> next_turn(TimePoint now);
  /// A slot may have become free.
  void mark_changed(std::size_t node) { changed_.push_back(node); }

  /// Nothing that is known of these nodes is kept; returns those of `nodes` for which that is possible.
  [[nodiscard]] std::vector<std::size_t> forget(const std::vector<std::size_t>& nodes, std::vector<bool> named,
                                                TimePoint now);

  [[nodiscard]] std::size_t size() const { return calls_.size(); }
  [[nodiscard]] std::size_t queued() const;

 private:
  struct Node {
    Dialect dialect = Dialect::server;
    std::uint32_t silent = 0;          ///< Requests in a row that ran out of time.
    std::size_t on_wire = 0;           ///< Abandoned ones included.
    std::size_t trials = 0;            ///< Of them.
    std::deque<TimePoint> settling{};  ///< When the slots of writes whose outcome is unknown become free, in order.
    struct Queued {
      OpId id{};
      std::uint32_t shard = 0;
    };
    std::deque<Queued> queue{};  ///< Operations that wait for a slot.
    TimerId timer{};             ///< While somebody waits and slots settle.
    std::shared_ptr<NodeCounters> counters = std::make_shared<NodeCounters>();
  };

  void count_breaker(std::size_t node);
  void count_queue(std::size_t node) { nodes_[node].counters->queued.set(nodes_[node].queue.size()); }

  Environment& env_;
  std::pmr::unordered_map<CallId, CallRecord> calls_;
  std::vector<Node> nodes_;           // by number, absent ones included
  std::vector<Breaker> breakers_;     // the same
  std::vector<std::size_t> changed_;  // nodes whose queue is to be looked at
  std::uint64_t next_call_ = 1;
};

}  // namespace norikv::core
