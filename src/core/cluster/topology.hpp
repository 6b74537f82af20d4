#pragma once

#include <cstddef>
#include <cstdint>
#include <optional>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

#include <norikv/cluster.hpp>

#include "core/cluster/cluster_state.hpp"
#include "core/environment.hpp"

namespace norikv::core {

/// The accumulated changes of the cluster that affect operations and streams.
struct ClusterChanges {
  std::vector<std::uint32_t> shards{};  ///< Shards whose leader has changed or was confirmed.
  std::vector<std::size_t> added{};
  std::vector<std::size_t> removed{};
  bool nodes_changed = false;  ///< A node's health, id, role or incarnation has changed.
};

/// Applies views and replies to `ClusterState`, and publishes every change as an event. The session polls
/// `take_changes` and updates operations and streams.
class Topology {
 public:
  explicit Topology(Environment& environment);

  [[nodiscard]] const ClusterState& cluster() const { return cluster_; }
  /// For the evidence of answers, and for the search.
  [[nodiscard]] ShardKnowledge& shard_knowledge() { return cluster_.shard_knowledge(); }
  bool publish_queueing_range() { return cluster_.publish_queueing_range(); }

  /// Stops processing large views.
  void close();
  void set_nodes(const std::vector<std::string>& addresses, TimePoint now) {
    apply(cluster_.set_nodes(addresses, now));
  }
  void reclaim_indices(const std::vector<std::size_t>& indices) { cluster_.reclaim_indices(indices); }

  // Streams.
  void on_stream_opened(std::size_t node, TimePoint now);
  void on_view(std::size_t node, wire::LeaderView view, TimePoint now);
  /// The next slice of a large view is due.
  void on_view_timer(std::size_t node, TimePoint now) { apply_slice(node, cluster_.on_next_slice(node), now); }
  void on_health(std::size_t node, NodeHealth health, std::string cause, TimePoint now) {
    apply(cluster_.on_health(node, health, std::move(cause), now));
  }
  void on_silence(std::size_t node, NodeHealth health, std::string cause, TimePoint now) {
    on_health(node, health, std::move(cause), now);
    cluster_.on_silence(node);
  }
  void on_stream_end(std::size_t node) { cluster_.on_stream_end(node); }
  void on_no_stream(std::size_t node, TimePoint now);
  /// The node's topology stream has stayed silent, and is about to be replaced.
  void on_silent_stream(std::size_t node);

  // Connections.
  void on_outage(std::size_t node, std::string cause, TimePoint now) {
    apply(cluster_.on_outage(node, std::move(cause), now));
  }
  void on_outage_end(std::size_t node, TimePoint now);

  // Answers to requests.
  void on_answer(std::size_t node, TimePoint now);
  void on_leader_answer(std::uint32_t shard, std::size_t node, TimePoint asked, TimePoint now,
                        Evidence evidence = Evidence::proven) {
    apply(cluster_.on_leader_answer(shard, node, asked, now, evidence));
  }
  void on_hint(std::uint32_t shard, std::size_t leader, TimePoint asked, TimePoint now) {
    apply(cluster_.on_hint(shard, leader, asked, now));
  }
  /// Forgets the shard's leader if it is `node`. The event's cause is `why` ("refusal of") and the node's address.
  void forget_leader(std::uint32_t shard, std::size_t node, std::string_view why, TimePoint asked, TimePoint now);
  /// The same after a timeout; see `ClusterState::on_no_answer`.
  void on_no_answer(std::uint32_t shard, std::size_t node, TimePoint asked, TimePoint now) {
    apply(cluster_.on_no_answer(shard, node, asked, now));
  }
  /// See `ShardKnowledge::on_lock`.
  void on_lock(std::size_t node, std::optional<std::uint32_t> shards, bool is_free, TimePoint now);
  /// The node does not permit a read of the search for the number of shards.
  void on_search_refused(std::size_t node);
  void on_possible_restart(std::size_t node, TimePoint now) { cluster_.on_possible_restart(node, now); }

  /// Returns the changes since the last call, if any.
  [[nodiscard]] std::optional<ClusterChanges> take_changes() { return std::exchange(changes_, std::nullopt); }

 private:
  void apply(const ClusterState::Change& change);
  void apply_slice(std::size_t node, const ClusterState::Change& change, TimePoint now);
  void publish_members();
  void warn_of_rival(std::size_t node, const ClusterState::Rival& rival);
  void report_shard_count(std::size_t node, TimePoint now);
  void warn_of_unchecked_hint(std::size_t node, std::string_view why);
  void warn_of_shard_count(std::size_t node, std::uint32_t shard, std::string message);

  Environment& env_;
  ClusterState cluster_;
  std::vector<TimerId> slice_timers_;  // by node, while a part of its view is unprocessed
  std::optional<ClusterChanges> changes_;
  std::optional<std::uint32_t> trusted_shards_;  // configured or proven last; to find a first one is no correction
  std::optional<TimePoint> warning_due_;         // while the number of shards is disproved; max() once it was raised
  bool has_warned_of_unchecked_hint_ = false;
};

}  // namespace norikv::core
