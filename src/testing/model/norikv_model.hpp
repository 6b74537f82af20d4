#pragma once

#include <cstdint>
#include <optional>
#include <string>
#include <string_view>
#include <unordered_map>
#include <vector>

#include "testing/model/cluster_model.hpp"
#include "testing/model/norikv_shard.hpp"

namespace norikv::testing {

/// Profile norikv: imitates NoriKV 0.1.0, including its defects. Nodes are independent, and with more than one node no
/// shard ever elects a leader. Owner: the engine.
class NorikvModel final : public ClusterModel {
 public:
  NorikvModel(ModelConfig config, TimePoint now);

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
  bool move_leader(std::uint32_t, NodeIndex, TimePoint) override { return false; }
  void seed(std::string_view key, std::string_view value, TimePoint now) override;
  std::optional<std::string> stored(std::string_view key, TimePoint now) override;
  [[nodiscard]] std::int64_t index_offset(NodeIndex node, std::string_view key) const override;

  void stop(NodeIndex node, TimePoint now) override;
  void restart(NodeIndex node, TimePoint now) override;
  // Freezing does not stop the model's time: work that became due meanwhile is complete when the node thaws.
  void freeze(NodeIndex, TimePoint) override {}
  void thaw(NodeIndex, TimePoint) override {}

  std::uint64_t applied_writes(TimePoint now) override;
  std::uint64_t lost_writes() const override;
  std::uint32_t max_overlapping_writes(std::uint32_t shard) const override;

 private:
  struct Node {
    bool running = true;
    TimePoint started{};
    std::unordered_map<std::uint32_t, NorikvShard> shards;  ///< Shards that had a request or were seeded.
    StringMap<Version> idempotency_keys;                    ///< For all keys and both kinds of write; in memory only.
  };

  void boot(Node& node, TimePoint now);
  void create(NorikvShard& shard, TimePoint leads_at);
  /// Returns the shard, creating it on its first request.
  NorikvShard& touch(Node& node, std::uint32_t shard, TimePoint now);
  [[nodiscard]] std::uint32_t shard_of_key(std::string_view key) const;

  ModelConfig config_;
  std::vector<Node> nodes_;
  util::Random seeds_;  ///< Generates a seed for each new shard.
  std::uint64_t last_write_ = 0;
};

}  // namespace norikv::testing
