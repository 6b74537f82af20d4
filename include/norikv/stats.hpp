#pragma once

#include <array>
#include <cstddef>
#include <cstdint>
#include <string>
#include <string_view>
#include <vector>

#include <norikv/cluster.hpp>
#include <norikv/export.hpp>
#include <norikv/types.hpp>

namespace norikv {

/// A histogram of durations: four buckets per power of two, from 1 microsecond to over an hour.
struct LatencyHistogram {
  static constexpr std::size_t bucket_count = 132;
  std::array<std::uint64_t, bucket_count> buckets{};
  std::uint64_t count = 0;
  Duration sum{};
  Duration max{};

  /// The `q` quantile (0 to 1), overestimated by at most 25 %; 0 without samples.
  [[nodiscard]] NORIKV_EXPORT Duration quantile(double q) const noexcept;
  /// The arithmetic mean; 0 without samples.
  [[nodiscard]] Duration mean() const noexcept {
    return count == 0 ? Duration{0} : sum / static_cast<std::int64_t>(count);
  }
  /// The upper bound of a bucket, exclusive.
  [[nodiscard]] static NORIKV_EXPORT Duration upper_bound(std::size_t bucket) noexcept;
};

/// A node's circuit breaker (RetryOptions::breaker).
enum class BreakerState : std::uint8_t {
  closed,     ///< Requests go to the node.
  open,       ///< Requests go to other nodes where possible.
  half_open,  ///< One request tries the node.
};

/// The enumerator's name.
[[nodiscard]] constexpr std::string_view to_string(BreakerState state) noexcept {
  switch (state) {
    case BreakerState::closed:
      return "closed";
    case BreakerState::open:
      return "open";
    case BreakerState::half_open:
      return "half_open";
  }
  return "unknown";
}

/// Statistics of one node since it was added. A node that is removed and added again keeps its counters, unless 64
/// other nodes were removed in between.
struct NodeStats {
  std::string node;  ///< Its address, as configured.
  NodeHealth health = NodeHealth::unknown;
  BreakerState breaker = BreakerState::closed;
  std::size_t in_flight = 0;   ///< Now: requests in flight to it, abandoned ones included.
  std::size_t ghosts = 0;      ///< Now: the abandoned requests among `in_flight`.
  std::size_t queued = 0;      ///< Now: operations waiting for a request slot (LimitOptions::in_flight_per_node).
  std::uint64_t attempts = 0;  ///< Requests sent to it.
  std::uint64_t failures = 0;  ///< Attempts that failed or were abandoned.
  LatencyHistogram latency;    ///< Of requests that it answered, whatever the answer.
};

/// Counters since the client was created; fields marked "Now" are gauges. The snapshot is not atomic across fields.
struct Stats {
  std::uint64_t submitted = 0;               ///< Operations accepted.
  std::uint64_t succeeded = 0;               ///< Operations that ended with a value.
  std::uint64_t failed = 0;                  ///< Operations that ended with an error, refused ones included.
  std::uint64_t overloaded = 0;              ///< Part of `failed`: rejected because of a limit.
  std::uint64_t cancelled = 0;               ///< Part of `failed`: cancelled.
  std::uint64_t deadline_exceeded = 0;       ///< Part of `failed`: timed out.
  std::uint64_t maybe_applied = 0;           ///< Part of `failed`: writes with an unknown outcome.
  std::uint64_t attempts = 0;                ///< Requests handed to the transport, probes included.
  std::uint64_t retries = 0;                 ///< Part of `attempts`: after a failed attempt, or beside a slow one.
  std::uint64_t not_leader = 0;              ///< NOT_LEADER answers.
  std::uint64_t probes = 0;                  ///< The client's own searches for a leader or for the number of shards.
  std::uint64_t leader_changes = 0;          ///< Changes of a shard's known leader.
  std::uint64_t views = 0;                   ///< Topology views received.
  std::uint64_t stream_reconnects = 0;       ///< Topology streams that were opened again.
  std::uint64_t write_collisions = 0;        ///< See WarningKind::write_collision.
  std::uint64_t lanes_settling = 0;          ///< Times a shard's next write was delayed because an outcome was unknown.
  std::size_t operations = 0;                ///< Now: operations whose callback has not run yet.
  std::size_t bytes = 0;                     ///< Now: total size of their keys and values.
  LatencyHistogram reads;                    ///< Latency of successful reads, from submission to completion.
  LatencyHistogram writes;                   ///< Latency of successful writes, from submission to completion.
  std::uint64_t hints_followed = 0;          ///< Leader hints that were followed.
  std::uint64_t joined_probes = 0;           ///< Parallel leader probes (RetryOptions::join_probe_after).
  std::uint64_t hedges = 0;                  ///< Hedged read requests (RetryOptions::hedge_after).
  std::uint64_t budget_waits = 0;            ///< Retries delayed by RetryOptions::budget.
  std::uint64_t breaker_opens = 0;           ///< Times a node's breaker opened.
  std::uint64_t moved_attempts = 0;          ///< Requests sent again because the leader had changed.
  std::uint64_t shard_count_mismatches = 0;  ///< See WarningKind::shard_count_mismatch.
  std::vector<NodeStats> nodes;              ///< One per node of `cluster()`, in the same order.
  std::uint64_t confirmations = 0;           ///< Part of `attempts`: the reads of writes (AttemptReason::confirm).
  std::uint64_t lost_writes_repeated = 0;    ///< Times a lost write, or an unconfirmed repeatable one, was sent again.
  /// Times a put or remove was sent again because another write had replaced it within its commit.
  std::uint64_t replaced_writes_repeated = 0;
  /// Puts and removes that were found replaced, were not sent again, and have failed with `Error::maybe_applied`.
  std::uint64_t replaced_writes_given_up = 0;
  /// Conditional writes that were found to overwrite another client's write.
  std::uint64_t overwrites_detected = 0;
  /// Part of `overwrites_detected`: the client has corrected its write, so that the other one was not lost.
  std::uint64_t overwrites_repaired = 0;
};

namespace detail {
[[nodiscard]] NORIKV_EXPORT std::string print_text(Print, const LatencyHistogram& latency);
[[nodiscard]] NORIKV_EXPORT std::string print_text(Print, const NodeStats& node);
[[nodiscard]] NORIKV_EXPORT std::string print_text(Print, const Stats& stats);
}  // namespace detail

}  // namespace norikv
