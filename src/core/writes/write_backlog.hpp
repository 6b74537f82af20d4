#pragma once

#include <atomic>
#include <cstddef>
#include <cstdint>
#include <memory_resource>
#include <mutex>
#include <unordered_map>
#include <vector>

#include "core/writes/place.hpp"
#include "util/recycler.hpp"

namespace norikv::core {

/// Counts the pending writes of each shard and key, to tell whether a write of any key would fit into its queue. It
/// counts at submission, because the `WritePipeline` has not yet seen what other threads have posted. [any thread]
class WriteBacklog {
 public:
  /// How many writes may be pending.
  struct Depth {
    std::size_t of_shard = 0;
    std::size_t of_key = 0;
    std::size_t by_key = 0;  ///< As `of_shard`, for writes that are ordered by key.
    bool combined = false;   ///< `WriteOptions::combine`. Never changes.
  };
  struct Write {
    Place place;
    bool combinable = false;  ///< If the client combines writes, such writes of one key count as one.
  };
  void set_depth(Depth depth) {
    shards_.depth = depth.of_shard;
    by_key_.depth = depth.by_key;
    keys_.depth = depth.of_key;
    combined_ = depth.combined;
  }

  void add(const Write& write) {
    const std::uint64_t key = PlaceHash{}(write.place);
    const std::lock_guard lock{mutex_};
    if (combined_ && write.combinable && groups_.add(key) > 1) return;
    keys_.add(key);
    queues_of(write.place).add(write.place.lane);
  }
  void remove(const Write& write) {
    const std::uint64_t key = PlaceHash{}(write.place);
    const std::lock_guard lock{mutex_};
    if (combined_ && write.combinable && groups_.remove(key) > 0) return;
    keys_.remove(key);
    queues_of(write.place).remove(write.place.lane);
  }

  /// Whether the longest queue takes one more write, after `reserved` others.
  [[nodiscard]] bool has_room(std::size_t reserved) const {
    return shards_.has_room(reserved) && by_key_.has_room(reserved) && keys_.has_room(reserved);
  }
  [[nodiscard]] bool is_half_empty() const {
    return shards_.is_half_empty() && by_key_.is_half_empty() && keys_.is_half_empty();
  }

 private:
  /// The lengths of many queues, and their maximum in constant time.
  class Queues {
   public:
    explicit Queues(std::pmr::memory_resource* memory) : lengths_(memory) {}

    // Both return the new length.
    std::size_t add(std::uint64_t queue) {
      const std::size_t before = lengths_[queue]++;
      if (before == longer_than_.size()) longer_than_.push_back(0);
      ++longer_than_[before];
      longest_ = longer_than_.size();
      return before + 1;
    }
    std::size_t remove(std::uint64_t queue) {
      const std::size_t after = --lengths_.at(queue);
      if (after == 0) lengths_.erase(queue);
      if (--longer_than_[after] == 0) longer_than_.pop_back();
      longest_ = longer_than_.size();
      return after;
    }
    [[nodiscard]] bool has_room(std::size_t reserved) const { return longest_ + reserved < depth; }
    [[nodiscard]] bool is_half_empty() const { return longest_ <= depth / 2; }

    std::atomic<std::size_t> depth{SIZE_MAX};

   private:
    std::pmr::unordered_map<std::uint64_t, std::size_t> lengths_;
    std::vector<std::size_t> longer_than_;  // how many queues are longer than the index
    std::atomic<std::size_t> longest_{0};
  };

  [[nodiscard]] Queues& queues_of(const Place& place) { return place.by_key && !combined_ ? by_key_ : shards_; }

  std::atomic<bool> combined_{false};
  std::mutex mutex_;
  util::Recycler memory_;
  Queues shards_{&memory_};
  Queues by_key_{&memory_};
  Queues keys_{&memory_};
  Queues groups_{&memory_};  // the combinable writes of each key
};

}  // namespace norikv::core
