#pragma once

#include <cstddef>
#include <cstdint>
#include <map>
#include <optional>
#include <set>

#include "core/cluster/cluster_state.hpp"
#include "core/environment.hpp"
#include "core/ids.hpp"
#include "core/openings/lock_step.hpp"
#include "core/openings/opening_lock.hpp"
#include "core/openings/shard_opener.hpp"
#include "core/operations/operations.hpp"

namespace norikv::core {

/// Decides which operations need the lock for openings. For each node it keeps an `OpeningLock`, a `ShardOpener` and
/// the operations that wait for the lock. The session reports events, and executes the steps that `next_step` returns.
///
/// The nodes of a cluster have no lock, because NoriKV 0.1.0 runs only as one node. That node may have several
/// addresses. Nodes are given by their index.
class OpeningLocks {
 public:
  OpeningLocks(Environment& environment, const ClusterState& cluster, const Operations& operations,
               const Openings& openings)
      : env_(environment), cluster_(cluster), operations_(operations), openings_(openings) {}

  // Events.
  void start(TimePoint now) { program_.old_at = now + ShardOpener::old_age; }
  void expect_program_to_stay() { program_.stays = true; }
  /// The client is closing. It takes no further lock, and releases those that it has.
  void stop() { is_stopped_ = true; }
  /// Requires `must_wait`.
  void add_waiter(std::size_t index, OpId operation) { at(index).waiters.insert(operation); }
  /// An operation has sent the first read of the lock, in place of its own request.
  void on_first_read(std::size_t index, CallId call, TimePoint now);
  /// The session has executed a step that has a request. `call` is `CallId{}` if the request could not be sent.
  void on_sent(const LockStep& step, CallId call, TimePoint now);
  /// The answer to the request that the node's lock `awaits_answer` to. The step must be executed at once.
  [[nodiscard]] std::optional<LockStep> on_answer(std::size_t index, const OwnAnswer& answer, TimePoint now);
  /// See `ShardOpener::on_answer`.
  void on_opener_answer(std::size_t index, std::uint64_t key, std::optional<OwnAnswer::Status> status);
  void on_opening_end(std::size_t index, TimePoint sent, TimePoint now);
  /// A request has reached a closed shard while the lock was unavailable. The user gets one warning for such a period.
  void on_opening_without_lock(std::size_t index);
  /// Returns the node's waiters, which must be resumed because the view may list their shards.
  [[nodiscard]] std::set<OpId> on_view(std::size_t index, std::uint64_t epoch, TimePoint now);
  void on_possible_restart(std::size_t index, bool has_lost_connection);
  void on_new_token();
  /// Returns the node's waiters, which must be resumed.
  [[nodiscard]] std::set<OpId> on_removed(std::size_t index);

  /// Call it after each event, until it returns no step. `wake` then receives when to call it again.
  [[nodiscard]] std::optional<LockStep> next_step(std::optional<TimePoint>& wake, TimePoint now);

  // Questions about an operation.
  /// Whether its next request may open a shard on the node, and the lock does not permit that now.
  [[nodiscard]] bool forbid(const Operation& op, std::size_t index, TimePoint now) const {
    return is_used() && is_of_key(op.method()) &&
           !cluster_.shard_knowledge().finds_open(index, op.shard(), op.request().key) && !permit(op, index, now);
  }
  /// The same, unless the operation can make the first read of the lock in place of its own request.
  [[nodiscard]] bool must_wait(const Operation& op, std::size_t index, TimePoint now) const {
    return forbid(op, index, now) && !(op.stage_effect() == Effect::read && awaits_first_read(index));
  }
  /// Whether it needs the lock of a node that answers, and the client would take that lock for it.
  [[nodiscard]] bool would_be_taken_for(const Operation& op, TimePoint now) const;
  /// Whether the client may not write the lock, and the key's shard is closed on a server so small that the next holder
  /// opens all of its shards.
  [[nodiscard]] bool leaves_to_others(std::size_t index, std::uint64_t key) const;

  // Questions about a node.
  /// Whether the client can't take the node's lock. In a cluster the node may only be a follower for the lock's shard.
  [[nodiscard]] bool is_unavailable(std::size_t index) const;
  [[nodiscard]] bool has_waiters(std::size_t index) const;
  [[nodiscard]] bool has_request(std::size_t index) const;
  [[nodiscard]] bool awaits_answer(std::size_t index, CallId call) const;
  [[nodiscard]] bool was_never_read(std::size_t index) const;
  /// See `OpeningLock::value`.
  [[nodiscard]] const LockValue* value(std::size_t index) const;

  // Questions about the client.
  /// Whether it expects to hold the lock whenever it opens a shard.
  [[nodiscard]] bool protect_openings() const;
  /// Whether it still has to release a lock.
  [[nodiscard]] bool is_busy() const;
  /// Whether it has work with a lock that will be done soon, and that an ending program should wait for.
  [[nodiscard]] bool is_finishing() const;

 private:
  using Access = OpeningLock::Access;
  struct Node {
    std::size_t index = 0;
    OpeningLock lock;
    ShardOpener opener;
    std::set<OpId> waiters{};  // Some of them may have ended, or gone on.
    CallId call{};             // the lock's request in flight
    bool is_finishing = false;
    bool has_warned = false;  // The user knows of openings without the lock. It is reset when the lock works again.
  };

  [[nodiscard]] std::optional<LockStep> next_step(Node& node, std::optional<TimePoint>& wake, TimePoint now);
  [[nodiscard]] std::optional<LockStep> next_step_of_opener(Node& node, TimePoint now) const;
  [[nodiscard]] std::optional<LockStep> resume_oldest_waiter(Node& node, TimePoint now) const;
  [[nodiscard]] OpeningLock::Situation situation_of(const Node& node, TimePoint now) const;
  void update_opener(Node& node, TimePoint now) const;

  [[nodiscard]] bool is_used() const {
    const ShardKnowledge& shards = cluster_.shard_knowledge();
    const bool is_cluster = shards.has_peers() && (cluster_.node_count() > 1 || !shards.has_leaders());
    return env_.options.connection.watch_topology && !is_cluster;
  }
  [[nodiscard]] bool is_active() const { return is_used() && !is_stopped_; }
  [[nodiscard]] bool permit(const Operation& op, std::size_t index, TimePoint now) const;
  [[nodiscard]] bool awaits_first_read(std::size_t index) const;
  [[nodiscard]] Access first_access() const;
  [[nodiscard]] Node& at(std::size_t index);
  [[nodiscard]] Node* find(std::size_t index);
  [[nodiscard]] const Node* find(std::size_t index) const;

  Environment& env_;
  const ClusterState& cluster_;
  const Operations& operations_;
  const Openings& openings_;
  bool is_stopped_ = false;
  ShardOpener::Program program_;
  std::map<std::size_t, Node> nodes_;  // by index
};

}  // namespace norikv::core
