#pragma once

#include <algorithm>
#include <atomic>
#include <chrono>
#include <cstddef>
#include <optional>
#include <vector>

#include <norikv/types.hpp>

namespace norikv::flow {

/// The room that `when_room` has reported to other threads, and that they have not used yet. Such a thread submits only
/// after its callback has returned, so without this the same room would be reported to every waiter. [loop thread]
class Reservations {
 public:
  /// Identifies a thread.
  using Caller = std::size_t;
  /// Long enough for a thread to wake on a busy machine. A caller that submits nothing delays others by this much.
  static constexpr Duration lifetime = std::chrono::milliseconds{100};

  void add(Caller caller, std::size_t operations, TimePoint now) {
    if (operations > 0) held_.push_back({caller, operations, now + lifetime});
    total_ += operations;
  }
  /// The caller has submitted one operation.
  void use(Caller caller) {
    const auto found = std::ranges::find(held_, caller, &Held::caller);
    if (found == held_.end()) return;
    --total_;
    if (--found->operations == 0) held_.erase(found);
  }
  void cancel(Caller caller) {
    erase([caller](const Held& each) { return each.caller == caller; });
  }
  void expire(TimePoint now) {
    erase([now](const Held& each) { return each.until <= now; });
  }

  /// [any thread]
  [[nodiscard]] std::size_t total() const { return total_; }
  [[nodiscard]] std::optional<TimePoint> next_expiry() const {
    return held_.empty() ? std::nullopt : std::optional{held_.front().until};
  }

 private:
  struct Held {
    Caller caller = 0;
    std::size_t operations = 0;
    TimePoint until{};
  };

  template <class Predicate>
  void erase(Predicate ends) {
    for (const Held& each : held_) total_ -= ends(each) ? each.operations : 0;
    std::erase_if(held_, ends);
  }

  std::vector<Held> held_;  // oldest first
  std::atomic<std::size_t> total_{0};
};

}  // namespace norikv::flow
