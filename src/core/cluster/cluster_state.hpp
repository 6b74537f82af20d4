#pragma once

#include <cstdint>
#include <deque>
#include <functional>
#include <memory>
#include <optional>
#include <string>
#include <unordered_map>
#include <vector>

#include <norikv/cluster.hpp>
#include <norikv/options.hpp>

#include "core/cluster/leader_table.hpp"
#include "core/cluster/members.hpp"
#include "core/cluster/published_views.hpp"
#include "core/cluster/store_identities.hpp"
#include "core/server_assumptions.hpp"
#include "core/shards/shard_knowledge.hpp"
#include "wire/view.hpp"

namespace norikv::core {

/// How well an answer shows that a node leads a shard. It is only `presumed` if the node has refused the request
/// without looking at the shard, for example a read with a token that only permits writing.
enum class Evidence : std::uint8_t { proven, presumed };

/// The client's knowledge of the cluster: its nodes, their health, and the leader of each shard.
///
/// Each node sends views on its own stream, and epochs are comparable only within one stream. An address in a view is
/// dialled only if the user's translator maps it. A claim, the leader that a view names for a shard, counts only when
/// it differs from the stream's previous view (but see `apply_claim`). The latest of changed claim, hint and answer
/// wins. A refusal invalidates the node's claim until that changes again.
///
/// Nodes are identified by index. A removed node is marked absent and gets the same index if it returns. To bound
/// memory, the indices of the oldest removed nodes are reused (`reclaim_indices`). `ClusterView` shows only present
/// nodes.
///
/// A large view is processed in slices, so that no input takes long. Each slice yields its own `Change`.
class ClusterState {
 public:
  using Translator = std::function<std::optional<std::string>(std::string_view id, std::string_view address)>;

  ClusterState(const std::vector<std::string>& addresses, GivenShards shards, Translator translator = {});

  // A slice ends at whichever limit it reaches first. Unchanged shards are cheap.
  static constexpr std::size_t shards_per_slice = 16'384;
  static constexpr std::size_t changes_per_slice = 1'024;

  /// Another node that claims to lead the same shard as the node that holds this record. They may be separate stores,
  /// so that reads miss writes. The client warns only after `server::lasting_rivalry`, because two claims can also
  /// overlap in an ordinary election.
  struct Rival {
    std::size_t node = 0;
    std::uint32_t shard = 0;
    TimePoint since{};
    bool reported = false;
  };

  /// Lasting rivals that share no data. They stay so if one of them goes down, because the other lacks its writes.
  struct SeparateStores {
    std::size_t one = 0;
    std::size_t other = 0;
    std::uint32_t shard = 0;
  };

  /// What one input changed; empty most of the time, because servers repeat their views every second.
  struct Change {
    std::string cause;
    std::vector<std::size_t> nodes;  ///< whose id, role, health or incarnation changed
    std::vector<LeaderChange> leaders;
    std::vector<std::size_t> added;
    std::vector<std::size_t> removed;
    bool has_new_shard_count = false;
    std::vector<std::uint32_t> confirmed;  ///< Shards whose leader is the same and now confirmed.
    std::optional<Rival> rival;            ///< Of the view's node. Reported once it has lasted.
    [[nodiscard]] bool empty() const {
      return nodes.empty() && leaders.empty() && added.empty() && removed.empty() && confirmed.empty() &&
             !has_new_shard_count;
    }
  };

  /// Replaces the configured nodes.
  [[nodiscard]] Change set_nodes(const std::vector<std::string>& addresses, TimePoint now);

  /// A new stream to the node was opened: its next view starts a new incarnation.
  void on_stream_opened(std::size_t node, TimePoint now);
  /// Processes the first slice of a view. If the node's previous view is still being processed, the new one is queued
  /// and replaces any view queued before.
  [[nodiscard]] Change on_view(std::size_t node, wire::LeaderView view, TimePoint now);
  /// Whether `on_next_slice` has work left for the node.
  [[nodiscard]] bool has_pending_slices(std::size_t node) const { return nodes_[node].pending != nullptr; }
  [[nodiscard]] Change on_next_slice(std::size_t node);
  /// The node gave an answer that only a leader gives, to a request sent at `asked`.
  [[nodiscard]] Change on_leader_answer(std::uint32_t shard, std::size_t node, TimePoint asked, TimePoint now,
                                        Evidence evidence = Evidence::proven);
  /// The reply to a request sent at `asked` named another node as the leader.
  [[nodiscard]] Change on_hint(std::uint32_t shard, std::size_t leader, TimePoint asked, TimePoint now);
  /// The node refused a request that was sent at `asked`, or could not be reached for it.
  [[nodiscard]] Change forget_leader(std::uint32_t shard, std::size_t node, std::string cause, TimePoint asked,
                                     TimePoint now);
  /// The node has not answered in time. It may only be slow, so any later answer of it makes it the leader again.
  [[nodiscard]] Change on_no_answer(std::uint32_t shard, std::size_t node, TimePoint asked, TimePoint now);
  /// A node that is down loses its shards.
  [[nodiscard]] Change on_health(std::size_t node, NodeHealth health, std::string cause, TimePoint now);
  /// The node is down until `on_outage_end`, whatever still arrives on a connection that takes no new requests.
  [[nodiscard]] Change on_outage(std::size_t node, std::string cause, TimePoint now);
  /// The node may be asked again, and stays down until `on_health`. Returns its health from before the outage.
  NodeHealth on_outage_end(std::size_t node);
  /// Follows `on_health` if the cause was silence.
  void on_silence(std::size_t node) { nodes_[node].only_silent = true; }
  void on_stream_end(std::size_t node) { nodes_[node].only_silent = false; }
  /// The node may be up, but no stream to it can be opened.
  void on_no_stream(std::size_t node, TimePoint now) {
    members_.on_lost(address(node), Members::Loss::refuses_stream, now);
  }
  [[nodiscard]] std::vector<MemberEvent> take_member_events() { return members_.take_events(); }
  /// The node's open shards and leaderships count again only after a later answer or view.
  void on_possible_restart(std::size_t node, TimePoint now);

  [[nodiscard]] std::int32_t leader(std::uint32_t shard) const { return shards_[shard].view.leader; }
  [[nodiscard]] std::optional<std::size_t> known_leader(std::uint32_t shard) const {
    if (leader(shard) < 0) return std::nullopt;
    return static_cast<std::size_t>(leader(shard));
  }
  /// The known leader, or the one that lost the shard by going down and has not been asked since: it may be only its
  /// topology stream that fails.
  [[nodiscard]] std::optional<std::size_t> likely_leader(std::uint32_t shard) const {
    const std::int32_t former = shards_[shard].went_down;
    return former >= 0 ? std::optional{static_cast<std::size_t>(former)} : known_leader(shard);
  }
  /// Whether the leader is known from more than a hint, and has shown no sign of a restart since.
  [[nodiscard]] bool leader_is_confirmed(std::uint32_t shard) const {
    const std::optional<std::size_t> node = known_leader(shard);
    return node && shards_[shard].view.source != LeaderSource::hint &&
           shards_[shard].changed >= nodes_[*node].possible_restart;
  }
  /// Whether a view or the node's own answer has shown that it leads the shard.
  [[nodiscard]] bool has_led(std::size_t node, std::uint32_t shard) const {
    return known_leader(shard) == node && shards_[shard].view.source != LeaderSource::hint &&
           shards_[shard].evidence == Evidence::proven;
  }
  /// Whether the node's latest view has the shard.
  [[nodiscard]] bool lists(std::size_t node, std::uint32_t shard) const {
    return nodes_[node].claims[shard] != unlisted;
  }
  [[nodiscard]] NodeHealth health(std::size_t node) const { return nodes_[node].view.health; }
  /// Down, and not for its silence alone: behind a proxy that holds streams back, a silent node answers requests.
  [[nodiscard]] bool is_unreachable(std::size_t node) const {
    return nodes_[node].health_before_outage || (health(node) == NodeHealth::down && !nodes_[node].only_silent);
  }
  [[nodiscard]] const std::string& address(std::size_t node) const { return nodes_[node].view.address; }
  [[nodiscard]] bool present(std::size_t node) const { return nodes_[node].present; }
  /// The indices of removed nodes except the latest `remembered` ones, oldest first.
  [[nodiscard]] std::vector<std::size_t> reclaimable_indices() const;
  /// Frees the indices for reuse. Their nodes must be absent and no longer referenced.
  void reclaim_indices(const std::vector<std::size_t>& indices);
  /// The size for per-node tables: includes absent nodes.
  [[nodiscard]] std::size_t index_count() const { return nodes_.size(); }
  [[nodiscard]] std::size_t node_count() const { return present_count_; }
  /// Several addresses may all be those of one server, which only a view can show.
  [[nodiscard]] bool may_be_cluster() const {
    return shard_knowledge_.has_peers() || (node_count() > 1 && !shard_knowledge_.has_views());
  }
  [[nodiscard]] std::size_t count_nodes(NodeHealth health) const;
  /// Set until one of the two nodes is removed, or their views show that they share their data after all.
  [[nodiscard]] const std::optional<SeparateStores>& separate_stores() const { return separate_stores_; }
  [[nodiscard]] const ShardKnowledge& shard_knowledge() const { return shard_knowledge_; }
  /// Views and restarts reach it through this class.
  [[nodiscard]] ShardKnowledge& shard_knowledge() { return shard_knowledge_; }
  /// See `ShardKnowledge::on_lock`.
  [[nodiscard]] Change on_lock(std::size_t index, std::optional<std::uint32_t> shards, bool is_free, TimePoint now);
  /// The addresses of the nodes that are present.
  [[nodiscard]] std::vector<std::string> addresses() const;
  [[nodiscard]] const LeaderTable& leader_table() const { return table_; }
  /// The number of queues for writes. It is less than the number of shards while that is unknown.
  [[nodiscard]] std::uint32_t lane_count() const {
    const std::optional<ShardRange> range = table_.queueing_range();
    return range ? range->least : shard_knowledge_.total();
  }
  /// Lets all threads queue writes as `ShardKnowledge::queueing_range` now says. True if that has changed.
  bool publish_queueing_range() { return table_.set_queueing_range(shard_knowledge_.queueing_range()); }
  /// A node by its address, or by an id such as "node0" or "node0-shard17"; -1 if there is none.
  [[nodiscard]] std::int32_t find(std::string_view address_or_id) const;

  /// The state as users see it. Never null; a new one after each change, and after each view (its age is part of it).
  [[nodiscard]] const std::shared_ptr<const ClusterView>& published_view() const { return published_views_.latest(); }
  /// Builds the new `ClusterView` after an input. Its generation increases if nodes or leaders have changed.
  void publish(const Change& change);

 private:
  // How many removed nodes keep their index; enough for a rolling replacement.
  static constexpr std::size_t remembered = 64;
  // A claim is a node's index, or one of these.
  static constexpr std::int32_t nobody = -1;  // listed, but no leader that is known here
  static constexpr std::int32_t unlisted = -2;
  static constexpr std::int32_t not_looked_up = -3;

  // A view that is being processed.
  struct PendingView {
    wire::LeaderView view;
    std::vector<std::int32_t> claims;  // node index for each of `view.leaders`, resolved lazily
    std::vector<bool> listed;          // shards seen in this view; the first entry counts
    TimePoint arrived{};
    TimePoint previous_view{};
    bool first_of_stream = false;
    std::size_t next = 0;               // position in `view.shards`
    std::uint32_t next_to_confirm = 0;  // the next shard for `forget_unconfirmed`
    struct Successor {
      wire::LeaderView view;
      TimePoint arrived{};
    };
    std::optional<Successor> successor{};
  };
  struct Node {
    NodeView view;  // an empty address marks a free index
    bool present = false;
    bool configured = false;
    bool fresh_stream = true;   // the next view is the first of its stream
    bool only_silent = false;   // why it is down
    bool no_peers_yet = false;  // its current stream has listed no other node yet
    std::uint64_t removal = 0;  // sequence number of its latest removal
    TimePoint stream_opened{};
    TimePoint possible_restart{};
    std::vector<std::int32_t> claims;  // per shard
    std::vector<std::size_t> peers;    // the other nodes in its latest view whose addresses can be translated
    std::optional<NodeHealth> health_before_outage;  // set during an outage
    std::optional<Rival> rival;
    std::unique_ptr<PendingView> pending;
  };
  struct Shard {
    ShardView view;
    TimePoint changed{};  // replies to requests sent before this time are outdated
    Evidence evidence = Evidence::proven;
    std::int32_t went_down = -1;  // see `likely_leader`
    std::int32_t timed_out = -1;  // the leader that `on_no_answer` has forgotten
  };

  using Translations = std::vector<std::optional<std::string>>;

  std::size_t index_of(const std::string& address);
  void add(std::size_t index, Change& change);
  void remove(std::size_t index, TimePoint now, Change& change);
  /// Adds and removes nodes so that exactly the configured ones and, transitively, their peers are present.
  void update_membership(TimePoint now, Change& change);
  [[nodiscard]] Translations translate(const wire::LeaderView& view) const;
  [[nodiscard]] const wire::Node* self_entry(const Node& node, const wire::LeaderView& view,
                                             const Translations& addresses, bool first_of_stream) const;
  void learn_self(std::size_t index, const wire::Node* self, Change& change);
  void learn_others(std::size_t index, const wire::LeaderView& view, const wire::Node* self,
                    const Translations& addresses, bool first_of_stream, TimePoint now, Change& change);
  void learn_store(std::size_t index, const wire::LeaderView& view, const wire::Node& self, bool first_of_stream,
                   TimePoint now);
  void begin_view(std::size_t index, wire::LeaderView view, TimePoint arrived, Change& change);
  void learn_shard_count(std::size_t index, const wire::LeaderView& view, TimePoint now, Change& change);
  void follow_shard_count(std::uint32_t before, TimePoint now, Change& change);
  [[nodiscard]] bool dials_all_of(const wire::LeaderView& view) const;
  void process_slice(std::size_t index, Change& change);
  void process_shards(std::size_t index, PendingView& pending, std::size_t& left, Change& change);
  [[nodiscard]] std::int32_t claim_of(std::size_t index, PendingView& pending, std::uint32_t leader) const;
  [[nodiscard]] bool claims_to_lead(std::size_t node, std::uint32_t shard) const;
  [[nodiscard]] bool has_stopped_leading(std::size_t node, std::uint32_t shard) const;
  [[nodiscard]] bool has_returned_to(std::size_t node, std::uint32_t shard) const;
  void check_rival(std::size_t index, Change& change);
  void apply_claim(std::size_t node, std::uint32_t shard, std::int32_t claim, TimePoint arrived, Change& change);
  void forget_unconfirmed(std::size_t node, PendingView& pending, std::size_t& left, Change& change);
  void forget_unlisted(std::uint32_t shard);
  void set_leader(std::uint32_t shard, std::int32_t leader, LeaderSource source, TimePoint now, Change& change);

  const Translator translator_;
  std::vector<Node> nodes_;                               // by index
  std::unordered_map<std::string, std::size_t> indices_;  // by address
  std::deque<std::size_t> free_indices_;
  std::size_t present_count_ = 0;
  std::uint64_t removals_ = 0;
  ShardKnowledge shard_knowledge_;
  std::vector<Shard> shards_;  // at least as many as `shard_knowledge_` has ever had
  LeaderTable table_;
  std::unordered_map<std::string, std::size_t> ids_;
  Members members_;
  StoreIdentities stores_;
  std::optional<SeparateStores> separate_stores_;
  PublishedViews published_views_;
};

}  // namespace norikv::core
