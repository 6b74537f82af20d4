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

/// What a change of the cluster means for operations.
struct ClusterNews {
  std::vector<std::uint32_t> shards{};  ///< Whose leader has changed, or is known for certain now.
  std::vector<std::size_t> added{};
  std::vector<std::size_t> removed{};
  bool nodes_changed = false;  ///< The health of some, among others.
};

/// Applies views and replies to `ClusterState`, and publishes every change as a `TopologyEvent`. The session takes the
/// changes as `News` and decides what they mean for operations and streams.
class Topology {
 public:
  explicit Topology(Environment& environment);

  [[nodiscard]] const ClusterState& cluster() const { return cluster_; }

  /// Stops processing large views.
  void close();
  void set_nodes(const std::vector<std::string>& addresses, TimePoint now) {
    apply(cluster_.set_nodes(addresses, now));
  }
  /// These slots may be given to other nodes.
  void give_up(const std::vector<std::size_t>& slots) { cluster_.give_up(slots); }

  // Streams.
  void on_stream_opened(std::size_t node, TimePoint now);
  void on_view(std::size_t node, wire::LeaderView view, TimePoint now);
  /// The next slice of a large view is due.
  void on_view_timer(std::size_t node, TimePoint now) { apply_slice(node, cluster_.on_next_slice(node), now); }
  void on_health(std::size_t node, NodeHealth health, std::string cause) {
    apply(cluster_.on_health(node, health, std::move(cause)));
  }

  // Answers to requests.
  void on_answer(std::size_t node);
  void on_leader_answer(std::uint32_t shard, std::size_t node, TimePoint asked, TimePoint now) {
    apply(cluster_.on_leader_answer(shard, node, asked, now));
  }
  void on_hint(std::uint32_t shard, std::size_t leader, TimePoint asked, TimePoint now) {
    apply(cluster_.on_hint(shard, leader, asked, now));
  }
  /// If the node was taken for the leader. `why`: "refusal of", followed by the node.
  void forget_leader(std::uint32_t shard, std::size_t node, std::string_view why, TimePoint asked, TimePoint now);
  void on_written(std::uint32_t shard, std::size_t node, TimePoint now) { cluster_.on_written(shard, node, now); }

  /// What has changed since it was asked last; none = nothing.
  using News = ClusterNews;
  [[nodiscard]] std::optional<News> take_news() { return std::exchange(news_, std::nullopt); }

 private:
  void apply(const ClusterState::Change& change);
  void apply_slice(std::size_t node, const ClusterState::Change& change, TimePoint now);
  void warn_of_shard_count(std::size_t node, std::uint32_t shard, std::string_view what);

  Environment& env_;
  ClusterState cluster_;
  std::vector<TimerId> slice_timers_;  // by node, while a part of its view is unprocessed
  std::optional<News> news_;
};

}  // namespace norikv::core
