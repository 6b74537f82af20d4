#pragma once

#include <cstdint>
#include <memory>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

#include <norikv/cluster.hpp>
#include <norikv/error.hpp>
#include <norikv/export.hpp>
#include <norikv/options.hpp>
#include <norikv/testing/faults.hpp>
#include <norikv/types.hpp>

// The ephemeral cluster: library norikv-testing, for tests of programs that use the client.
namespace norikv::testing {

/// Which server is imitated.
enum class Profile : std::uint8_t {
  norikv,  ///< The real server 0.1.0 with all its quirks: lazy shards, lost overlapping writes, no hints.
  /// An ideal cluster: one leader per shard, atomic conditions, replicated idempotency keys, hints. One running
  /// node is enough for a leader: quorums are not imitated. Its replies say that it keeps every write, so clients
  /// do not read their writes back.
  replicated,
  /// The server 0.1.0 as it behaves if its nodes elect leaders: as `replicated`, but versions have term 0, there are no
  /// hints, and each node checks conditions and idempotency keys for itself, on arrival. A deposed leader answers
  /// NOT_LEADER to its uncommitted writes, which are stored nevertheless. Until its successor commits a write, reads
  /// miss these and the last committed one.
  electing,
};

[[nodiscard]] constexpr std::string_view to_string(Profile profile) noexcept {
  if (profile == Profile::electing) return "electing";
  return profile == Profile::norikv ? "norikv" : "replicated";
}

/// Behaviour of the Vector service, which is served by the leader of shard 0.
enum class VectorService : std::uint8_t {
  none,     ///< Not registered, as on the real server 0.1.0: UNIMPLEMENTED without a message.
  working,  ///< Stores vectors and finds the nearest exactly, whatever the type of the index.
  /// Like the real server's implementation if it were registered: writes are acknowledged and discarded, reads fail
  /// with "not yet implemented".
  not_implemented_yet,
};

/// Which writes are acknowledged and lost (profile norikv).
enum class WriteLoss : std::uint8_t {
  /// Always the earlier of two that reach one shard within `ClusterConfig::overlap_window`.
  within_window,
  /// At the rates measured on the real server. The earlier of two writes to one shard is lost in 85 % of cases if they
  /// arrive together, 50 % at 1 ms apart, 15 % at 2 ms, 2 % at 5 ms, and never from 10 ms on. In longer bursts the same
  /// rates apply at half these intervals.
  measured,
};

/// The nodes' certificate and key, as PEM text. Nodes are dialled as 127.0.0.1, so either the certificate must include
/// that address or the client must set `TlsOptions::server_name`.
struct ServerTls {
  std::string certificate;
  std::string key;
  /// CA certificates for verifying clients. Empty = no client certificate is requested.
  std::string client_ca{};
};

/// Requests and topology streams must carry one of these tokens, or they fail with UNAUTHENTICATED.
struct RequiredTokens {
  std::vector<std::string> accepted;  ///< Empty = every token is rejected.
  std::string metadata_key = "authorization";
  std::string prefix = "Bearer ";  ///< In front of the token.
};

/// Reply formats that vary between servers; a client should accept them all. The defaults match the real server.
struct AnswerShapes {
  enum class HintKey : std::uint8_t { leader_hint, x_norikv_leader };
  enum class HintBlock : std::uint8_t { trailing, initial };
  enum class HintForm : std::uint8_t { address, replica_id };
  enum class NotLeader : std::uint8_t { unavailable, failed_precondition };
  enum class MissingKey : std::uint8_t { without_version, not_found };
  enum class RemoveCondition : std::uint8_t { ignored, enforced };
  enum class ConsistencyNames : std::uint8_t { server, sdk };

  // Leader hints (profile replicated; the Vector service has its own).
  HintKey hint_key = HintKey::leader_hint;           ///< `leader-hint` or `x-norikv-leader`.
  HintBlock hint_block = HintBlock::trailing;        ///< The metadata block that carries it.
  HintForm hint_form = HintForm::address;            ///< "127.0.0.1:7447" or "node0-shard17".
  NotLeader not_leader = NotLeader::unavailable;     ///< The status of NOT_LEADER.
  MissingKey missing = MissingKey::without_version;  ///< Status of a Get for a missing key: OK or NOT_FOUND.
  /// Whether Delete enforces its condition. Profile replicated always does.
  RemoveCondition remove_condition = RemoveCondition::ignored;
  /// `server`: strong, eventual, bounded_staleness. `sdk`: lease, linearizable, stale_ok. All others are refused.
  ConsistencyNames consistency_names = ConsistencyNames::server;
};

/// Cluster settings. All nodes run in this process and listen on 127.0.0.1.
struct ClusterConfig {
  std::uint32_t nodes = 1;
  std::uint32_t total_shards = 4;
  Profile profile = Profile::norikv;
  /// The first node's port; the others follow. 0 = any free ports.
  std::uint16_t port = 0;
  /// A write takes one to three steps of 50 ms to commit, as on the real server. Off: it commits at once (profile
  /// norikv: after `overlap_window`).
  bool commit_delay = false;
  /// How long a shard answers NOT_LEADER after its first request (profile norikv); how long it has no leader after its
  /// leader's node was stopped, and how long a frozen leader is waited for (profile replicated).
  Duration election = std::chrono::milliseconds{300};
  /// Two writes that reach one shard within this time are both acknowledged and only the later one is applied (profile
  /// norikv with `WriteLoss::within_window`). It is the time between reading the log's last index and appending, so no
  /// write takes less. 0 = none is lost.
  Duration overlap_window = std::chrono::milliseconds{5};
  /// How often a topology stream repeats its view.
  Duration view_interval = std::chrono::seconds{1};
  VectorService vectors = VectorService::none;
  std::optional<ServerTls> tls{};          ///< None = plain text.
  std::optional<RequiredTokens> tokens{};  ///< None = no token is required.
  AnswerShapes shapes{};
  WriteLoss write_loss = WriteLoss::within_window;
  /// Seed for `WriteLoss::measured`.
  std::uint64_t random_seed = 1;
  /// How long a node takes to open a shard other than 0 after each start (profiles norikv and electing). Each get, put
  /// or remove that finds the shard closed opens it for itself; the work is lost if the request ends earlier. A
  /// client's close waits for its openings, so `stop` the node first if this time is long.
  Duration opening{0};
};

/// A running cluster. [any thread] Stops when it is destroyed. If a fault or a change other than `restart` names a node
/// or shard that does not exist, it prints a message and aborts, because the test would pass without that fault.
class Cluster {
 public:
  /// Returns when every node answers.
  /// Error: `invalid_argument` naming the field, or `unavailable` when a port is taken (it names the port).
  [[nodiscard]] static NORIKV_EXPORT Result<Cluster> start(ClusterConfig config = {});
  NORIKV_EXPORT Cluster(Cluster&&) noexcept;
  NORIKV_EXPORT Cluster& operator=(Cluster&&) noexcept;
  NORIKV_EXPORT ~Cluster();

  /// "127.0.0.1:port" of each node, in order.
  [[nodiscard]] NORIKV_EXPORT std::vector<std::string> addresses() const;
  [[nodiscard]] NORIKV_EXPORT const ClusterConfig& config() const noexcept;
  /// Default options with the cluster's nodes and number of shards. Like the two URLs, they contain no TLS settings and
  /// no token, even if the nodes require them.
  [[nodiscard]] NORIKV_EXPORT ClientOptions client_options() const;
  /// "norikv://127.0.0.1:port,...?shards=N", for `Client::from_url`. Append further parameters with "&".
  [[nodiscard]] NORIKV_EXPORT std::string url() const;
  /// "norikv://127.0.0.1:port,...", without parameters. The client learns the number of shards from the cluster.
  /// A single node begins with a record of that number, so no client has to search for it.
  /// Append the first parameter with "?".
  [[nodiscard]] NORIKV_EXPORT std::string plain_url() const;

  /// Stores a value directly on every node, bypassing the network and all faults, as if it predated the start. A shard
  /// that has had no request yet still holds its election on the first one.
  NORIKV_EXPORT void seed(std::string_view key, std::string_view value);
  /// The stored value (in profile norikv on node 0); unset if the key is missing or
  /// expired.
  [[nodiscard]] NORIKV_EXPORT std::optional<std::string> stored(std::string_view key) const;

  /// The node that leads a shard; none while there is no leader (or, in profile norikv, before its first request).
  [[nodiscard]] NORIKV_EXPORT std::optional<std::uint32_t> leader(std::uint32_t shard) const;
  /// Makes a node the leader of a shard at once; profile replicated pushes views. False if that node is not running,
  /// and in profile norikv.
  NORIKV_EXPORT bool move_leader(std::uint32_t shard, std::uint32_t node);

  /// Stops a node as if its process were killed: connections break and the port is closed. Profile norikv: its data is
  /// kept, put versions restart at 1, and TTLs are lost. Profile replicated: its shards elect new leaders after
  /// `election`. Blocks until the port is closed and the node has fully stopped. No effect on a stopped node.
  NORIKV_EXPORT void stop(std::uint32_t node);
  /// Restarts a stopped node on its port, with the current certificates and tokens. It accepts connections when this
  /// returns. Returns false if the port is taken or the node does not exist; true if the node was already running.
  NORIKV_EXPORT bool restart(std::uint32_t node);
  /// The node accepts connections and requests, and stays silent until `thaw`: held requests are executed then, unless
  /// the client has abandoned them meanwhile. Profile replicated: after `election` others lead its shards, and it thaws
  /// as a follower. With newer versions of gRPC it still ends requests at their deadline
  /// (docs/reference.md#versions-of-grpc).
  NORIKV_EXPORT void freeze(std::uint32_t node);
  NORIKV_EXPORT void thaw(std::uint32_t node);

  /// Makes all nodes, or only `reporter`, report a member in this state from now on, and pushes their views. Any id
  /// will do; it needs no node. The cluster's own nodes are "node0", "node1" and so on: unless set here, the others
  /// report them in their next view as suspected while frozen, and as failed while stopped.
  NORIKV_EXPORT void set_member(std::string_view id, MemberState state, std::optional<std::uint32_t> reporter = {});

  // Faults. Each lasts until the returned object is healed or destroyed. Several may be active at once: delays add up,
  // and among faults that determine the reply the oldest matching one wins, so faults with `times` apply in sequence.

  /// Delays the processing of each matching request. Later requests are not blocked by it.
  [[nodiscard]] NORIKV_EXPORT Fault delay(ClampedDuration time, Requests requests = {});
  /// The node reads a request's body `pause` after its headers; until then, data beyond the flow-control window (64
  /// KiB) stays in the client. `Requests::key` must be unset, because the key is in the body.
  [[nodiscard]] NORIKV_EXPORT Fault read_slowly(ClampedDuration pause, Requests requests = {});
  /// Resets the connection instead of replying, which also fails all other requests in flight on it.
  [[nodiscard]] NORIKV_EXPORT Fault drop_connection(Moment moment, Requests requests = {});
  /// Sends `reply` instead of the normal reply. See `replies` for common ones.
  [[nodiscard]] NORIKV_EXPORT Fault reply_with(ScriptedReply reply, Requests requests = {});
  /// Compresses replies with gzip. Each is padded with a 1 KiB unknown field, because a message is only compressed if
  /// that makes it smaller.
  [[nodiscard]] NORIKV_EXPORT Fault compress_replies(Requests requests = {});

  /// The shard acknowledges puts and removes and stores none, like one of the real server whose log is too large.
  [[nodiscard]] NORIKV_EXPORT Fault drop_writes(std::uint32_t shard);

  /// Lowers the epoch in the node's views by `by` (not below 0). A view is pushed now, and another on healing.
  [[nodiscard]] NORIKV_EXPORT Fault set_epoch_back(std::uint32_t node, std::uint64_t by);
  /// The node reports the id of node `other` as its own in its views.
  [[nodiscard]] NORIKV_EXPORT Fault claim_id(std::uint32_t node, std::uint32_t other);

  /// Partitions a node from its clients only: it keeps running, keeps its shards, and executes requests it has
  /// received.
  [[nodiscard]] NORIKV_EXPORT Fault isolate(std::uint32_t node, Isolation how = Isolation::silent);

  /// The node sends GOAWAY on its connections, as in a graceful shutdown: accepted requests continue, and new ones need
  /// a new connection. A request that races with the GOAWAY may fail with CANCELLED without being executed.
  NORIKV_EXPORT void go_away(std::uint32_t node);
  /// Ends the node's topology streams with OK: all that `Counters::watches` has counted, even if not yet open.
  NORIKV_EXPORT void end_streams(std::uint32_t node);

  /// Replaces the certificates; each node uses them from its next restart. Error: `invalid_argument`, naming the field.
  [[nodiscard]] NORIKV_EXPORT Result<void> set_tls(ServerTls tls);
  /// Which tokens are accepted from now on; none = no token is required. Topology streams that are open stay open.
  NORIKV_EXPORT void require_tokens(std::optional<RequiredTokens> tokens);

  /// Totals over all nodes since the start. They omit the requests for the keys that a client writes for itself.
  struct Counters {
    std::uint64_t puts = 0;
    std::uint64_t gets = 0;  ///< Without the reads with which a client finds or checks the number of shards.
    std::uint64_t removes = 0;
    std::uint64_t watches = 0;
    std::uint64_t not_leader = 0;  ///< NOT_LEADER answers.
    std::uint64_t applied_writes = 0;
    std::uint64_t lost_writes = 0;      ///< Acknowledged and never applied.
    std::uint64_t connections = 0;      ///< TCP connections that carried at least one request (distinct peers).
    std::uint64_t vectors = 0;          ///< Requests to the Vector service, even if it is disabled.
    std::uint64_t unauthenticated = 0;  ///< Refused because of their token.
    std::uint64_t openings = 0;         ///< Openings of shards that were begun; 0 without `ClusterConfig::opening`.
    std::uint64_t overlapping_openings = 0;  ///< Begun while the node was already opening that shard.
    std::uint64_t cancelled_openings = 0;  ///< Their request ended first, which can damage a shard of the real server.
  };
  [[nodiscard]] NORIKV_EXPORT Counters counters() const;
  /// Peak number of concurrent writes to one shard. A write counts from admission until its reply is due, even if the
  /// client abandoned it. A write that commits immediately overlaps with no other.
  [[nodiscard]] NORIKV_EXPORT std::uint32_t max_overlapping_writes(std::uint32_t shard) const;
  /// The same for vector writes.
  [[nodiscard]] NORIKV_EXPORT std::uint32_t max_overlapping_vector_writes() const;

 private:
  struct Impl;
  explicit Cluster(std::shared_ptr<Impl> impl) noexcept;
  std::shared_ptr<Impl> impl_;  ///< Faults hold weak references.
};

}  // namespace norikv::testing
