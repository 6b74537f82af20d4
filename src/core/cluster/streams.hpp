#pragma once

#include <cstddef>
#include <cstdint>
#include <optional>
#include <string>
#include <vector>

#include "core/cluster/watch_op.hpp"
#include "core/environment.hpp"

namespace norikv::core {

/// The topology stream to each node: when it is opened, its backoff and its silence. Publishes `ConnectionEvent`s. The
/// session supplies tokens, and passes views and health reports on to `Topology`.
class Streams {
 public:
  explicit Streams(Environment& environment) : env_(environment) {}

  void add(std::size_t node, std::string address, TimePoint now);
  void remove(std::size_t node);
  void start(TimePoint now);
  /// Replaces all streams, including those in backoff: the cause of their failure may be gone.
  void reopen(TimePoint now);
  void close();

  /// A stream that has to be opened. The session answers with `open` or `await_token`.
  struct Due {
    std::size_t node = 0;
    std::uint64_t refused_token = 0;  ///< The generation of the last token that the node refused.
  };
  [[nodiscard]] bool has_due() const { return !due_.empty(); }
  [[nodiscard]] Due take_due();
  /// `token`: the generation of the token in `metadata`; 0 = none.
  void open(std::size_t node, Metadata metadata, std::uint64_t token);
  void await_token(std::size_t node);
  [[nodiscard]] bool awaits_token() const;
  void on_token(TimePoint now);
  /// Returns the nodes whose streams have waited for the token.
  [[nodiscard]] std::vector<std::size_t> on_no_token(const std::string& why, TimePoint now);

  /// The node of an open stream; none if the stream was cancelled, so that its messages are ignored.
  [[nodiscard]] std::optional<std::size_t> node_of(WatchId id) const;
  [[nodiscard]] std::optional<WatchId> stream_to(std::size_t node) const {
    return has(node) ? streams_[node]->id : std::nullopt;
  }
  /// Whether the node's stream is in this state; false without a stream.
  [[nodiscard]] bool is(std::size_t node, ConnectionState state) const {
    return has(node) && streams_[node]->op.state() == state;
  }
  [[nodiscard]] std::uint64_t token(std::size_t node) const { return streams_[node]->token; }

  /// What a stream shows about its node.
  struct Report {
    NodeHealth health{};
    std::string cause;
  };
  void on_view(std::size_t node, TimePoint now);
  /// The node has answered a request. `health`: the node's before this answer.
  void on_answer(std::size_t node, NodeHealth health, TimePoint now);
  /// If an answer has overtaken the node's first view: until when that view is worth waiting for.
  [[nodiscard]] std::optional<TimePoint> first_view_due(std::size_t node) const {
    return has(node) ? streams_[node]->first_view_due : std::nullopt;
  }
  /// Of any stream to the node.
  [[nodiscard]] std::optional<TimePoint> last_view(std::size_t node) const {
    return has(node) ? streams_[node]->last_view : std::nullopt;
  }
  /// Whether the node has sent neither a view nor an answer for much longer than between two views, although it has a
  /// stream. That is a sign of a frozen node, before its health changes.
  [[nodiscard]] bool is_overdue(std::size_t node, TimePoint now) const;
  /// A node that was down has answered, so its stream need not wait for the end of its backoff.
  void end_backoff(std::size_t node, TimePoint now) {
    if (is(node, ConnectionState::backing_off)) env_.timers.bring_forward(streams_[node]->timer, now);
  }
  [[nodiscard]] std::optional<Report> on_timer(std::size_t node, NodeHealth health, TimePoint now);
  /// A node with a silent stream is down after twice `ConnectionOptions::silence` without a view or an answer, but not
  /// before a new stream has been tried. Once the stream is silent, pauses of the loop do not count, so the silence is
  /// added up in short steps.
  ///
  /// Only complete messages count, and `ExtraConnections` lets views pass large replies on a slow link. Excusing slow
  /// transfers would hide real failures: puts can fill the link to a proxy whose server is frozen. So would counting
  /// received bytes, because a proxy can keep sending error pages.
  [[nodiscard]] std::optional<Report> on_silence_timer(std::size_t node, TimePoint now);
  /// `health`: the node's current one. `back_off` follows once the report has been published.
  [[nodiscard]] std::optional<Report> on_end(std::size_t node, const StreamEnd& end, NodeHealth health, TimePoint now);
  void back_off(std::size_t node, const std::string& why, TimePoint now);

  /// Why the node's stream ended last; empty if a view has arrived since.
  [[nodiscard]] std::string last_error(std::size_t node) const {
    return has(node) ? streams_[node]->error : std::string{};
  }
  /// Why no views come now. The message is empty if they do, or if the first stream is still connecting.
  [[nodiscard]] Outage present_failure(std::size_t node) const;
  /// The state of each stream, for a new subscriber.
  [[nodiscard]] std::vector<ConnectionEvent> states() const;

 private:
  struct Stream {
    std::string address;
    WatchOp op;
    std::optional<WatchId> id{};
    TimerId timer{};
    TimePoint due{};  // of the timer
    bool opened_before = false;
    std::optional<TimePoint> last_view{};
    std::optional<TimePoint> first_view_due{};
    bool awaits_token = false;
    std::uint64_t token = 0;
    std::uint64_t refused_token = 0;
    std::string error{};
    Incident incident = Incident::none;  // of the last end, until a view arrives
    TimePoint ended{};
    TimePoint answered{};  // when the node last answered a request
    // While the stream is silent: the node's last sign of life, moved on by the time in which the loop has not run.
    TimePoint silent_since{};
    TimerId silence_timer{};
    TimePoint silence_due{};
  };

  [[nodiscard]] bool has(std::size_t node) const { return node < streams_.size() && streams_[node]; }
  void execute(std::size_t node, const WatchOp::Step& step, const std::string& detail = {});
  void cancel(std::size_t node);
  void count_silence_from(std::size_t node, TimePoint since, TimePoint now);
  void publish(std::size_t node, ConnectionState state, const std::string& detail,
               std::optional<Duration> retry_in = {});

  Environment& env_;
  std::vector<std::optional<Stream>> streams_;  // by node
  std::vector<std::size_t> due_;
  std::uint64_t next_id_ = 1;
  bool started_ = false;
  bool closed_ = false;
};

}  // namespace norikv::core
