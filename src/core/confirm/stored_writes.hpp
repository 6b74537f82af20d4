#pragma once

#include <chrono>
#include <cstdint>
#include <deque>

#include <norikv/routing.hpp>
#include <norikv/types.hpp>

#include "core/confirm/shard_offset.hpp"
#include "core/ids.hpp"
#include "core/server_assumptions.hpp"
#include "core/shards/node_evidence.hpp"

namespace norikv::core {

enum class Collision : std::uint8_t { none, likely, certain };

/// Whether two writes with the same index have collided: they have if their keys are in one shard of the server.
[[nodiscard]] inline Collision collision_between(std::uint64_t key, std::uint64_t other, ShardRange possible) {
  const std::uint32_t shard = jump_hash(key, possible.least);
  if (jump_hash(other, possible.least) != shard) return Collision::none;
  const bool stay = jump_hash(key, possible.most) == shard && jump_hash(other, possible.most) == shard;
  return stay ? Collision::certain : Collision::likely;
}

/// The latest writes of this client that were found stored. A shard applies one write for each index of its log, so
/// another write that it has acknowledged with the index of one of these was never applied. That proves a loss however
/// late the read-back is. Pure.
class StoredWrites {
 public:
  struct Write {
    std::uint64_t key = 0;    ///< Its hash.
    std::uint64_t index = 0;  ///< From the acknowledgement.
    WatchId stream{};         ///< The topology stream to the node.
    TimePoint sent{};
  };

  /// `offset`: see `ShardOffset`.
  void add(const Write& write, std::int64_t offset) {
    writes_.push_back({write, offset});
    if (writes_.size() > server::max_writes_per_second) writes_.pop_front();
  }

  /// Whether a stored write has taken the index of `write`. It is only likely if the entry may be another client's.
  [[nodiscard]] Collision collision_of(const Write& write, ShardRange possible) const {
    Collision found = Collision::none;
    for (const Stored& stored : writes_) {
      if (!shares_index(write, stored.write)) continue;
      const Collision collision = collision_between(write.key, stored.write.key, possible);
      if (collision == Collision::certain && is_own(stored, possible.least)) return collision;
      if (collision != Collision::none) found = Collision::likely;
    }
    return found;
  }

 private:
  struct Stored {
    Write write;
    std::int64_t offset = 0;
  };

  /// Whether the entry was not another client's, with equal bytes. The offset of the shard is estimated from these
  /// writes, because the client may have known another number of shards when it stored them.
  [[nodiscard]] bool is_own(const Stored& stored, std::uint32_t shards) const {
    if (stored.offset == 0) return true;
    const std::uint32_t shard = jump_hash(stored.write.key, shards);
    ShardOffset offset;
    for (const Stored& other : writes_) {
      if (other.write.stream == stored.write.stream && jump_hash(other.write.key, shards) == shard)
        offset.learn({.offset = other.offset, .stream = other.write.stream});
    }
    return offset.steady() && offset.steady()->value == stored.offset;
  }

  /// They must be close in time, because a restarted node counts from 1 again and a stream can end unnoticed.
  [[nodiscard]] static bool shares_index(const Write& one, const Write& other) {
    return one.index == other.index && one.stream == other.stream &&
           std::chrono::abs(one.sent - other.sent) < server::shortest_restart;
  }

  std::deque<Stored> writes_;  // oldest first
};

}  // namespace norikv::core
