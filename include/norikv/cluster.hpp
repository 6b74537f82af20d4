#pragma once

#include <cstdint>
#include <memory>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

#include <norikv/error.hpp>
#include <norikv/export.hpp>
#include <norikv/persistent_vector.hpp>
#include <norikv/types.hpp>

namespace norikv {

/// A node's health, as seen by this client.
enum class NodeHealth : std::uint8_t {
  unknown,  ///< No contact yet.
  up,       ///< It answers.
  suspect,  ///< Its topology stream is silent, or just broke.
  /// Connecting to it fails, the check of its connection goes unanswered, its topology stream breaks twice with no
  /// answer in between, or it has been silent for twice `ConnectionOptions::silence`. It leads no shard. Silence alone
  /// does not count for `ClientOptions::fail_fast`.
  down,
};

[[nodiscard]] NORIKV_EXPORT std::string_view to_string(NodeHealth health) noexcept;

/// A node, either configured (`ClientOptions::nodes`, `Client::set_nodes`) or discovered through
/// `ClientOptions::address_translator`.
struct NodeView {
  std::string address;  ///< Identifies the node. As configured, or as returned by the translator.
  std::string id;       ///< The name that the node reports for itself; empty until it has.
  std::string role;     ///< As the server reports it ("unknown", "follower", ...); never trusted for routing.
  NodeHealth health = NodeHealth::unknown;
  std::uint64_t incarnation = 0;  ///< Counts this client's topology streams that sent a view; 0 before the first one.
  std::uint64_t epoch = 0;        ///< The server's number of its latest view. Comparable within one incarnation only.
  TimePoint last_view{};          ///< When the latest view arrived.
  /// Whether the first view of the node's topology stream is fully applied to `ClusterView::shards`. Applying a large
  /// view takes several loop turns.
  bool shards_complete = false;
  /// The highest shard that its latest view lists, even beyond `ClientOptions::total_shards`. A change raises no event.
  std::optional<std::uint32_t> highest_shard{};
};

/// A member's state, as the cluster's nodes report it; from best to worst. `left` occurs only in events.
enum class MemberState : std::uint8_t { alive, suspected, failed, left };

[[nodiscard]] NORIKV_EXPORT std::string_view to_string(MemberState state) noexcept;

/// A node that the cluster knows through its gossip, whether or not this client is connected to it. The client does not
/// connect to a member because it is listed. If the member is behind a proxy, its `address` bypasses that proxy.
struct MemberView {
  std::string id;       ///< Identifies the member. Equals `NodeView::id` if it is one of the client's nodes.
  std::string address;  ///< As advertised. NoriKV 0.1.0 gives the gossip address of its peers, which can't be dialled.
  MemberState state = MemberState::alive;
  /// The `NodeView::address` of each node that reports this state, sorted. Empty if none of them sends views any more.
  std::vector<std::string> reported_by{};

  friend bool operator==(const MemberView&, const MemberView&) = default;
};

/// How the client learned who leads a shard.
enum class LeaderSource : std::uint8_t {
  none,     ///< No leader is known.
  view,     ///< From a node's topology view.
  hint,     ///< From the leader hint in a rejection.
  answer,   ///< The node served a request that only a leader can serve.
  refusal,  ///< The known leader answered NOT_LEADER or did not answer in time, or the connection to it failed.
};

[[nodiscard]] NORIKV_EXPORT std::string_view to_string(LeaderSource source) noexcept;

/// One shard, small on purpose: a cluster may have 65,536 of them.
struct ShardView {
  std::int32_t leader = -1;  ///< Index into `ClusterView::nodes`; -1 if no leader is known.
  LeaderSource source = LeaderSource::none;
  /// Whether any node's view lists the shard. NoriKV 0.1.0 creates a shard on first use of one of its keys. A change of
  /// this field alone raises no event.
  bool listed = false;
};

/// What this client knows about the cluster at one moment. Immutable; shared between threads. Snapshots share what did
/// not change between them, so keeping many costs little.
struct ClusterView {
  std::uint64_t generation = 0;               ///< Grows by one with every `TopologyEvent`.
  PersistentVector<NodeView, 1> nodes;        ///< Unique; in `ClientOptions::nodes` order until the node set changes.
  PersistentVector<ShardView, 512> shards;    ///< Indexed by shard id; see `total_shards`.
  PersistentVector<MemberView, 1> members{};  ///< Sorted by id, without those that have left. See `Client::members`.
  /// The number of shards that the client works with, and the one to pass to `shard_of`: `ClientOptions::total_shards`,
  /// or else 1,024, until the server proves another, which raises a `TopologyEvent`. `shards` never shrinks, and those
  /// from `total_shards` on have no leader.
  std::uint32_t total_shards = 0;
  /// Whether the number is only a guess: none was given or the given one is wrong, and the client has not found the
  /// right one yet. A change of this field alone raises no event.
  bool total_shards_in_doubt = false;

  /// The leader of a shard, or null if none is known. Lives as long as the view.
  [[nodiscard]] const NodeView* leader_of(std::uint32_t shard) const noexcept {
    if (shard >= shards.size() || shards[shard].leader < 0) return nullptr;
    return &nodes[static_cast<std::size_t>(shards[shard].leader)];
  }
  /// The node with this configured address, or null.
  [[nodiscard]] const NodeView* node(std::string_view address) const noexcept {
    for (const NodeView& candidate : nodes) {
      if (candidate.address == address) return &candidate;
    }
    return nullptr;
  }
  /// The member with this id, or null.
  [[nodiscard]] const MemberView* member(std::string_view id) const noexcept {
    for (const MemberView& candidate : members) {
      if (candidate.id == id) return &candidate;
    }
    return nullptr;
  }
};

/// One shard whose leader changed. Empty address: none known.
struct LeaderChange {
  std::uint32_t shard = 0;
  std::string before;
  std::string after;
  LeaderSource source = LeaderSource::none;  ///< How the client learned of the change.
};

/// Whether an event reports the state that the client knew when the subscription began, or a later change. A new client
/// knows no members, so the first event of `Client::members` can be a change.
enum class EventKind : std::uint8_t { replay, change };

/// The enumerator's name.
[[nodiscard]] constexpr std::string_view to_string(EventKind kind) noexcept {
  switch (kind) {
    case EventKind::replay:
      return "replay";
    case EventKind::change:
      return "change";
  }
  return "unknown";
}

/// The cluster changed. `before` and `after` are never null; in a replay both are the current state.
struct NORIKV_EXPORT TopologyEvent {
  EventKind kind = EventKind::change;
  std::shared_ptr<const ClusterView> before;
  std::shared_ptr<const ClusterView> after;
  std::string cause;                          ///< Human-readable reason for the change.
  std::vector<std::string> nodes_added;       ///< Addresses.
  std::vector<std::string> nodes_removed;     ///< Addresses.
  std::vector<std::string> nodes_changed;     ///< Addresses whose id, role, health or incarnation changed.
  std::vector<LeaderChange> leaders_changed;  ///< In shard order.
};

/// Shards gained, lost or moved their leader. In a replay: all shards with a known leader, `before` empty.
/// Per shard the changes form a chain: each `before` is the previous `after`.
struct NORIKV_EXPORT LeadershipEvent {
  EventKind kind = EventKind::change;
  std::vector<LeaderChange> changes;
};

enum class MemberChange : std::uint8_t {
  joined,     ///< It is alive, and was unknown or had left.
  suspected,  ///< It has not answered a node's probe.
  /// A node reports it as failed, or it is one of the client's own nodes, is `NodeHealth::down`, and no other node
  /// reports its state. It remains a member. In a cluster of one node, no `suspected` event comes first.
  failed,
  recovered,  ///< It is alive, and was suspected or had failed.
  left,       ///< It is no longer listed, as after a graceful shutdown.
};

[[nodiscard]] NORIKV_EXPORT std::string_view to_string(MemberChange change) noexcept;

/// A member has a new state. Its first event, also in a replay, is `joined` only if it is alive, otherwise `suspected`
/// or `failed`. The event does not have the previous state.
struct NORIKV_EXPORT MemberEvent {
  EventKind kind = EventKind::change;
  MemberChange change = MemberChange::joined;
  MemberView member;  ///< After the change.
};

/// All members that have not left, sorted by id. A change of `MemberView::reported_by` alone raises no event.
struct NORIKV_EXPORT MemberListEvent {
  std::vector<MemberView> members;
};

enum class Availability : std::uint8_t {
  available,    ///< At least one node answers.
  unavailable,  ///< Every node is `NodeHealth::down`.
  /// The client can't tell, because the nodes that are not down send it no topology messages. Their streams have been
  /// refused or have had no token for about 5 s, or `ConnectionOptions::watch_topology` is off. Such a node counts as
  /// down only if no node is reachable. A refusal with UNAVAILABLE or 5xx looks like an outage until requests have
  /// succeeded for that time.
  unknown,
};

[[nodiscard]] NORIKV_EXPORT std::string_view to_string(Availability availability) noexcept;

/// The availability has changed. It stays as it is while the client is still checking a `NodeHealth::suspect` node.
struct NORIKV_EXPORT AvailabilityEvent {
  Availability state = Availability::unknown;
  std::string reason{};  ///< One human-readable line; empty if the cluster is available.
};

enum class ConnectionState : std::uint8_t {
  connecting,   ///< The topology stream to the node is being opened.
  connected,    ///< The node sent a view on a new stream.
  lost,         ///< The stream ended.
  backing_off,  ///< The next attempt waits for `retry_in`.
  /// No message arrived for `ConnectionOptions::silence`. The stream is replaced repeatedly, with the same backoff as
  /// in `backing_off`. The state stays `silent` until a stream receives a view or ends.
  silent,
};

[[nodiscard]] NORIKV_EXPORT std::string_view to_string(ConnectionState state) noexcept;

/// The topology stream to one node changed its state. In a replay: the current state; one event per node.
struct NORIKV_EXPORT ConnectionEvent {
  EventKind kind = EventKind::change;
  std::string node;
  ConnectionState state = ConnectionState::connecting;
  std::string detail;                ///< The reason that the transport gave; may be empty.
  std::optional<Duration> retry_in;  ///< With `backing_off`.
};

/// How full the client is. One event when `Client::has_room` becomes false, and one when the load has fallen to three
/// quarters of the limits and half of the write queues.
struct NORIKV_EXPORT LoadEvent {
  EventKind kind = EventKind::change;
  bool has_room = true;
  std::size_t operations = 0;  ///< Operations whose callback has not run yet.
  std::size_t bytes = 0;       ///< Total size of their keys and values.
};

enum class WarningKind : std::uint8_t {
  /// Two acknowledged writes to one shard got the same version: one of them is lost and was not rewritten.
  /// With `Confirm::automatic` the client confirms all writes from then on.
  write_collision,
  /// The server does not have the number of shards that the client assumed. One warning if the client corrects it.
  shard_count_mismatch,
  /// A shard keeps acknowledging a write without storing it. Reported once, until the shard stores a write again.
  writes_dropped,
  /// Two nodes have both claimed to lead a shard for 3 s: they are probably separate stores, and a read can miss a
  /// confirmed write. Reported once per node while it lasts. If the client is certain, its operations fail too
  /// (`ErrorCause::rival_leaders`).
  rival_leaders,
  /// A node that is not down has had no topology stream for about 5 s, because the stream is refused or there is no
  /// token. Members and health are not being updated from that node. Reported once per node, until it sends a view.
  no_topology_stream,
  /// The client can't check `ClientOptions::total_shards`, because topology streams are refused or silent, or reads
  /// are refused. Reported once.
  shard_count_unchecked,
  /// The client may have opened a shard without the lock with which clients avoid opening one twice: it lacks the
  /// permission, shard 0 fails, or no topology messages come. Reported once for each such period.
  opening_without_lock,
};

[[nodiscard]] NORIKV_EXPORT std::string_view to_string(WarningKind kind) noexcept;

/// Something is wrong that no single operation can report.
struct NORIKV_EXPORT WarningEvent {
  WarningKind kind = WarningKind::write_collision;
  std::string node;
  std::uint32_t shard = 0;
  Version version;  ///< With `write_collision`: the version that both writes got.
  /// With `write_collision`: `Operation::id` of both writes, in the order in which they were acknowledged.
  std::uint64_t operations[2] = {0, 0};
  std::string message;  ///< One human-readable line.
};

namespace detail {
[[nodiscard]] NORIKV_EXPORT std::string print_text(Print, const NodeView& node);
[[nodiscard]] NORIKV_EXPORT std::string print_text(Print, const MemberView& member);
[[nodiscard]] NORIKV_EXPORT std::string print_text(Print, const ShardView& shard);
[[nodiscard]] NORIKV_EXPORT std::string print_text(Print, const ClusterView& cluster);
[[nodiscard]] NORIKV_EXPORT std::string print_text(Print, const LeaderChange& change);
[[nodiscard]] NORIKV_EXPORT std::string print_text(Print, const TopologyEvent& event);
[[nodiscard]] NORIKV_EXPORT std::string print_text(Print, const LeadershipEvent& event);
[[nodiscard]] NORIKV_EXPORT std::string print_text(Print, const MemberEvent& event);
[[nodiscard]] NORIKV_EXPORT std::string print_text(Print, const MemberListEvent& event);
[[nodiscard]] NORIKV_EXPORT std::string print_text(Print, const AvailabilityEvent& event);
[[nodiscard]] NORIKV_EXPORT std::string print_text(Print, const ConnectionEvent& event);
[[nodiscard]] NORIKV_EXPORT std::string print_text(Print, const LoadEvent& event);
[[nodiscard]] NORIKV_EXPORT std::string print_text(Print, const WarningEvent& event);
}  // namespace detail

}  // namespace norikv
