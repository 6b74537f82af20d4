#pragma once

#include <cstdint>
#include <memory>
#include <optional>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

#include <norikv/client.hpp>
#include <norikv/error.hpp>
#include <norikv/export.hpp>
#include <norikv/types.hpp>
#include <norikv/unique_function.hpp>

namespace norikv {

namespace detail {
class ThreadCheck;
}  // namespace detail

/// One replica of a shard, as the server reports it.
struct ShardReplica {
  std::string node_id;  ///< The server's own name for it, such as "node0-shard3"; not an address.
  bool leader = false;
};

/// A shard, as the server reports it.
struct ShardInfo {
  std::uint32_t id = 0;
  std::vector<ShardReplica> replicas;
};

/// Options of an administrative call.
struct AdminOptions {
  std::optional<Duration> timeout{};    ///< Overrides ClientOptions::timeout. Must be positive.
  std::optional<TimePoint> deadline{};  ///< Absolute deadline; the earlier of deadline and timeout applies.
  ScopeRef scope{};                     ///< Ending this scope cancels the operation.
};

using ShardInfoCallback = UniqueFunction<void(Result<ShardInfo>)>;

/// Handle to the cluster's Admin service, returned by `Client::admin()`. Cheap to copy, and may outlive the client:
/// calls then fail with `closed`. The rules of `Client` apply.
///
/// Neither call is retried after an unknown outcome; the error then has `maybe_applied` set. A shard id that is not
/// below `ClusterView::shards.size()` fails with `invalid_argument`, and nothing is sent.
class Admin {
 public:
  /// Asks the shard's leader to take a snapshot and compact its log. That produces no backup.
  /// Result: the shard, with the leader's replica.
  /// Errors: `not_found` if no responding node has the shard (a server creates a shard on first use of one of its
  /// keys); `unavailable` if a node that may have it could not be asked in time.
  ///
  /// A snapshot discards the writes that the server has not applied yet, even if it has just acknowledged them. The
  /// call therefore waits for this client's writes to the shard to complete, plus `WriteOptions::lane_settle`, and
  /// holds back new ones until it completes. Until the client has found or checked the number of shards, it does so for
  /// all shards. With `WriteOptions::combine`, it can pass earlier writes that still wait for another write of their
  /// key. If it must follow all earlier writes, start it from the callback of `Client::drain`.
  ///
  /// Pause other clients that write. Those that do not read back can report a discarded write as a success: other SDKs,
  /// clients with `Confirm::never`, and vector writes (stored in shard 0). Any other client sends such a write again,
  /// but it can then misread the shard's versions, and apply a later update twice.
  NORIKV_EXPORT Operation snapshot_shard(std::uint32_t shard, AdminOptions options, ShardInfoCallback callback) const;
  NORIKV_EXPORT Operation snapshot_shard(std::uint32_t shard, ShardInfoCallback callback) const;

  /// Asks the shard's leader to transfer the shard to another node. `node_id` is the server's name for that node
  /// (`NodeView::id`), not an address. The call is queued with this client's writes to the shard. Result: the shard, as
  /// the server reports it afterwards. Errors: `not_supported` from NoriKV 0.1.0; `invalid_argument` for an empty id.
  NORIKV_EXPORT Operation transfer_shard(std::uint32_t shard, std::string_view node_id, AdminOptions options,
                                         ShardInfoCallback callback) const;
  NORIKV_EXPORT Operation transfer_shard(std::uint32_t shard, std::string_view node_id,
                                         ShardInfoCallback callback) const;

 private:
  friend class Client;
  friend class detail::ThreadCheck;
  explicit Admin(std::weak_ptr<detail::ClientCore> core) noexcept : core_(std::move(core)) {}
  std::weak_ptr<detail::ClientCore> core_;
};

namespace detail {
[[nodiscard]] NORIKV_EXPORT std::string print_text(Print, const ShardReplica& replica);
[[nodiscard]] NORIKV_EXPORT std::string print_text(Print, const ShardInfo& shard);
}  // namespace detail

}  // namespace norikv
