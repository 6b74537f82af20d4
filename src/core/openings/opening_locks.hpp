#pragma once

#include <algorithm>
#include <cstddef>
#include <cstdint>
#include <map>
#include <optional>
#include <set>

#include <norikv/routing.hpp>

#include "core/cluster/cluster_state.hpp"
#include "core/environment.hpp"
#include "core/ids.hpp"
#include "core/openings/opening_lock.hpp"
#include "core/openings/turn.hpp"

namespace norikv::core {

/// Decides which requests need the lock for openings, and keeps an `OpeningLock` for each node with the operations that
/// wait for it. The nodes of a cluster have none: NoriKV 0.1.0 runs only as one node, which may have several addresses.
class OpeningLocks {
 public:
  using Access = OpeningLock::Access;
  struct Node {
    OpeningLock lock;
    Turn turn;
    std::set<OpId> waiters{};   ///< Some may have ended, or gone on.
    CallId call{};              ///< The lock's request in flight.
    bool is_finishing = false;  ///< The client has work with the lock that will be done soon.
    bool has_warned = false;    ///< Of an opening without the lock, since the client last expected to take it.
  };

  OpeningLocks(Environment& environment, const ClusterState& cluster, const Openings& openings, OwnKeys own_keys)
      : env_(environment),
        cluster_(cluster),
        openings_(openings),
        is_enabled_(own_keys == OwnKeys::used && environment.options.connection.watch_topology) {}

  void start(TimePoint now) { program_.old_at = now + Turn::old_age; }
  void expect_program_to_stay() { program_.stays = true; }

  /// Whether a request for the key may open a shard on the node, and the lock does not permit that now.
  [[nodiscard]] bool forbid(std::size_t index, std::uint32_t shard, std::uint64_t key, TimePoint now) const {
    if (!is_used() || cluster_.shard_knowledge().finds_open(index, shard, key)) return false;
    const Node* const node = find(index);
    return node == nullptr || !node->lock.permits(now) || node->turn.is_over(now) || leaves_to_others(index, key);
  }
  /// Whether the client may not write the lock, and the key's shard is closed on a server where any turn opens it.
  [[nodiscard]] bool leaves_to_others(std::size_t index, std::uint64_t key) const {
    const Node* const node = find(index);
    const ShardKnowledge& shards = cluster_.shard_knowledge();
    const std::optional<std::uint32_t> recorded = shards.record_of(index);
    if (node == nullptr || node->lock.access() != Access::denied || !node->lock.has_view()) return false;
    if (!recorded || *recorded > Turn::most_shards_to_open) return false;
    const std::uint32_t shard = jump_hash(key, *recorded);
    return server::opens_on_request(shard) && !shards.lists(index, shard);
  }
  /// Whether an operation that is forbidden to read its key is to read the lock instead.
  [[nodiscard]] bool awaits_first_read(std::size_t index) const {
    const Node* const node = find(index);
    return node == nullptr || node->lock.awaits_first_read();
  }
  /// Whether the client expects to hold the lock whenever it opens a shard.
  [[nodiscard]] bool protect_openings() const {
    const auto takes = [](const auto& each) { return each.second.lock.access() == Access::takes; };
    return is_used() && first_access() == Access::takes && std::ranges::all_of(nodes_, takes);
  }
  /// Whether the client can't take the node's lock. In a cluster the node may only be a follower for its shard.
  [[nodiscard]] bool is_unavailable(std::size_t index) const {
    const Node* const node = find(index);
    return is_used() && node != nullptr && node->lock.access() != Access::takes && first_access() == Access::takes &&
           (node->lock.access() == Access::denied || !cluster_.shard_knowledge().has_peers());
  }
  /// Whether the client still has to release a lock.
  [[nodiscard]] bool is_busy() const {
    const auto is_taken = [](const auto& each) { return each.second.lock.state() != OpeningLock::State::idle; };
    return std::ranges::any_of(nodes_, is_taken);
  }
  [[nodiscard]] bool is_finishing() const {
    return std::ranges::any_of(nodes_, [](const auto& each) { return each.second.is_finishing; });
  }
  [[nodiscard]] bool is_used() const {
    const ShardKnowledge& shards = cluster_.shard_knowledge();
    const bool is_cluster = shards.has_peers() && (cluster_.node_count() > 1 || !shards.has_leaders());
    return is_enabled_ && !is_cluster;
  }

  [[nodiscard]] Node& at(std::size_t index) {
    if (Node* const node = find(index)) return *node;
    const Turn turn{cluster_.shard_knowledge(), openings_, program_, index};
    return nodes_.emplace(index, Node{{env_.random.token(), first_access(), env_.random}, turn}).first->second;
  }
  [[nodiscard]] Node* find(std::size_t index) {
    const auto found = nodes_.find(index);
    return found == nodes_.end() ? nullptr : &found->second;
  }
  [[nodiscard]] const Node* find(std::size_t index) const {
    const auto found = nodes_.find(index);
    return found == nodes_.end() ? nullptr : &found->second;
  }
  /// By index.
  [[nodiscard]] std::map<std::size_t, Node>& nodes() { return nodes_; }

 private:
  /// A write of the lock could collide with a write of the user, which `Confirm::never` would not notice.
  [[nodiscard]] Access first_access() const {
    return env_.options.writes.confirm == Confirm::never ? Access::obeys : Access::takes;
  }

  Environment& env_;
  const ClusterState& cluster_;
  const Openings& openings_;
  const bool is_enabled_;
  Turn::Program program_;
  std::map<std::size_t, Node> nodes_;
};

}  // namespace norikv::core
