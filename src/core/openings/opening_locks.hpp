#pragma once

#include <algorithm>
#include <cstddef>
#include <cstdint>
#include <map>
#include <optional>
#include <set>

#include "core/cluster/cluster_state.hpp"
#include "core/environment.hpp"
#include "core/ids.hpp"
#include "core/openings/opening_lock.hpp"

namespace norikv::core {

/// Decides which requests need the lock for openings, and keeps an `OpeningLock` for each node with the operations that
/// wait for it. The nodes of a cluster have none: NoriKV 0.1.0 runs only as one node, which may have several addresses.
class OpeningLocks {
 public:
  struct Node {
    OpeningLock lock;
    std::set<OpId> waiters{};  ///< Some may have ended, or gone on.
    CallId call{};             ///< The lock's request in flight.
  };

  OpeningLocks(Environment& environment, const ClusterState& cluster, OwnKeys own_keys)
      : env_(environment),
        cluster_(cluster),
        is_enabled_(own_keys == OwnKeys::used && environment.options.connection.watch_topology) {}

  /// Whether a request for the key may open a shard on the node, and the lock does not permit that now.
  [[nodiscard]] bool forbid(std::size_t index, std::uint32_t shard, std::uint64_t key, TimePoint now) const {
    if (!is_used() || cluster_.shard_knowledge().finds_open(index, shard, key)) return false;
    const Node* const node = find(index);
    return node == nullptr || !node->lock.permits(now);
  }
  /// Whether an operation that is forbidden to read its key is to read the lock instead.
  [[nodiscard]] bool awaits_first_read(std::size_t index) const {
    const Node* const node = find(index);
    return node == nullptr || node->lock.awaits_first_read();
  }
  /// Whether the client expects to hold the lock whenever it opens a shard.
  [[nodiscard]] bool protect_openings() const {
    const auto can_take = [](const auto& each) { return each.second.lock.can_take(); };
    return is_used() && role() == OpeningLock::Role::takes && std::ranges::all_of(nodes_, can_take);
  }
  /// Whether the client still has to release a lock, or to record a number.
  [[nodiscard]] bool is_busy() const {
    return std::ranges::any_of(nodes_, [](const auto& each) { return each.second.lock.is_busy(); });
  }
  /// The same, and it will be done soon.
  [[nodiscard]] bool is_finishing() const {
    const auto is_finishing = [](const auto& each) {
      return each.second.lock.is_busy() && !each.second.lock.has_slow_opening();
    };
    return std::ranges::any_of(nodes_, is_finishing);
  }

  [[nodiscard]] Node& at(std::size_t index) {
    if (Node* const node = find(index)) return *node;
    return nodes_.emplace(index, Node{OpeningLock{env_.random.token(), role(), env_.random}}).first->second;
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
  [[nodiscard]] bool is_used() const {
    const ShardKnowledge& shards = cluster_.shard_knowledge();
    const bool is_cluster = shards.has_peers() && (cluster_.node_count() > 1 || !shards.has_leaders());
    return is_enabled_ && !is_cluster;
  }
  /// A write of the lock could collide with a write of the user, which `Confirm::never` would not notice.
  [[nodiscard]] OpeningLock::Role role() const {
    return env_.options.writes.confirm == Confirm::never ? OpeningLock::Role::only_obeys : OpeningLock::Role::takes;
  }

  Environment& env_;
  const ClusterState& cluster_;
  const bool is_enabled_;
  std::map<std::size_t, Node> nodes_;
};

}  // namespace norikv::core
