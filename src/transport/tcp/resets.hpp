#pragma once

#include <algorithm>
#include <chrono>
#include <cstddef>
#include <cstdint>
#include <optional>
#include <set>

#include <norikv/types.hpp>

namespace norikv::transport::tcp {

/// Decides when to reset the stream of a request that has timed out or was cancelled.
///
/// NoriKV closes a connection if more than 20 streams in its accept queue have been reset, and it can send data while
/// that queue is full. So resets are postponed until their requests are known to be accepted, except for a few writes.
/// Peers accept requests in order, so an answer proves that all earlier requests were accepted.
///
/// A proxy whose backend hangs answers nothing, and the postponed streams can use up its limit. So while the peer sends
/// any data, one of them is reset at intervals. That lets a new request through, whose answer releases the others.
/// If several streams are freed without an answer, the resets are overdue: they are sent, and no more are postponed.
/// That does not happen with a paused server, because it sends no data.
///
/// Each connection has its own schedule. Pure.
class ResetSchedule {
 public:
  /// Greater than 0, and rising in the order in which the requests are sent.
  using RequestId = std::uint64_t;
  /// The reset of a write is urgent, because gRPC or a proxy could pass the write on after the next write of its key.
  /// That is worse than a lost connection.
  enum class Urgency : std::uint8_t { low, high };

  /// The peer has answered this request, or has begun to.
  void on_answer(RequestId request) noexcept {
    accepted_ = std::max(accepted_, request);
    interval_has_answer_ = true;
    freed_streams_ = 0;
  }
  /// The stream has ended, or its owner has had to reset it, so it needs no later reset.
  void forget(RequestId request) noexcept {
    if (postponed_.empty()) return;
    postponed_.erase(request);
    urgent_.erase(request);
  }

  /// Gives up a request. Returns false if it is to be reset now; otherwise `take_due` will return it. `received` is any
  /// count that changes when data arrives from the peer.
  [[nodiscard]] bool try_postpone(RequestId request, Urgency urgency, TimePoint now, std::uint64_t received);

  [[nodiscard]] bool has_postponed() const noexcept { return !postponed_.empty(); }
  [[nodiscard]] std::size_t postponed() const noexcept { return postponed_.size(); }
  /// When to call `take_due`; nullopt = never.
  [[nodiscard]] std::optional<TimePoint> next_deadline() const noexcept;
  /// The next request to reset now. The owner may leave some for a later turn.
  [[nodiscard]] std::optional<RequestId> take_due(TimePoint now, std::uint64_t received);

  /// How many urgent resets of unaccepted requests are sent while the peer sends nothing. The other half of NoriKV's
  /// limit is left for the resets that free a stream, and for those that a transport can't postpone.
  static constexpr std::size_t max_in_silence = 10;
  /// The time between two resets that free a stream. A shorter one would notice sooner that a backend is back, but
  /// would also reach the limit of a paused server behind a proxy sooner.
  static constexpr Duration interval = std::chrono::milliseconds{500};
  /// How long after the peer's data the next stream is freed at the earliest. A server that continues after a pause
  /// sends data just before its first answer, and that must not make the urgent resets overdue.
  static constexpr Duration time_to_answer = interval / 2;
  /// How many streams are freed without an answer until urgent resets are overdue. A paused server reaches only one.
  static constexpr std::size_t urgent_overdue_at = 2;
  /// The same for all resets. It is higher, because a proxy forwards the resets to a server that may only be paused.
  static constexpr std::size_t all_overdue_at = 12;
  /// Bounds the memory for a peer that limits no streams and sends nothing. Further requests are reset at once.
  static constexpr std::size_t max_postponed = std::size_t{128} * 1024;

 private:
  void observe(TimePoint now, std::uint64_t received) noexcept;
  void start_interval(TimePoint now) noexcept;
  void end_interval(TimePoint now) noexcept;
  [[nodiscard]] bool is_overdue(Urgency urgency) const noexcept;
  [[nodiscard]] std::optional<RequestId> first_due() const noexcept;

  RequestId accepted_ = 0;  // the highest request that was answered
  std::size_t resets_in_silence_ = 0;
  std::set<RequestId> postponed_;
  std::set<RequestId> urgent_;  // a subset of `postponed_`
  TimePoint interval_ends_{};
  bool interval_has_answer_ = false;
  bool may_free_stream_ = true;    // data has arrived since a stream was last freed
  RequestId stream_to_free_ = 0;   // due until it has left `postponed_`
  std::size_t freed_streams_ = 0;  // since the last answer
  TimePoint observed_{};
  std::uint64_t received_ = 0;  // at `observed_`
};

}  // namespace norikv::transport::tcp
