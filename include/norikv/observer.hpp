#pragma once

#include <cstddef>
#include <cstdint>
#include <functional>
#include <memory>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

#include <norikv/error.hpp>
#include <norikv/export.hpp>
#include <norikv/stats.hpp>
#include <norikv/types.hpp>

namespace norikv {

/// A W3C trace context, as its two HTTP headers. If `traceparent` is empty or invalid, neither is sent. A `tracestate`
/// that is invalid or longer than 512 characters is left out.
struct TraceContext {
  std::string traceparent;  ///< "00-<32 hex digits>-<16 hex digits>-<2 hex digits>", in lower case.
  std::string tracestate;   ///< The vendors' list; may be empty.
};

/// The type of an operation. New kinds are appended.
enum class OperationKind : std::uint8_t {
  get,
  put,
  remove,
  update,
  vector_create_index,
  vector_drop_index,
  vector_insert,
  vector_remove,
  vector_search,
  vector_get,
  transfer_shard,
  snapshot_shard,
  /// A read of the client's own, such as its search for a shard's leader. No callback waits for it, and it has no trace
  /// context, because it serves many operations.
  probe,
};

/// The enumerator's name. [any thread]
[[nodiscard]] NORIKV_EXPORT std::string_view to_string(OperationKind kind) noexcept;

/// Why an attempt was made. New reasons are appended.
enum class AttemptReason : std::uint8_t {
  first,   ///< The first attempt of the operation, or of its next step (the write of an `update`).
  retry,   ///< After a failed attempt, with or without backoff: see `Observer::on_retry`.
  hint,    ///< Follows a leader hint from another node.
  joined,  ///< Sent in parallel with an unanswered leader probe (RetryOptions::join_probe_after).
  hedge,   ///< Sent in parallel with an unanswered stale or bounded read (RetryOptions::hedge_after).
  moved,   ///< The leader moved while an attempt was in flight to the old one (RetryOptions::moved_patience).
  /// A read before or after a write, to confirm that write (WriteOptions::confirm), or to open its shard while the
  /// number of shards is in doubt.
  confirm,
};

/// The enumerator's name. [any thread]
[[nodiscard]] NORIKV_EXPORT std::string_view to_string(AttemptReason reason) noexcept;

/// What made the client try again: the retry classes of `RetryOptions`. New causes are appended.
enum class RetryCause : std::uint8_t {
  not_leader,         ///< The node does not lead the shard.
  unavailable,        ///< The request was definitely not sent.
  ambiguous,          ///< The outcome is unknown, and the request is safe to retry.
  throttled,          ///< The server or a proxy asked the client to slow down.
  consistency_level,  ///< The node uses different names for consistency levels.
  unfit,              ///< The node can't serve the request in any way; another one may.
  version_mismatch,   ///< The key has changed since the update read it: another round.
  unauthenticated,    ///< The node rejected the token or requires one: retry with another token or node.
};

/// The enumerator's name. [any thread]
[[nodiscard]] NORIKV_EXPORT std::string_view to_string(RetryCause cause) noexcept;

// The records passed to an observer. They never contain a key, value or token, and may be copied. Only the library
// creates them, and fields are only appended, so observers compiled against older headers keep working.

/// The client has started: its first loop turn is running.
struct ClientStart {
  std::uint64_t client = 0;  ///< The client's id within this process; every record carries it.
  TimePoint at{};
  /// Returns the client's `stats()`, or `std::nullopt` once it is destroyed. Does not keep it alive. [any thread]
  std::function<std::optional<Stats>()> stats;
};

/// Everything is released; the close callbacks come next.
struct ClientEnd {
  std::uint64_t client = 0;
  TimePoint at{};
  Stats stats;  ///< The final values.
};

/// An operation reached the loop's thread.
struct OperationStart {
  std::uint64_t client = 0;
  std::uint64_t operation = 0;  ///< `Operation::id`. Probe ids have the highest bit set.
  OperationKind kind{};
  std::optional<std::uint32_t> shard;
  TimePoint at{};
  Duration queued{};                          ///< Time from submission until it reached the loop's thread.
  TimePoint deadline{};                       ///< Far in the future for a probe.
  std::shared_ptr<const TraceContext> trace;  ///< May be null.
};

/// A request was handed to the transport.
struct AttemptStart {
  std::uint64_t client = 0;
  std::uint64_t operation = 0;
  OperationKind kind{};
  std::optional<std::uint32_t> shard;
  std::uint32_t number = 0;  ///< Within its operation, from 1.
  AttemptReason reason{};
  std::string node;
  TimePoint at{};
  std::shared_ptr<const TraceContext> trace;
};

/// An attempt has ended: it was answered, it failed, or it was abandoned (its operation has ended, or another attempt
/// was faster). An abandoned request may still be on the wire.
struct AttemptEnd {
  std::uint64_t client = 0;
  std::uint64_t operation = 0;
  OperationKind kind{};
  std::optional<std::uint32_t> shard;
  std::uint32_t number = 0;
  std::string node;
  std::optional<ErrorCode> error;  ///< Unset on success.
  TimePoint at{};
  Duration duration{};
  std::shared_ptr<const TraceContext> trace;
};

/// An attempt failed and will be followed by another.
struct RetryPlan {
  std::uint64_t client = 0;
  std::uint64_t operation = 0;
  OperationKind kind{};
  std::optional<std::uint32_t> shard;
  std::uint32_t after = 0;  ///< The number of the attempt that failed.
  std::string node;         ///< Where it failed.
  RetryCause cause{};
  ErrorCode error{};
  TimePoint at{};
  Duration pause{};  ///< Backoff before the next attempt; 0 = none.
  std::shared_ptr<const TraceContext> trace;
};

/// An operation has completed; its callback runs next (a probe has none).
struct OperationEnd {
  std::uint64_t client = 0;
  std::uint64_t operation = 0;  ///< 0 if it was rejected on submission, without an `OperationStart`.
  OperationKind kind{};
  std::optional<std::uint32_t> shard;
  std::optional<ErrorCode> error;  ///< Unset on success.
  bool maybe_applied = false;      ///< See `Error::maybe_applied`.
  Phase phase = Phase::queued;     ///< The stage that it had reached.
  std::uint32_t attempts = 0;
  std::string node;  ///< The last node tried, if any.
  TimePoint at{};
  Duration duration{};  ///< Since its caller submitted it.
  std::shared_ptr<const TraceContext> trace;
};

/// What the client did in one turn, which is one batch of its work. An iteration of the loop can have several turns,
/// above all if the loop is slow.
struct LoopTurn {
  std::uint64_t client = 0;
  TimePoint at{};
  /// Time since this turn was requested: by a submission from another thread, a network reply, or work left over from
  /// the previous turn. Unset if it was not requested.
  std::optional<Duration> queue_lag;
  /// How late the client's timer fired; unset if the timer did not trigger this turn.
  std::optional<Duration> timer_lag;
  Duration took{};             ///< Time spent in this turn, including callbacks and observers.
  std::size_t tasks = 0;       ///< Posted tasks that ran in this turn.
  std::size_t deliveries = 0;  ///< Callbacks and events that are left for the next turn.
};

/// Receives a client's activity (`ClientOptions::observer`). Derive from it and override the methods you need.
///
/// Threads: all methods run on the loop's thread. A shared observer is called on each client's loop thread.
///
/// Order: for each operation, its start, its attempts (a start and an end each) and retries, its end, then its
/// callback. Across operations, records arrive in the order of occurrence. They are delivered after the fact, so the
/// client's state may have changed since. One turn delivers at most 4 * `LimitOptions::callbacks_per_turn` records; the
/// rest follow in the next.
///
/// A method may call, close or destroy the client. Like a callback it must not block, and an exception terminates the
/// process. The client holds a reference to its observer for its whole lifetime.
class Observer {
 public:
  Observer() = default;
  Observer(const Observer&) = delete;
  Observer& operator=(const Observer&) = delete;
  virtual ~Observer() = default;

  // New methods are appended, with an empty body. Arguments are valid only during the call. [loop thread]

  /// Once, in the client's first turn, before anything else.
  virtual void on_client_start(const ClientStart&) {}
  /// An operation reached the loop's thread. Not called for operations rejected on submission.
  virtual void on_operation_start(const OperationStart&) {}
  /// A request was handed to the transport.
  virtual void on_attempt_start(const AttemptStart&) {}
  /// Once for each `on_attempt_start`.
  virtual void on_attempt_end(const AttemptEnd&) {}
  /// After the `on_attempt_end` of a failed attempt that will be retried (unless the operation ends first).
  virtual void on_retry(const RetryPlan&) {}
  /// Once for each operation, just before its callback.
  virtual void on_operation_end(const OperationEnd&) {}
  /// After the callbacks of a turn.
  virtual void on_turn(const LoopTurn&) {}
  /// The last call, made once before the close callbacks. Not made if the loop stops before the close completes.
  virtual void on_client_end(const ClientEnd&) {}
};

}  // namespace norikv
