#pragma once

#include <array>
#include <cstddef>
#include <cstdint>
#include <deque>
#include <vector>

#include "core/erase_waiter.hpp"
#include "core/ids.hpp"
#include "util/assert.hpp"

namespace norikv::core {

/// The operations that wait for a slot at one node. Writes under way and the other operations each keep their order,
/// and get the free slots alternately. Rechecks go first, because they show nothing once their write is committed.
///
/// A bulk write has had its wait in the scheduler, and a read-back before its write. In one queue with thousands of
/// reads a write would wait again for each stage, each repetition and each send interval that it misses.
class SlotQueue {
 public:
  enum class Group : std::uint8_t { writes_under_way, others, rechecks };

  [[nodiscard]] std::size_t size() const { return groups_[0].size() + groups_[1].size() + groups_[2].size(); }
  [[nodiscard]] bool empty() const { return size() == 0; }

  void add(OpId id, std::uint32_t shard, Group group) {
    groups_[static_cast<std::size_t>(group)].push_back({id, shard});
  }
  void erase(OpId id) {
    for (std::deque<Waiter>& group : groups_) {
      if (erase_waiter(group, id, &Waiter::id)) return;
    }
  }

  /// Requires that the queue is not empty.
  [[nodiscard]] OpId take_next() {
    NORIKV_ASSERT(!empty());
    std::deque<Waiter>& group = next_group();
    const OpId id = group.front().id;
    group.pop_front();
    return id;
  }
  /// Moves the operations whose shard satisfies `is_wanted` to the end of `taken`.
  template <class Predicate>
  void take_if(Predicate is_wanted, std::vector<OpId>& taken) {
    for (std::deque<Waiter>& group : groups_) {
      std::erase_if(group, [&](const Waiter& waiter) {
        if (!is_wanted(waiter.shard)) return false;
        taken.push_back(waiter.id);
        return true;
      });
    }
  }

 private:
  struct Waiter {
    OpId id{};
    std::uint32_t shard = 0;
  };

  std::deque<Waiter>& next_group() {
    std::deque<Waiter>& rechecks = groups_[static_cast<std::size_t>(Group::rechecks)];
    if (!rechecks.empty()) return rechecks;
    if (!groups_[1 - last_].empty()) last_ = 1 - last_;
    return groups_[last_];
  }

  std::array<std::deque<Waiter>, 3> groups_;
  std::size_t last_ = 1;  // which of the first two groups got the latest slot
};

}  // namespace norikv::core
