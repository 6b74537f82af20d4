#pragma once

#include <cstdint>
#include <map>
#include <optional>
#include <set>
#include <string>
#include <string_view>
#include <vector>

#include "testing/model/cluster_model.hpp"
#include "testing/model/replicated_shard.hpp"

namespace norikv::testing {

/// Profile replicated: a cluster that works as specified. Every node has a replica of every shard, and one of them
/// leads. Followers serve reads whose consistency level allows it, and otherwise return a leader hint. Quorums are not
/// modelled: one running node is enough to elect a leader. Owner: the engine.
///
/// Also profile electing, which has the same elections, and nodes that answer like those of profile norikv.
class ReplicatedModel final : public ClusterModel {
 public:
  ReplicatedModel(ModelConfig config, TimePoint now);

  bool is_open(NodeIndex node, std::uint32_t shard) const override;
  void open(NodeIndex node, std::uint32_t shard, TimePoint now) override;
  Answer<WriteStart> begin_write(NodeIndex node, Write write, TimePoint now) override;
  WriteProgress poll_write(const WriteTicket& ticket, TimePoint now) override;
  void abandon_write(const WriteTicket& ticket, TimePoint now) override;
  Answer<std::optional<Entry>> read(NodeIndex node, std::string_view key, std::string_view consistency,
                                    TimePoint now) override;

  wire::View view(NodeIndex node, TimePoint now) override;
  std::uint64_t view_epoch(NodeIndex node, TimePoint now) override;
  TimePoint next_view(NodeIndex node, TimePoint now) override;
  Answer<wire::Shard> snapshot_shard(NodeIndex node, std::uint32_t shard, TimePoint now) override;

  std::optional<NodeIndex> leader(std::uint32_t shard, TimePoint now) override;
  bool move_leader(std::uint32_t shard, NodeIndex node, TimePoint now) override;
  void seed(std::string_view key, std::string_view value, TimePoint now) override;
  std::optional<std::string> stored(std::string_view key, TimePoint now) override;

  void stop(NodeIndex node, TimePoint now) override;
  void restart(NodeIndex node, TimePoint now) override;
  void freeze(NodeIndex node, TimePoint now) override;
  void thaw(NodeIndex node, TimePoint now) override;

  std::uint64_t applied_writes(TimePoint now) override;
  std::uint64_t lost_writes() const override;
  std::uint32_t max_overlapping_writes(std::uint32_t shard) const override;

 private:
  struct Node {
    bool running = true;
    bool frozen = false;
    TimePoint started{};
    std::uint64_t changes_before = 0;  ///< `changes_` when it started.
    // Profile electing.
    std::set<std::uint32_t> open{0};
    StringMap<Version> idempotency_keys{};
    std::map<WriteId, std::string> unanswered{};  ///< Idempotency keys that are recorded with the answer.
  };

  /// Runs the elections that are due. Call it before reading or changing leaders.
  void advance_to(TimePoint now);
  void hold_elections(TimePoint now);
  [[nodiscard]] std::optional<NodeIndex> successor(const ReplicatedShard& shard) const;
  void start_node(Node& node, TimePoint now);
  /// Reschedules elections that had no candidate. Called when a node restarts or thaws.
  void retry_elections(TimePoint now);

  [[nodiscard]] bool electing() const noexcept { return config_.cluster.profile == Profile::electing; }
  /// Takes the condition and the idempotency key out of a write, so that the node handles them and not the log.
  [[nodiscard]] Answer<void> check_on_arrival(const WriteTicket& ticket, Write& write, TimePoint now);
  [[nodiscard]] std::uint32_t shard_of_key(std::string_view key) const;
  /// The leader hint for a shard; empty if it has no leader.
  [[nodiscard]] std::string hint(std::uint32_t shard) const;
  [[nodiscard]] std::string hint_at(std::uint32_t shard, NodeIndex leader) const;

  ModelConfig config_;
  std::vector<Node> nodes_;
  std::vector<ReplicatedShard> shards_;
  std::optional<TimePoint> next_election_;
  std::uint64_t changes_ = 0;  ///< Counts the changes that are visible in topology views.
  std::uint64_t last_write_ = 0;
};

}  // namespace norikv::testing
