#pragma once

#include <chrono>
#include <cstddef>
#include <cstdint>
#include <optional>

#include <norikv/types.hpp>

#include "transport/tcp/traffic.hpp"

namespace norikv::transport::tcp {

/// Decides when to replace a silent connection. A NAT or load balancer can drop a connection, or a machine can fail,
/// without a reset: the connection stays open for the client, but requests get no response. A frozen peer looks the
/// same, but does not respond on a new connection either. A peer that is only slow answers a ping.
///
/// So if requests are pending and no data arrives, the peer is pinged. If it does not answer, a replacement is dialled.
/// If the replacement works and the old connection is still silent, the old one is reset.
///
/// A replacement can also be accepted and stay silent, by the kernel of a frozen peer or by a load balancer that
/// forwards it to a failed machine. The second one is dialled immediately, because the load balancer may pick another
/// backend. Later ones back off, so that they do not pile up at a frozen peer. There is no backoff if TCP segments are
/// not acknowledged, which means that the machine or the network is down.
///
/// Each connection has its own detector. Pure.
class SilenceDetector {
 public:
  enum class Step : std::uint8_t {
    none,
    ask,      ///< Send a ping, or a request that every peer answers immediately.
    dial,     ///< Dial a replacement, then call `on_replacement_ready` or `on_replacement_failed`.
    keep,     ///< The connection is alive: discard the replacement.
    replace,  ///< Reset the connection. Its requests in flight will not be answered.
  };

  /// A request was sent.
  void on_request(TimePoint now) noexcept;
  /// The peer sent a response other than a ping acknowledgement. `waiting` requests are still pending.
  void on_answer(std::size_t waiting) noexcept;
  /// The peer has responded on the replacement.
  void on_replacement_ready(TimePoint now) noexcept;
  /// The replacement was refused, or the peer did not respond on it. `waiting` requests are still pending.
  void on_replacement_failed(TimePoint now, std::size_t waiting) noexcept;
  /// Ends the pause before the next replacement, if there is one.
  void end_backoff(TimePoint now) noexcept;

  /// Whether the connection is suspect. If so, call `advance_to` whenever data arrives, not only at the deadline.
  [[nodiscard]] bool suspects() const noexcept { return stage_ != Stage::listening; }
  /// Whether the peer has not answered the ping in time, and has sent nothing since.
  [[nodiscard]] bool has_missed_ping() const noexcept { return suspects() && stage_ != Stage::asked; }
  /// Whether the peer has answered neither the ping nor a replacement, and has sent nothing since.
  [[nodiscard]] bool is_unresponsive() const noexcept { return is_unresponsive_; }
  /// When to call `advance_to`; nullopt = never.
  [[nodiscard]] std::optional<TimePoint> next_deadline() const noexcept;
  /// `traffic` has the connection's statistics. Without them the connection is never replaced.
  [[nodiscard]] Step advance_to(TimePoint now, const std::optional<Traffic>& traffic, std::size_t waiting) noexcept;

  // How long a connection may be silent, while requests wait, before its peer is pinged. All steps together take less
  // than two seconds if another connection works at once, and less than three if the second one does.
  static constexpr Duration shortest_limit = std::chrono::milliseconds{750};
  static constexpr Duration time_to_answer = std::chrono::milliseconds{500};
  /// How long the old connection may stay silent after the replacement has responded: a resumed peer answers on both.
  static constexpr Duration grace = std::chrono::milliseconds{350};
  /// The same with estimated traffic, where a large message on a slow network looks like silence. As long as possible
  /// if all steps are to take less than five seconds, also with a second replacement.
  static constexpr Duration estimated_grace = std::chrono::milliseconds{2250};
  /// The time between dials if the replacement was refused. A replacement that fails later than this counts as silent.
  static constexpr Duration pause = std::chrono::milliseconds{500};
  /// The time between dials if the replacement was silent.
  static constexpr Duration shortest_interval = std::chrono::seconds{1};
  static constexpr Duration longest_interval = std::chrono::seconds{20};
  static constexpr int interval_growth = 10;
  /// Servers count pings between which they send nothing else, and refuse the fourth one within five minutes. With this
  /// factor there are three at most.
  static constexpr int limit_growth = 8;
  static constexpr Duration longest_limit = std::chrono::minutes{10};

 private:
  enum class Stage : std::uint8_t { listening, asked, dialling, paused, comparing };

  [[nodiscard]] bool shows_activity(const Traffic& traffic) const noexcept;
  void listen(std::optional<TimePoint> since) noexcept;

  Stage stage_ = Stage::listening;
  std::optional<TimePoint> since_;  // when the silence began; none = no request waits
  Duration limit_ = shortest_limit;
  Duration interval_ = shortest_interval;
  TimePoint due_{};                      // the deadline in all stages except `listening`
  TimePoint dialled_{};                  // when the last replacement was dialled
  Traffic before_;                       // the statistics at the time of the ping
  bool requested_ = false;               // a request has needed the connection since `dialled_`
  bool replacement_was_silent_ = false;  // the last replacement was not refused, but received nothing
  bool is_unresponsive_ = false;
};

}  // namespace norikv::transport::tcp
