#pragma once

#include <cstdint>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

#include <norikv/testing/cluster.hpp>
#include <norikv/types.hpp>

#include "testing/model/append_race.hpp"
#include "testing/model/cluster_model.hpp"
#include "testing/model/commit_clock.hpp"
#include "testing/model/shard_store.hpp"

namespace norikv::testing {

/// One shard on one server of profile norikv: a Raft group of one over a store, with the race that loses writes.
///
/// A write that takes the index of an earlier one (`AppendRace`) overwrites it in the log; both are acknowledged.
/// Owner: NorikvModel.
class NorikvShard {
 public:
  /// Creates the Raft group, on the shard's first request. If `leads_at` is nullopt, it never elects a leader.
  void create(std::optional<TimePoint> leads_at, const AppendRace& race);
  /// Simulates a killed process: the Raft log is lost; the data survives, but without TTLs.
  void crash(TimePoint now);

  [[nodiscard]] bool created() const noexcept { return race_.has_value(); }
  [[nodiscard]] bool leads(TimePoint now) const noexcept { return created() && leads_at_ && *leads_at_ <= now; }

  /// Applies the writes that are committed by `now`.
  void advance_to(TimePoint now);

  void propose(WriteId id, Write write, const ClusterConfig& config, TimePoint now);
  /// `write` gets the proposed write once it is answered OK, so that its idempotency key can be remembered.
  [[nodiscard]] WriteProgress poll(WriteId id, TimePoint now, Write& write);
  void abandon(WriteId id, TimePoint now);

  [[nodiscard]] const Entry* find(std::string_view key, TimePoint now);
  /// Discards the latest write if the real server would not have applied it yet. It applies a write some milliseconds
  /// after acknowledging it, and a snapshot in between truncates it from the log.
  void take_snapshot(TimePoint now);
  /// Stores a value directly, bypassing the log, as if it were already on disk.
  void seed(std::string_view key, std::string_view value);

  [[nodiscard]] std::int64_t index_offset() const noexcept { return index_offset_; }
  [[nodiscard]] std::uint64_t applied_writes() const noexcept { return applied_writes_; }
  [[nodiscard]] std::uint64_t lost_writes() const noexcept { return lost_writes_; }
  [[nodiscard]] std::uint32_t max_overlapping() const noexcept { return max_overlapping_; }

 private:
  struct Proposal {
    WriteId id{};
    Write write;
    std::uint64_t index = 0;
    CommitTimes times;
    bool overwritten = false;  ///< A later write took the same index before this one was appended.
    bool done = false;         ///< Applied, or skipped because it was overwritten.
    bool abandoned = false;
  };

  /// What the latest write replaced.
  struct Replaced {
    std::string key;
    std::optional<ShardStore::Stored> stored;
    TimePoint at{};
  };

  void apply(const Write& write, TimePoint at);

  std::optional<AppendRace> race_;  ///< None = not created.
  std::optional<TimePoint> leads_at_;
  std::uint64_t last_index_ = 0;   ///< Last index of the log; reset by a restart.
  std::uint64_t sequence_ = 0;     ///< Sequence number of the store; survives a restart.
  std::int64_t index_offset_ = 0;  ///< Between the two, for the latest write that was applied.
  ShardStore store_;
  std::vector<Proposal> proposals_;  ///< In order of arrival, which is the order of commit.
  std::optional<Replaced> replaced_;
  std::uint64_t applied_writes_ = 0;
  std::uint64_t lost_writes_ = 0;
  std::uint32_t max_overlapping_ = 0;
};

}  // namespace norikv::testing
