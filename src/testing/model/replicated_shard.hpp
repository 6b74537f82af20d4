#pragma once

#include <cstdint>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

#include <norikv/testing/cluster.hpp>
#include <norikv/types.hpp>

#include "testing/model/cluster_model.hpp"
#include "testing/model/commit_clock.hpp"
#include "testing/model/shard_store.hpp"

namespace norikv::testing {

/// One shard of profile replicated: a correctly working Raft group.
///
/// Committed data is on every replica, so one store represents all of them. Conditions and idempotency keys are checked
/// at commit, in log order, which makes them atomic. A leader change drops uncommitted writes. Owner: ReplicatedModel,
/// which runs the elections.
///
/// In profile electing the model checks conditions and idempotency keys, a leader change commits the uncommitted
/// writes, and the new leader's reads lag behind the store.
class ReplicatedShard {
 public:
  explicit ReplicatedShard(Profile profile) : electing_(profile == Profile::electing) {}

  /// Starts a new term with this leader. Uncommitted writes fail with NOT_LEADER and `hint`.
  void elect(NodeIndex leader, const std::string& hint, TimePoint now);
  /// The leader is gone; another one is to be elected at `successor_at`.
  void lose_leader(TimePoint successor_at, TimePoint now);
  /// The leader is frozen: nothing commits. Unless it resumes before, another one is to be elected at `successor_at`.
  void suspend(TimePoint successor_at, TimePoint now);
  void resume(TimePoint now);
  /// Reschedules the pending election.
  void postpone(TimePoint successor_at) { successor_at_ = successor_at; }

  [[nodiscard]] std::optional<NodeIndex> leader() const noexcept { return leader_; }
  [[nodiscard]] NodeIndex last_leader() const noexcept { return last_leader_; }
  [[nodiscard]] std::optional<TimePoint> successor_at() const noexcept { return successor_at_; }

  void propose(WriteId id, Write write, const ClusterConfig& config, TimePoint now);
  [[nodiscard]] WriteProgress poll(WriteId id, TimePoint now);
  void abandon(WriteId id, TimePoint now);

  /// Commits the writes that are due.
  void advance_to(TimePoint now);
  [[nodiscard]] const Entry* find(std::string_view key, TimePoint now);
  /// What the leader takes to be the entry.
  [[nodiscard]] const Entry* find_at_leader(std::string_view key, TimePoint now);
  /// Stores a value directly, bypassing the log.
  void seed(std::string_view key, std::string_view value, TimePoint now);

  [[nodiscard]] std::uint64_t applied_writes() const noexcept { return applied_writes_; }
  [[nodiscard]] std::uint64_t lost_writes() const noexcept { return lost_writes_; }
  [[nodiscard]] std::uint32_t max_overlapping() const noexcept { return max_overlapping_; }

 private:
  struct Proposal {
    WriteId id{};
    Write write;
    CommitTimes times;
    std::optional<Answer<Version>> result{};
    bool abandoned = false;
  };

  /// A write at the end of the log. A new leader applies it only when it commits a write of its own.
  struct Recent {
    std::string key;
    ShardStore before;  ///< Holds the entry that it replaced, if there was one.
    std::optional<NodeIndex> applied_by;
  };

  [[nodiscard]] Answer<Version> commit(Write& write, TimePoint at);
  /// Notes a write that is about to be committed.
  void note_recent(const Write& write, std::optional<NodeIndex> applied_by);
  [[nodiscard]] Version next_version() noexcept { return {electing_ ? 0 : term_, ++index_}; }
  void refuse_undecided(const std::string& hint, TimePoint now);

  bool electing_;
  std::optional<NodeIndex> leader_;
  NodeIndex last_leader_ = 0;
  std::optional<TimePoint> successor_at_;
  bool suspended_ = false;
  TimePoint heartbeats_{};
  std::uint64_t term_ = 0;
  std::uint64_t index_ = 0;
  ShardStore store_;
  StringMap<Version> idempotency_keys_;
  std::vector<Proposal> proposals_;  ///< In log order.
  std::vector<Recent> recent_;       ///< In log order.
  std::uint64_t applied_writes_ = 0;
  std::uint64_t lost_writes_ = 0;
  std::uint32_t max_overlapping_ = 0;
};

}  // namespace norikv::testing
