#pragma once

#include <algorithm>
#include <chrono>
#include <cstdint>
#include <list>
#include <map>
#include <optional>
#include <utility>
#include <vector>

#include <norikv/routing.hpp>

#include "core/ids.hpp"
#include "core/server_assumptions.hpp"
#include "core/shards/node_evidence.hpp"
#include "core/timer_queue.hpp"

namespace norikv::core {

/// Keeps write requests apart while the number of shards is in doubt, because writes of different lanes may then be in
/// one shard of the server and collide. It groups them by their shard under the smallest possible number: that is the
/// server's shard unless they open a higher one, which the next view shows.
class WriteSpacing {
 public:
  WriteSpacing(TimerQueue& timers, ShardRange possible) : timers_(timers), possible_(possible) {}

  /// Whether a write of the key, given by its hash, may be sent now. Otherwise it is queued.
  [[nodiscard]] bool try_send(OpId write, std::uint64_t key, TimePoint now) {
    if (jump_hash(key, possible_.most) < possible_.least) return true;  // its shard is certain
    const std::uint32_t shard = jump_hash(key, possible_.least);
    Group& group = groups_[shard];
    // The lane already orders the writes of one key.
    if (group.waiting.empty() && (group.next <= now || group.last_key == key)) {
      group.on_sent(key, now);
      return true;
    }
    group.waiting.push_back({write, key});
    if (!timers_.pending(group.timer)) group.timer = timers_.schedule(group.next, {TimerKind::write_spacing, shard});
    return false;
  }

  /// The timer of a group has fired. Returns the write that may be sent now, and skips those that have ended.
  template <class IsPending>
  [[nodiscard]] std::optional<OpId> take_next(std::uint32_t shard, TimePoint now, IsPending is_pending) {
    Group& group = groups_.at(shard);
    while (!group.waiting.empty() && !is_pending(group.waiting.front().id)) group.waiting.pop_front();
    if (group.waiting.empty()) return std::nullopt;
    const Waiter next = group.waiting.front();
    group.waiting.pop_front();
    group.on_sent(next.key, now);
    if (!group.waiting.empty()) group.timer = timers_.schedule(group.next, {TimerKind::write_spacing, shard});
    return next.id;
  }

  /// If the numbers have changed, returns all queued writes in their order. They must ask again.
  [[nodiscard]] std::vector<OpId> set_possible(ShardRange possible) {
    if (std::exchange(possible_, possible) == possible) return {};
    return take_all();
  }
  std::vector<OpId> take_all() {
    std::vector<OpId> writes;
    for (auto& [shard, group] : groups_) {
      timers_.cancel(group.timer);
      for (const Waiter& waiter : std::exchange(group.waiting, {})) writes.push_back(waiter.id);
    }
    std::ranges::sort(writes);
    return writes;
  }

 private:
  static constexpr Duration interval = Duration{std::chrono::seconds{1}} / static_cast<int>(server::safe_write_rate);

  struct Waiter {
    OpId id{};
    std::uint64_t key = 0;
  };
  struct Group {
    void on_sent(std::uint64_t key, TimePoint now) {
      next = now + interval;
      last_key = key;
    }

    TimePoint next{};
    std::uint64_t last_key = 0;
    std::list<Waiter> waiting;
    TimerId timer;  // set while writes wait
  };

  TimerQueue& timers_;
  ShardRange possible_;
  std::map<std::uint32_t, Group> groups_;  // by shard
};

}  // namespace norikv::core
