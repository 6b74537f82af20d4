#pragma once

#include <cstdint>
#include <optional>

#include <norikv/cluster.hpp>
#include <norikv/options.hpp>

namespace norikv::core {

/// The state machine of one topology stream, which is reopened with backoff when it ends or falls silent. `Streams`
/// executes the returned `Step`s.
class WatchOp {
 public:
  explicit WatchOp(const ConnectionOptions& options) : reconnect_(options.reconnect), silence_(options.silence) {}

  /// What to do after an input.
  struct Step {
    bool open = false;                   ///< Open a stream, replacing the current one.
    std::optional<TimePoint> wake_at{};  ///< Call `on_timer` then.
    std::optional<ConnectionState> new_state{};
    std::optional<Duration> retry_in{};  ///< Set if `new_state` is `backing_off`.
  };

  [[nodiscard]] Step start(TimePoint now);
  /// Opens a stream without reporting a new state.
  [[nodiscard]] Step open_again(TimePoint now);
  [[nodiscard]] Step on_view(TimePoint now);
  /// `fraction` is a random number in (0, 1], for the jitter of the pause.
  [[nodiscard]] Step on_end(TimePoint now, double fraction);
  [[nodiscard]] Step on_timer(TimePoint now, double fraction);

  [[nodiscard]] ConnectionState state() const { return state_; }
  /// Streams that ended in a row without a single view.
  [[nodiscard]] std::uint32_t failures() const { return failures_; }
  /// Streams that were replaced for their silence since the last view.
  [[nodiscard]] std::uint32_t silences() const { return silences_; }

 private:
  Backoff reconnect_;
  Duration silence_;
  ConnectionState state_ = ConnectionState::connecting;
  bool started_ = false;
  TimePoint last_heard_{};  // the last view, or when the stream was opened
  std::uint32_t failures_ = 0;
  std::uint32_t silences_ = 0;
};

}  // namespace norikv::core
