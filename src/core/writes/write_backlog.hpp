#pragma once

#include <algorithm>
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
  };
  void set_depth(Depth depth) {
    shards_.depth = depth.of_shard;
    keys_.depth = depth.of_key;
  }

  void add(const Place& place) {
    const std::lock_guard lock{mutex_};
    shards_.add(place.lane);
    keys_.add(place.key);
  }
  void remove(const Place& place) {
    const std::lock_guard lock{mutex_};
    shards_.remove(place.lane);
    keys_.remove(place.key);
  }

  /// Whether the longest queue takes `writes` more, after `reserved` others. At most half of a queue is required: with
  /// a second producer it may never be empty.
  [[nodiscard]] bool has_room(std::size_t writes, std::size_t reserved = 0) const {
    return shards_.has_room(writes, reserved) && keys_.has_room(writes, reserved);
  }

 private:
  /// The lengths of many queues, and their maximum in constant time.
  class Queues {
   public:
    explicit Queues(std::pmr::memory_resource* memory) : lengths_(memory) {}

    void add(std::uint64_t queue) {
      const std::size_t before = lengths_[queue]++;
      if (before == longer_than_.size()) longer_than_.push_back(0);
      ++longer_than_[before];
      longest_ = longer_than_.size();
    }
    void remove(std::uint64_t queue) {
      const std::size_t after = --lengths_.at(queue);
      if (after == 0) lengths_.erase(queue);
      if (--longer_than_[after] == 0) longer_than_.pop_back();
      longest_ = longer_than_.size();
    }
    [[nodiscard]] bool has_room(std::size_t writes, std::size_t reserved) const {
      const std::size_t limit = depth;
      return longest_ + reserved + std::min(writes, limit - limit / 2) <= limit;
    }

    std::atomic<std::size_t> depth{SIZE_MAX};

   private:
    std::pmr::unordered_map<std::uint64_t, std::size_t> lengths_;
    std::vector<std::size_t> longer_than_;  // how many queues are longer than the index
    std::atomic<std::size_t> longest_{0};
  };

  std::mutex mutex_;
  util::Recycler memory_;
  Queues shards_{&memory_};
  Queues keys_{&memory_};
};

}  // namespace norikv::core
