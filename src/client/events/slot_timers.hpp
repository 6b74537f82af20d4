#pragma once

#include <cstdint>
#include <map>
#include <optional>
#include <utility>

#include <norikv/types.hpp>
#include <norikv/unique_function.hpp>

namespace norikv::detail {

/// The timers of all subscriptions of one client or subject. Pure.
class SlotTimers {
 public:
  /// The number orders timers of the same time, and is never used again.
  using Id = std::pair<TimePoint, std::uint64_t>;

  [[nodiscard]] Id add(TimePoint time, UniqueFunction<void()> task) {
    return tasks_.emplace(Id{time, ++last_number_}, std::move(task)).first->first;
  }
  void cancel(const Id& id) { tasks_.erase(id); }
  [[nodiscard]] bool is_pending(const Id& id) const { return tasks_.contains(id); }

  [[nodiscard]] std::optional<TimePoint> next_deadline() const {
    return tasks_.empty() ? std::nullopt : std::optional{tasks_.begin()->first.first};
  }
  /// The task of the earliest timer that is due; empty if there is none.
  [[nodiscard]] UniqueFunction<void()> take_due(TimePoint now) {
    if (tasks_.empty() || tasks_.begin()->first.first > now) return {};
    return std::move(tasks_.extract(tasks_.begin()).mapped());
  }

 private:
  std::map<Id, UniqueFunction<void()>> tasks_;
  std::uint64_t last_number_ = 0;
};

}  // namespace norikv::detail
