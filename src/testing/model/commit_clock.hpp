#pragma once

#include <norikv/testing/cluster.hpp>
#include <norikv/types.hpp>

namespace norikv::testing {

/// The times at which a write reaches each stage.
struct CommitTimes {
  TimePoint appended;   ///< It is in the log.
  TimePoint committed;  ///< It is applied, and reads see it.
  TimePoint answered;   ///< The server notices and answers.
};

/// The real server's commit index advances on a 150 ms heartbeat tick, and a request polls for its commit every 50 ms.
/// So a write is answered 50, 100 or 150 ms after it was appended. A sequential writer starts each write just after a
/// tick and always waits 150 ms.
inline constexpr Duration heartbeat_tick = std::chrono::milliseconds{150};
inline constexpr Duration commit_poll = std::chrono::milliseconds{50};

/// The stages of a write that is in the log at `appended`, on a leader whose heartbeats started at `heartbeats`.
[[nodiscard]] CommitTimes commit_times(const ClusterConfig& config, TimePoint heartbeats, TimePoint appended);

}  // namespace norikv::testing
