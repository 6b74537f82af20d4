#pragma once

#include <atomic>
#include <cstdint>
#include <list>
#include <optional>
#include <vector>

#include <norikv/routing.hpp>

#include "core/operations/request.hpp"
#include "core/shards/node_evidence.hpp"

namespace norikv::core {

/// The number of shards and of lanes, and the last known leader of each shard, as hints for admission. Written by the
/// loop's thread, read by any. `ClusterState` is authoritative.
class LeaderTable {
 public:
  explicit LeaderTable(std::uint32_t total_shards) { grow(total_shards); }

  /// A node's index in `ClusterState`; -1 if there is none.
  [[nodiscard]] std::int32_t leader(std::uint32_t shard) const {
    return (*leaders_.load(std::memory_order_acquire))[shard].load(std::memory_order_relaxed);
  }
  void set(std::uint32_t shard, std::int32_t node) { tables_.back()[shard].store(node, std::memory_order_relaxed); }

  /// The request's shard under the current number. Requests are made with the configured number.
  [[nodiscard]] std::uint32_t shard_of(const Request& request) const {
    const std::uint32_t total = adopted_.load(std::memory_order_acquire);
    return total != 0 && is_of_key(request.method) ? jump_hash(request.key, total) : request.shard;
  }
  /// Gives the request its shard and its lane. Returns whether its key may be in another shard than its lane says.
  bool locate(Request& request) const {
    request.shard = shard_of(request);
    const std::optional<ShardRange> range = queueing_range();
    request.lane.reset();
    if (!range || !is_of_key(request.method) || request.effect() != Effect::write) return false;
    request.lane = jump_hash(request.key, range->least);
    return jump_hash(request.key, range->most) != *request.lane;
  }
  /// Calls `locate` for a new request, and sets `has_uncertain_lane` if that returns true.
  void locate_new(Request& request) const {
    if (locate(request)) request.has_uncertain_lane = true;
  }

  /// See `ShardKnowledge::queueing_range`.
  [[nodiscard]] std::optional<ShardRange> queueing_range() const {
    const std::uint64_t packed = queueing_range_.load(std::memory_order_relaxed);
    if (packed == 0) return std::nullopt;
    return ShardRange{static_cast<std::uint32_t>(packed >> 32U), static_cast<std::uint32_t>(packed)};
  }
  /// True if it has changed.
  bool set_queueing_range(std::optional<ShardRange> range) {
    const std::uint64_t packed = range ? (std::uint64_t{range->least} << 32U) | range->most : 0;
    return queueing_range_.exchange(packed, std::memory_order_relaxed) != packed;
  }
  void set_total_shards(std::uint32_t total) {
    if (total > tables_.back().size()) grow(total);
    adopted_.store(total, std::memory_order_release);
  }

 private:
  using Leaders = std::vector<std::atomic<std::int32_t>>;

  void grow(std::uint32_t shards) {
    const std::size_t known = tables_.empty() ? 0 : tables_.back().size();
    Leaders& larger = tables_.emplace_back(shards);
    for (std::uint32_t shard = 0; shard < shards; ++shard)
      larger[shard].store(shard < known ? leader(shard) : -1, std::memory_order_relaxed);
    leaders_.store(&larger, std::memory_order_release);
  }

  std::list<Leaders> tables_;  // the earlier ones stay, because other threads may still read them
  std::atomic<const Leaders*> leaders_{nullptr};
  std::atomic<std::uint32_t> adopted_{0};         // 0 until the number has changed
  std::atomic<std::uint64_t> queueing_range_{0};  // 0 = none
};

}  // namespace norikv::core
