#pragma once

#include <cstdint>
#include <functional>
#include <memory>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

#include <norikv/testing/cluster.hpp>
#include <norikv/types.hpp>

#include "testing/model/refusal.hpp"
#include "wire/wire.hpp"

namespace norikv::testing {

using NodeIndex = std::uint32_t;

enum class WriteKind : std::uint8_t { put, remove };

/// The actual outcome of a write, which a test can compare with the result that the client reported.
struct WriteFate {
  std::uint32_t applied = 0;  ///< How often it took effect.
  std::uint64_t place = 0;    ///< The value of `clock` when it last took effect.
  TimePoint at{};             ///< The server's time at that moment; the TTL starts here.
  std::function<std::uint64_t()> clock{};

  void took_effect(TimePoint when) {
    ++applied;
    at = when;
    if (clock) place = clock();
  }
};

/// A request to write, as it arrived.
struct Write {
  WriteKind kind = WriteKind::put;
  std::string key;
  std::string value{};
  std::optional<Duration> ttl{};
  std::string idempotency_key{};
  std::optional<Version> if_match{};
  std::shared_ptr<WriteFate> fate{};  ///< Null = not recorded.
  bool dropped = false;               ///< Its shard acknowledges it without storing it.
  bool if_absent = false;             ///< See `wire::if_absent_field`. Only the profile `replicated` checks it.
};

enum class WriteId : std::uint64_t {};

/// Identifies a pending write.
struct WriteTicket {
  NodeIndex node = 0;
  std::uint32_t shard = 0;
  WriteId id{};
};

/// The answer to a write, or when to poll again (an event may complete it earlier).
struct WriteProgress {
  std::optional<Answer<Version>> answer;
  TimePoint ask_again{};
};

/// An admitted write: either answered immediately (a repeated idempotency key) or pending.
struct WriteStart {
  std::optional<Version> repeated;
  WriteTicket ticket{};
};

/// Models what each node of a cluster answers and when, without a network, thread or clock.
/// Owned by the engine, which serialises all calls; a simulation can drive it too. `now` must never decrease,
/// and the caller must not send requests to stopped or frozen nodes.
class ClusterModel {
 public:
  virtual ~ClusterModel() = default;

  /// A read or write opens its shard at once. `Openings` makes that take time.
  virtual bool is_open(NodeIndex node, std::uint32_t shard) const = 0;
  virtual void open(NodeIndex node, std::uint32_t shard, TimePoint now) = 0;

  virtual Answer<WriteStart> begin_write(NodeIndex node, Write write, TimePoint now) = 0;
  /// The ticket becomes invalid once the answer has been returned.
  virtual WriteProgress poll_write(const WriteTicket& ticket, TimePoint now) = 0;
  /// The client has abandoned the request. The write itself is not cancelled.
  virtual void abandon_write(const WriteTicket& ticket, TimePoint now) = 0;

  virtual Answer<std::optional<Entry>> read(NodeIndex node, std::string_view key, std::string_view consistency,
                                            TimePoint now) = 0;

  /// The topology view that the node reports. The epoch increases whenever a new view is due.
  virtual wire::View view(NodeIndex node, TimePoint now) = 0;
  virtual std::uint64_t view_epoch(NodeIndex node, TimePoint now) = 0;
  /// When the node's next view is due, unless an event causes one earlier.
  virtual TimePoint next_view(NodeIndex node, TimePoint now) = 0;

  /// Answers Admin.SnapshotShard.
  virtual Answer<wire::Shard> snapshot_shard(NodeIndex node, std::uint32_t shard, TimePoint now) = 0;

  virtual std::optional<NodeIndex> leader(std::uint32_t shard, TimePoint now) = 0;
  virtual bool move_leader(std::uint32_t shard, NodeIndex node, TimePoint now) = 0;

  virtual void seed(std::string_view key, std::string_view value, TimePoint now) = 0;
  virtual std::optional<std::string> stored(std::string_view key, TimePoint now) = 0;
  /// By how much the index that a read of the key's shard reports exceeds that of the write's acknowledgement.
  [[nodiscard]] virtual std::int64_t index_offset(NodeIndex /*node*/, std::string_view /*key*/) const { return 0; }

  virtual void stop(NodeIndex node, TimePoint now) = 0;
  virtual void restart(NodeIndex node, TimePoint now) = 0;
  virtual void freeze(NodeIndex node, TimePoint now) = 0;
  virtual void thaw(NodeIndex node, TimePoint now) = 0;

  virtual std::uint64_t applied_writes(TimePoint now) = 0;
  virtual std::uint64_t lost_writes() const = 0;
  virtual std::uint32_t max_overlapping_writes(std::uint32_t shard) const = 0;
};

struct ModelConfig {
  ClusterConfig cluster;
  std::vector<std::uint16_t> ports;  ///< One per node.
};

[[nodiscard]] std::unique_ptr<ClusterModel> make_model(ModelConfig config, TimePoint now);

// Names that the profiles share.
[[nodiscard]] std::string node_id(NodeIndex node);                          ///< "node1"
[[nodiscard]] std::string replica_id(NodeIndex node, std::uint32_t shard);  ///< "node1-shard3"
[[nodiscard]] std::string local_address(std::uint32_t port);                ///< "127.0.0.1:7447"

}  // namespace norikv::testing
