#pragma once

#include <algorithm>
#include <chrono>
#include <optional>
#include <utility>

#include <norikv/types.hpp>

namespace norikv::loop {

/// Decides for how long a wake-up may repeat its turn. A turn does a fixed amount of work, which keeps a fast loop fair
/// but would limit the throughput on a slow one. So the budget grows with the time that the loop spends elsewhere.
///
/// That time is known only after a turn has left work. The next wake-up is then pending, so the loop can't be idle.
///
/// All arguments are host time (`OwnWork`). Otherwise the clients and subjects of one loop would take each other's work
/// for slowness, and raise each other's budgets.
class RepeatBudget {
 public:
  /// A busy machine delays a fast loop by a few milliseconds.
  static constexpr Duration shortest_absence = std::chrono::milliseconds{5};
  /// Enough for about a thousand reads, which is the default of `LimitOptions::in_flight_per_node`.
  static constexpr Duration longest = std::chrono::milliseconds{25};

  /// A turn has left work. The first such turn since the last wake-up counts.
  void on_work_left(TimePoint host_time) noexcept { left_at_ = left_at_.value_or(host_time); }

  /// The budget of the wake-up that begins now.
  [[nodiscard]] Duration take(TimePoint host_time) noexcept {
    const Duration absence = host_time - std::exchange(left_at_, std::nullopt).value_or(host_time);
    return absence < shortest_absence ? Duration{0} : std::min(absence / 2, longest);
  }

 private:
  std::optional<TimePoint> left_at_;
};

}  // namespace norikv::loop
