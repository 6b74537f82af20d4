#pragma once

#include <cstdint>
#include <deque>
#include <optional>
#include <unordered_map>

#include <norikv/types.hpp>

#include "core/server_assumptions.hpp"

namespace norikv::core {

/// Notices lost writes: two writes of one shard that overlapped, were both acknowledged by one node, and got the same
/// version. Only one of them was applied (seen on the 0.1.0 server).
class CollisionDetector {
 public:
  struct Write {
    std::uint64_t operation = 0;
    std::size_t node = 0;
    Version version;
    TimePoint started;
    TimePoint acknowledged;
    std::uint64_t key = 0;  ///< Its hash.
  };

  /// Returns the earlier acknowledged write that `write` collides with. Not for writes with a user's idempotency key,
  /// which the server may answer with the version of an earlier write under that key.
  [[nodiscard]] std::optional<Write> find(std::uint32_t shard, const Write& write) const {
    const auto found = recent_.find(shard);
    if (found == recent_.end()) return std::nullopt;
    for (const Write& earlier : found->second) {
      const bool overlapped = write.started < earlier.acknowledged;
      if (overlapped && earlier.node == write.node && earlier.version == write.version) return earlier;
    }
    return std::nullopt;
  }

  /// Records an acknowledged write while others that may collide with it are in flight.
  void remember(std::uint32_t shard, const Write& write) {
    std::deque<Write>& writes = recent_[shard];
    writes.push_front(write);
    if (writes.size() > server::max_colliding_writes) writes.pop_back();
  }
  /// Drops the shard's records, once it has no write in flight.
  void forget(std::uint32_t shard) { recent_.erase(shard); }
  /// The number of shards with records.
  [[nodiscard]] std::size_t size() const { return recent_.size(); }

 private:
  std::unordered_map<std::uint32_t, std::deque<Write>> recent_;  // the latest first
};

}  // namespace norikv::core
