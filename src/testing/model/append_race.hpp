#pragma once

#include <norikv/testing/cluster.hpp>
#include <norikv/types.hpp>

#include "util/random.hpp"

namespace norikv::testing {

/// The race in which the real server loses writes: it reads the last index of a shard's log, and appends the write a
/// little later. A write that arrives in between takes the same index. Owner: the model of that log.
class AppendRace {
 public:
  AppendRace(const ClusterConfig& config, std::uint64_t seed);

  /// Returns when a write that arrives at `arrival` is appended to the log. Appends keep the order of arrival.
  [[nodiscard]] TimePoint append(TimePoint arrival);

 private:
  [[nodiscard]] Duration draw(TimePoint arrival);

  bool measured_;
  Duration window_;
  util::Random random_;
  TimePoint last_arrival_ = TimePoint::min();
  TimePoint last_append_ = TimePoint::min();
};

}  // namespace norikv::testing
