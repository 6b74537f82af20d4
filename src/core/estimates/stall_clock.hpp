#pragma once

#include <chrono>
#include <cstddef>
#include <cstdint>
#include <optional>
#include <set>
#include <unordered_map>
#include <vector>

#include <norikv/types.hpp>

#include "core/estimates/transfer_detector.hpp"

namespace norikv::core {

/// The clock on which waiting for an answer is measured. It stops while the wait has a known cause other than a
/// failure:
///
/// - for everything, while the client itself is not running: its process is suspended, or its loop is blocked;
/// - for a link and the shards that have requests on it, while a slow transfer moves bytes (`TransferDetector`);
/// - for a shard, while it waits for a node that opens any shard and sends views.
///
/// The last two stop a shard's clock for at most `server::longest_opening` between two answers. The clock is
/// represented by how long it has been stopped so far. It must be checked every `interval` while anything waits.
class StallClock {
 public:
  /// Short against an attempt's timeout, and long enough that reading the counters of the connections costs nothing.
  static constexpr Duration interval = std::chrono::milliseconds{50};

  // --- readings ---

  [[nodiscard]] Duration stopped_for_client(TimePoint now) const { return paused_ + overdue(now); }
  [[nodiscard]] Duration stopped_for_link(std::size_t node, TimePoint now) const {
    return stopped_for_client(now) + (node < links_.size() ? links_[node].stopped : Duration{0});
  }
  [[nodiscard]] Duration stopped_for_shard(std::uint32_t shard, TimePoint now) const;
  /// The clock of the whole cluster stops whenever that of any shard does.
  [[nodiscard]] Duration stopped_for_cluster(TimePoint now) const { return stopped_for_client(now) + cluster_; }
  [[nodiscard]] bool is_transferring(std::size_t node, TimePoint now) const {
    return node < links_.size() && links_[node].detector.is_transferring(now);
  }

  // --- inputs ---

  [[nodiscard]] TransferDetector& link(std::size_t node);
  void on_answer(std::uint32_t shard);

  /// Schedules a check, unless one is scheduled.
  void start(TimePoint now) {
    if (!next_check_) next_check_ = now + interval;
  }
  [[nodiscard]] std::optional<TimePoint> next_check() const { return next_check_; }
  /// Performs the check that is due, after the links were sampled. `excused`: the shards whose clock stops.
  void check(const std::set<std::uint32_t>& excused, TimePoint now);

 private:
  /// For how long the client has not been running, judging by the lateness of the scheduled check.
  [[nodiscard]] Duration overdue(TimePoint now) const {
    return next_check_ && now > *next_check_ + interval ? now - (*next_check_ + interval) : Duration{0};
  }

  struct Link {
    TransferDetector detector;
    Duration stopped{};
  };
  struct Shard {
    Duration stopped{};
    Duration since_answer{};  // the part of `stopped` that came after the shard's last answer
  };

  std::optional<TimePoint> next_check_;
  Duration paused_{};
  Duration cluster_{};
  std::vector<Link> links_;                          // by node index
  std::unordered_map<std::uint32_t, Shard> shards_;  // those whose clock has ever stopped
};

}  // namespace norikv::core
