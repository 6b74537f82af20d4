#pragma once

#include <cstddef>
#include <cstdint>
#include <optional>
#include <string>
#include <string_view>
#include <unordered_map>
#include <vector>

#include <norikv/cluster.hpp>

#include "core/cluster/cluster_state.hpp"
#include "core/cluster/watch_op.hpp"
#include "core/environment.hpp"
#include "core/token_cache.hpp"

namespace norikv::core {

/// What a change of the cluster means for operations.
struct ClusterNews {
  std::vector<std::uint32_t> shards{};  ///< Whose leader has changed, or is known for certain now.
  std::vector<std::size_t> added{};
  std::vector<std::size_t> removed{};
  bool nodes_changed = false;  ///< The health of some, among others.
};

/// What the client knows of the cluster, and how it comes to know it: from a topology stream to each node, and from the
/// answers to requests. It publishes every change. What a change means for operations is the session's business, which
/// takes it as `News`.
class Topology {
 public:
  Topology(Environment& environment, TokenCache& tokens);

  [[nodiscard]] const ClusterState& cluster() const { return cluster_; }

  void start(TimePoint now);
  /// Ends the streams, for good.
  void close();
  /// Connections are made in another way from now on: streams move to new ones.
  void reopen_streams(TimePoint now);
  void set_nodes(const std::vector<std::string>& addresses, TimePoint now);
  /// These slots may be given to other nodes.
  void give_up(const std::vector<std::size_t>& slots) { cluster_.give_up(slots); }

  // Streams.
  void on_view(WatchId id, wire::LeaderView view, TimePoint now);
  void on_stream_end(const StreamEnd& end, TimePoint now);
  void on_stream_timer(std::size_t node, TimePoint now);
  /// The next slice of a large view is due.
  void on_view_timer(std::size_t node, TimePoint now) { take_news_of(node, cluster_.on_next_slice(node), now); }
  /// Whether a stream waits for a token, and what the source has said.
  [[nodiscard]] bool awaits_token() const;
  void on_token(TimePoint now);
  void on_no_token(const std::string& why, TimePoint now);
  [[nodiscard]] std::optional<WatchId> stream_to(std::size_t node) const {
    return streams_[node] ? streams_[node]->id : std::nullopt;
  }
  void mark_nodes(std::vector<bool>& marks) const;

  // Answers to requests.
  void on_answer(std::size_t node, TimePoint now);
  void on_leader_answer(std::uint32_t shard, std::size_t node, TimePoint asked, TimePoint now) {
    apply(cluster_.on_leader_answer(shard, node, asked, now), now);
  }
  void on_hint(std::uint32_t shard, std::size_t leader, TimePoint asked, TimePoint now) {
    apply(cluster_.on_hint(shard, leader, asked, now), now);
  }
  /// If the node was taken for the leader. `why`: "refusal of", followed by the node.
  void forget_leader(std::uint32_t shard, std::size_t node, std::string_view why, TimePoint asked, TimePoint now);
  void on_written(std::uint32_t shard, std::size_t node, TimePoint now) { cluster_.on_written(shard, node, now); }

  /// What has changed since it was asked last; none = nothing.
  using News = ClusterNews;
  [[nodiscard]] std::optional<News> take_news() { return std::exchange(news_, std::nullopt); }

  /// The state of each stream, for a new subscriber.
  [[nodiscard]] std::vector<ConnectionEvent> connection_states() const;
  /// What is wrong with each node that is not up: "; node: reason" for each.
  [[nodiscard]] std::string troubles() const;

 private:
  struct Stream {
    explicit Stream(const ConnectionOptions& options) : op(options) {}

    WatchOp op;
    std::optional<WatchId> id{};
    TimerId timer{};
    TimerId view_timer{};  // while some of a view is left to be taken in
    bool opened_before = false;
    bool awaits_token = false;
    std::uint64_t token = 0;          // which one it carries
    std::uint64_t refused_token = 0;  // the last one that the node refused
    std::string trouble{};            // why it ended last ...
    TimePoint ended{};                // ... and when
    TimePoint answered{};             // when the node last answered a request
  };

  void apply(const ClusterState::Change& change, TimePoint now);
  void take_news_of(std::size_t node, const ClusterState::Change& change, TimePoint now);
  void add_node(std::size_t node, TimePoint now);
  void remove_node(std::size_t node);
  void follow(std::size_t node, const WatchOp::Step& step, const std::string& detail, TimePoint now);
  void open(std::size_t node, Stream& stream, TimePoint now);
  void warn_of_shard_count(std::size_t node, std::uint32_t shard, std::string_view what);
  void tell(std::size_t node, ConnectionState state, const std::string& detail, std::optional<Duration> retry_in = {});

  Environment& env_;
  TokenCache& tokens_;
  ClusterState cluster_;
  std::vector<std::optional<Stream>> streams_;      // by node; none without topology streams
  std::unordered_map<WatchId, std::size_t> nodes_;  // of all streams that have not ended
  std::uint64_t next_stream_ = 1;
  std::optional<News> news_;
  bool started_ = false;
  bool closed_ = false;
};

}  // namespace norikv::core
