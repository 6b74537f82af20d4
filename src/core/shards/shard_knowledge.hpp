#pragma once

#include <algorithm>
#include <cstddef>
#include <cstdint>
#include <optional>
#include <set>
#include <string>
#include <utility>
#include <vector>

#include <norikv/options.hpp>

#include "core/shards/given_shards.hpp"
#include "core/shards/node_evidence.hpp"
#include "core/shards/shard_search.hpp"

namespace norikv::core {

/// Where the server has a key. Every key that is in `shard` with `total` shards is in the same shard of the server.
struct ShardOfKey {
  std::uint32_t shard = 0;
  std::uint32_t total = 1;
  bool is_proven = true;  ///< Otherwise `total` is only the number that the user has given.
};

/// All that the client knows about shards: which numbers of them are possible, and which are open on each node. It
/// combines the `NodeEvidence` of all nodes. Pure. Nodes are given by their index, and keys by their hash.
///
/// Requests are routed with `total`. If the user has given no number, the shard count is *unknown* and `total` is only
/// assumed. A given number is a *hint*, unless it is pinned. A number is *proven* once the evidence leaves no other, or
/// if the lock for openings stores it as its *record*. A proven number replaces a hint. The count becomes unknown again
/// when the evidence rules `total` out. While the count is unknown, `total` only rises to cover the shards that views
/// list, because the keys of those shards would otherwise go to the leaders of other shards.
///
/// A wrong number for routing or queues costs only retries. A wrong number for openings loses data, so `may_open`
/// allows for every number that is possible for the node's current process. It relies on a given number only if the
/// client can't learn the real one. While the count is unknown, writes are queued by the smallest possible number,
/// unless no views come.
class ShardKnowledge {
 public:
  explicit ShardKnowledge(GivenShards given);

  /// For `find_total_shards`. The search then starts without waiting for the user's requests, and assumes that no
  /// address is that of a load balancer.
  void start_counting() { is_counting_ = true; }
  /// Searches until the number is proven, whatever the user has given.
  void start_search() { is_search_wanted_ = true; }
  [[nodiscard]] bool is_search_wanted() const { return is_search_wanted_; }

  // Evidence. `shard` is the key's shard under `total`.
  /// `is_one_node`: the client dials all live nodes of the view, so the address is not that of a balancer.
  void on_view(std::size_t node, const wire::LeaderView& view, bool is_one_node, TimePoint now);
  /// The time that the node has needed for the first view of a stream, which is at least a round trip.
  void set_round_trip(std::size_t node, Duration time) { node_at(node).round_trip = time; }
  /// The node has refused its topology stream. Returns whether the client therefore begins to rely on its hint.
  [[nodiscard]] bool on_stream_refused(std::size_t node);
  /// A read of the search was not permitted. Returns whether that leaves a hint unchecked.
  [[nodiscard]] bool on_search_refused();
  /// The node's topology stream was refused, or has stayed silent.
  void on_no_stream(std::size_t node) {
    if (without_stream_.insert(node).second && has_uncertain_openings()) ++revision_;
  }
  /// The node's topology stream has ended without a refusal, so its next stream may bring views.
  void on_stream_end(std::size_t node) {
    if (without_stream_.erase(node) > 0 && has_uncertain_openings()) ++revision_;
  }
  /// The key's shard has answered, with any status, so it is open.
  void on_answer(std::size_t node, std::uint32_t shard, std::uint64_t key, TimePoint asked);
  void on_served(std::size_t node, std::uint64_t key, TimePoint asked, TimePoint now);
  struct OpeningRequest {
    std::uint64_t key = 0;
    TimePoint asked{};
    bool writes = false;
    bool was_served = false;
  };
  /// A request for which `may_open` has named shards is over.
  void on_opening_end(std::size_t node, const OpeningRequest& request, TimePoint now);
  /// The node has answered NOT_LEADER.
  void on_refused(std::size_t node, std::uint64_t key, TimePoint asked, TimePoint now);
  /// Without a topology stream, a timeout may be the only sign of a restart.
  void on_timeout(std::size_t node, std::uint32_t shard);
  void on_possible_restart(std::size_t node, TimePoint now);
  /// The key that the search should read now, if other requests have not proven the number. Call it after a view.
  [[nodiscard]] std::optional<std::string> take_search_key(TimePoint now);
  /// The node's lock for openings has been read.
  void on_lock(std::size_t node, std::optional<std::uint32_t> shards, bool is_free);

  // The number of shards.
  /// The number that the client itself has proven for the node's current process.
  [[nodiscard]] std::optional<std::uint32_t> proof_of(std::size_t node) const { return node_at(node).evidence.proof(); }
  [[nodiscard]] bool can_prove(std::size_t node) const {
    return node_at(node).evidence.is_one_node() && !is_search_refused_;
  }
  /// The record in the node's lock for openings.
  [[nodiscard]] std::optional<std::uint32_t> stored_in_lock(std::size_t node) const { return node_at(node).stored; }
  /// That record, unless the node's views rule it out.
  [[nodiscard]] std::optional<std::uint32_t> record_of(std::size_t node) const { return node_at(node).record(); }
  /// Whether `total` is proven for the node's current process.
  [[nodiscard]] bool has_proven_total(std::size_t node) const { return proven_numbers(node_at(node)).is_only(total_); }
  /// Whether the last view has listed several nodes.
  [[nodiscard]] bool has_peers() const { return has_peers_; }
  /// Whether `has_view` holds for any node.
  [[nodiscard]] bool has_views() const;
  /// Whether any view has named a leader.
  [[nodiscard]] bool has_leaders() const { return has_leaders_; }
  [[nodiscard]] std::uint32_t total() const { return total_; }
  [[nodiscard]] bool is_count_unknown() const { return is_count_unknown_; }
  /// Whether `total` comes neither from the user nor from the server.
  [[nodiscard]] bool is_guess() const { return is_count_unknown_ && !given_.number; }
  /// Whether `total` is a hint that the evidence has neither proven nor ruled out, and that can be checked.
  [[nodiscard]] bool is_unchecked_hint() const { return !is_count_unknown_ && !is_proven_ && !relies_on_total(); }
  /// Whether the hint is unchecked because no view has come, although the node has answered a request.
  [[nodiscard]] bool lacks_views_for_hint(std::size_t node) const;
  /// Whether the hint is unchecked, and no answer has made it likely yet. See `on_opening_end`.
  [[nodiscard]] bool is_doubtful_hint() const { return is_unchecked_hint() && has_uncertain_openings(); }
  [[nodiscard]] bool rules_out(std::uint32_t shards) const { return !proven_.contains(shards); }
  /// Whether the evidence rules `total` out. That state lasts if `total` is pinned, or behind a load balancer.
  [[nodiscard]] bool is_disproved() const { return rules_out(total_); }
  /// The numbers of shards that the server may have. If `total` is proven or pinned, the range holds only `total`,
  /// unless the evidence disproves that number or is about to.
  [[nodiscard]] ShardRange possible() const;
  /// Whether the client is sure to route the key to the shard in which the server has it, and to put all writes of that
  /// shard into one queue. A hint counts as sure until there is evidence against it.
  [[nodiscard]] bool is_certain(std::uint64_t key) const;
  /// Whether an error message would mislead by naming this shard. It would if the shard is beyond `total`, or if
  /// `total` is in doubt and no view has shown that the shard exists.
  [[nodiscard]] bool may_not_exist(std::uint32_t shard) const {
    return shard >= (is_count_unknown_ || is_disproved() ? proven_.least : total_);
  }
  /// Whether `total` is disproved, and only the user can correct it.
  [[nodiscard]] bool needs_correction() const { return is_disproved() && !(is_count_unknown_ && may_change()); }
  /// Empty while writes are queued by `total`. Otherwise they are queued by `least`, the smallest possible number of
  /// shards, and `most` is the largest number under which a key's shard may be computed.
  [[nodiscard]] std::optional<ShardRange> queueing_range() const;
  /// For each shard below the result, all writes of that shard are in the queue that has the shard's index.
  [[nodiscard]] std::uint32_t shards_with_own_queue() const;
  /// Changes whenever `total`, `queueing_range` or `may_open` may have changed for another reason than an answer.
  [[nodiscard]] std::uint64_t revision() const { return revision_; }

  // Open shards.
  /// The shards that a request for the key may open on the node. Two requests can open the same shard exactly if their
  /// lists have a shard in common.
  [[nodiscard]] std::vector<std::uint32_t> may_open(std::size_t node, std::uint32_t shard, std::uint64_t key) const;
  /// Whether the key's shard is open on the node, so that a request needs no lock. Unlike `may_open`, this function
  /// trusts a hint if views list exactly that many shards.
  [[nodiscard]] bool finds_open(std::size_t node, std::uint32_t shard, std::uint64_t key) const;
  /// The shard of a key that the node has served; none until views prove it.
  [[nodiscard]] std::optional<ShardOfKey> locate(std::size_t node, std::uint64_t key) const;
  /// Whether a shard that `locate` has named is still known to be open. None is during an outage.
  [[nodiscard]] bool is_open(std::size_t node, ShardOfKey shard) const {
    const NodeEvidence& evidence = node_at(node).evidence;
    return evidence.has_shown_anything() && evidence.is_open(shard.shard, shard.total);
  }
  /// False if `locate` will never have a result, because the node sends no views and the given number is not trusted.
  [[nodiscard]] bool can_locate(std::size_t node) const { return !lacks_stream(node) || trusts_total(node_at(node)); }
  [[nodiscard]] bool lacks_stream(std::size_t node) const { return without_stream_.contains(node); }
  /// Whether `may_open` allows for other numbers than `total` on any node.
  [[nodiscard]] bool has_uncertain_openings() const;
  /// Whether the node's current process has sent a view.
  [[nodiscard]] bool has_view(std::size_t node) const { return node_at(node).evidence.highest().has_value(); }
  [[nodiscard]] bool lists(std::size_t node, std::uint32_t shard) const { return node_at(node).evidence.lists(shard); }
  /// Whether the lock records a number, and the views list as many shards.
  [[nodiscard]] bool lists_all_recorded(std::size_t index) const {
    const Node& node = node_at(index);
    return node.stored && node.evidence.lists_exactly(*node.stored);
  }
  [[nodiscard]] std::uint32_t highest_listed(std::size_t node) const {
    return node_at(node).evidence.highest().value_or(0);
  }
  /// Whether the key's shard is not known to be open on any node, and a view may still list it. False if the topology
  /// streams of all `nodes` are refused or silent. The shard is computed with the last known shard count, raised to
  /// cover the shards that views have listed.
  [[nodiscard]] bool awaits_listing(std::uint64_t key, std::size_t nodes) const;

 private:
  enum class Lock : std::uint8_t { unread, taken, free };
  struct Node {
    NodeEvidence evidence;
    bool has_total = false;  // `total` has been proven since the node's current process began to send views
    Duration round_trip{};
    Lock lock = Lock::unread;
    std::optional<std::uint32_t> stored{};  // in the lock

    [[nodiscard]] std::optional<std::uint32_t> record() const;
    [[nodiscard]] std::uint32_t most_by_record() const;
  };
  struct Search {
    ShardSearch keys;
    std::uint64_t key = 0;  // the hash of `keys.key()`
    bool is_proven = false;
    TimePoint read_at{};  // when the key may be read again, if its read has failed
  };

  [[nodiscard]] Node& node_at(std::size_t node);
  [[nodiscard]] const Node& node_at(std::size_t node) const { return node < nodes_.size() ? nodes_[node] : new_node_; }
  template <class Test>
  [[nodiscard]] bool any_evidence(Test test) const {
    return std::ranges::any_of(nodes_, [&](const Node& each) { return test(each.evidence); });
  }
  /// Whether a number that is proven now would be adopted.
  [[nodiscard]] bool may_change() const { return !given_.is_pinned && !may_have_balancer(); }
  [[nodiscard]] bool may_have_balancer() const;
  [[nodiscard]] bool relies_on_total() const { return given_.is_pinned || is_stream_refused_; }
  [[nodiscard]] bool trusts_total(const Node& node) const;
  [[nodiscard]] bool lists_hint(const Node& node) const;
  [[nodiscard]] bool is_suspect() const;
  void combine_evidence();
  void follow_evidence(const Node& node);
  [[nodiscard]] ShardRange proven_numbers(const Node& node) const;
  [[nodiscard]] ShardRange numbers_for_openings(const Node& node) const;
  [[nodiscard]] bool needs_search() const;

  const GivenShards given_;
  std::uint32_t total_;
  bool is_count_unknown_;
  std::uint32_t last_known_;        // see `awaits_listing`; a restart does not lower it
  bool is_proven_ = false;          // a number has been proven at some time
  bool is_stream_refused_ = false;  // A stream was refused, and there are no views to check the hint with.
  bool is_search_wanted_ = false;
  bool is_search_refused_ = false;
  std::set<std::size_t> without_stream_;  // the nodes whose latest stream was refused or silent
  bool is_counting_ = false;
  bool has_peers_ = false;    // the last view has listed several nodes
  bool has_leaders_ = false;  // any view has named a leader
  ShardRange proven_;
  std::uint32_t likely_most_ = ShardSearch::max_shards;  // an unproven upper bound on the number of shards
  bool has_opened_shard_ = false;                        // An answer was slow, so `likely_most_` falls no further.
  std::uint64_t revision_ = 0;
  std::vector<Node> nodes_;  // by index
  const Node new_node_{};
  std::optional<Search> search_;
};

}  // namespace norikv::core
