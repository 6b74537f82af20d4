#pragma once

#include <cstddef>
#include <deque>
#include <utility>
#include <vector>

namespace norikv::transport {

/// Holds each item until the second sweep after it was added, so for at least one whole interval between sweeps. Above
/// a limit it releases the oldest items earlier. It has no clock: a count of sweeps, unlike a time, does not run out
/// while the process is paused.
template <class Item>
class GraceQueue {
 public:
  struct Limits {
    std::size_t items = 0;
    std::size_t bytes = 0;
  };

  explicit GraceQueue(Limits limits) : limits_(limits) {}

  [[nodiscard]] bool empty() const noexcept { return entries_.empty(); }

  /// Returns the items that have to make room. The new item stays, even if it exceeds a limit by itself.
  [[nodiscard]] std::vector<Item> add(Item item, std::size_t bytes) {
    std::vector<Item> released;
    while (!empty() && (entries_.size() >= limits_.items || bytes_ + bytes > limits_.bytes))
      released.push_back(take_oldest());
    entries_.push_back({std::move(item), bytes, sweeps_});
    bytes_ += bytes;
    return released;
  }

  /// Returns the items that were added before the previous sweep.
  [[nodiscard]] std::vector<Item> sweep() {
    std::vector<Item> released;
    while (!empty() && entries_.front().sweeps_before != sweeps_) released.push_back(take_oldest());
    ++sweeps_;
    return released;
  }

 private:
  struct Entry {
    Item item;
    std::size_t bytes;
    std::size_t sweeps_before;
  };

  Item take_oldest() {
    Entry oldest = std::move(entries_.front());
    entries_.pop_front();
    bytes_ -= oldest.bytes;
    return std::move(oldest.item);
  }

  Limits limits_;
  std::deque<Entry> entries_;
  std::size_t bytes_ = 0;
  std::size_t sweeps_ = 0;
};

}  // namespace norikv::transport
