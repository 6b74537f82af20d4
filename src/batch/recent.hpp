#pragma once

#include <algorithm>
#include <chrono>
#include <cmath>
#include <cstddef>

#include <norikv/types.hpp>

namespace norikv::batch {

/// How many entries were completed recently, as an exponentially decaying count. That many more can start without
/// spending their `timeout` in a queue.
class Recent {
 public:
  void add(Duration timeout, TimePoint now) {
    count_ = decayed(timeout, now) + 1;
    counted_at_ = now;
  }
  [[nodiscard]] std::size_t count(Duration timeout, TimePoint now) const {
    return static_cast<std::size_t>(decayed(timeout, now));
  }

 private:
  // About three commits of NoriKV 0.1.0: enough to keep a shard busy, and a tenth of the default timeout.
  static constexpr std::chrono::duration<double> horizon{0.5};

  [[nodiscard]] double decayed(Duration timeout, TimePoint now) const {
    return count_ * std::exp(-((now - counted_at_) / std::min(horizon, std::chrono::duration<double>{timeout} / 4)));
  }

  double count_ = 0;
  TimePoint counted_at_{};
};

/// Added to the recent writes of a shard, so that their number can grow. At the core's lowest pace they take 1.2 s.
inline constexpr std::size_t spare_writes = 24;

}  // namespace norikv::batch
