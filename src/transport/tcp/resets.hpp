#pragma once

#include <algorithm>
#include <chrono>
#include <cstddef>
#include <cstdint>
#include <optional>
#include <set>
#include <vector>

#include <norikv/types.hpp>

namespace norikv::transport::tcp {

/// Decides when to reset the stream of a request that has timed out or was cancelled.
///
/// NoriKV closes a connection if more than 20 streams in its accept queue have been reset, and it can send data while
/// that queue is full. So only a few requests are reset before they are known to be accepted, and the other resets are
/// postponed until then. Peers accept requests in order, so an answer proves that all earlier requests were accepted.
///
/// A proxy whose backend hangs answers nothing, and the postponed streams can use up its limit. So while the peer sends
/// any data, one of them is reset at intervals. That lets a new request through, whose answer releases the others.
/// Releasing all of them after some time would not be safe, because a proxy forwards the resets to a paused server.
///
/// Each connection has its own schedule. Pure.
class ResetSchedule {
 public:
  /// Greater than 0, and rising in the order in which the requests are sent.
  using RequestId = std::uint64_t;
  /// The reset of a write is urgent, because a proxy that holds the write could forward it after the next write of its
  /// key. That is worse than a lost connection, so urgent resets are limited only while the peer is silent.
  enum class Urgency : std::uint8_t { low, high };

  /// The peer has answered this request, or has begun to.
  void on_answer(RequestId request) noexcept { accepted_ = std::max(accepted_, request); }
  /// The stream has ended, or its owner has had to reset it, so it needs no later reset.
  void forget(RequestId request) noexcept {
    if (!postponed_.empty()) postponed_.erase(request);
  }

  /// Gives up a request. Returns false if it is to be reset now; otherwise `take_due` will return it. `received` is any
  /// count that changes when data arrives from the peer.
  [[nodiscard]] bool try_postpone(RequestId request, Urgency urgency, TimePoint now, std::uint64_t received);

  [[nodiscard]] bool has_postponed() const noexcept { return !postponed_.empty(); }
  /// When to call `take_due`; nullopt = never.
  [[nodiscard]] std::optional<TimePoint> next_deadline() const noexcept;
  /// The next request to reset now. The owner may leave some for a later turn.
  [[nodiscard]] std::optional<RequestId> take_due(TimePoint now, std::uint64_t received);

  /// How many unaccepted requests may be reset while the peer sends nothing. The other half of NoriKV's limit is left
  /// for the resets that free a stream, and for those that a transport can't postpone.
  static constexpr std::size_t max_in_silence = 10;
  /// The same with low urgency, whatever the peer sends. It is lower, so that reads leave some resets to writes.
  static constexpr std::size_t max_unaccepted = max_in_silence / 2;
  /// The time between two resets that free a stream. A shorter one would notice sooner that a backend is back, but
  /// would also reach the limit of a paused server behind a proxy sooner.
  static constexpr Duration interval = std::chrono::milliseconds{500};
  /// Bounds the memory for a peer that limits no streams and sends nothing. Further requests are reset at once.
  static constexpr std::size_t max_postponed = std::size_t{128} * 1024;

 private:
  void observe(TimePoint now, std::uint64_t received) noexcept;
  [[nodiscard]] bool try_count_unaccepted(RequestId request, Urgency urgency);
  [[nodiscard]] bool has_accepted_postponed() const noexcept;

  RequestId accepted_ = 0;             // the highest request that was answered
  std::vector<RequestId> unaccepted_;  // the resets that count against `max_unaccepted`
  std::size_t resets_in_silence_ = 0;
  std::set<RequestId> postponed_;
  TimePoint interval_ends_{};
  bool may_free_stream_ = true;  // data has arrived since the last reset that was sent to free a stream
  TimePoint observed_{};
  std::uint64_t received_ = 0;  // at `observed_`
};

}  // namespace norikv::transport::tcp
