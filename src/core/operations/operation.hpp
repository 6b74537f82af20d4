#pragma once

#include <cstddef>
#include <cstdint>
#include <optional>
#include <string>
#include <utility>
#include <vector>

#include "core/operations/attempts.hpp"
#include "core/operations/error_report.hpp"
#include "core/operations/request.hpp"
#include "core/operations/retry_policy.hpp"
#include "core/routing/route.hpp"
#include "core/timer_queue.hpp"
#include "core/writes/write_fsm.hpp"

namespace norikv::core {

/// What an operation waits for. A slow earlier request of it may be in flight meanwhile.
enum class Waits : std::uint8_t {
  lane,           ///< Only writes: earlier writes of its shard or key.
  write_backoff,  ///< Only writes: the end of the pause after a loss or a conflict, or before a snapshot.
  send_interval,  ///< Only writes: the end of the interval between two write requests of its lane.
  decision,       ///< The result of the user's update function.
  connection,     ///< Only with `fail_fast`: the attempt to connect that decides an outage in doubt.
  token,
  leader,   ///< The result of a leader search.
  opening,  ///< The end of another request, which may be opening its shard.
  slot,     ///< A free slot at a node.
  pause,
  answer,
};

/// The ids of probes, the session's own reads, have this bit set.
inline constexpr std::uint64_t probe_id_bit = std::uint64_t{1} << 63;

/// One operation from submission to completion: what it sends next, and what it waits for.
class Operation {
  Request request_;  // first, because `write` refers to it

 public:
  Operation(Request&& request, Callback&& callback);

  [[nodiscard]] const Request& request() const { return request_; }
  [[nodiscard]] Request& request() { return request_; }
  [[nodiscard]] OpId id() const { return request_.id; }
  [[nodiscard]] std::uint32_t shard() const { return request_.shard; }
  [[nodiscard]] bool is_probe() const { return (std::to_underlying(id()) & probe_id_bit) != 0; }
  /// Whether it is a probe that ends with its leader search.
  [[nodiscard]] bool only_finds_leader() const { return is_probe() && !request_.is_background(); }
  /// Whether its write request is in flight.
  [[nodiscard]] bool awaits_write() const { return stage() == Stage::request && in_flight.any(); }
  /// Whether it holds its place in the `WritePipeline`.
  [[nodiscard]] bool has_place() const { return write.has_place() && !is_requeued; }
  [[nodiscard]] bool writes() const { return request_.effect() == Effect::write; }
  [[nodiscard]] Callback take_callback() { return std::move(callback_); }

  // The current stage and its request.
  [[nodiscard]] Stage stage() const { return write.stage(); }
  [[nodiscard]] wire::Method method() const { return stage() == Stage::request ? request_.method : wire::Method::get; }
  [[nodiscard]] const wire::Payload& payload() const { return write.payload(); }
  /// The fields that are appended to the payload for a node with this dialect.
  [[nodiscard]] std::string suffix(Dialect dialect) const;
  [[nodiscard]] Effect stage_effect() const { return effect_of(method()); }
  /// Whether the request is safe to send twice.
  [[nodiscard]] bool may_be_resent() const { return stage_effect() == Effect::read || request_.may_be_resent(); }
  /// Of a request that is sent now.
  [[nodiscard]] TimePoint attempt_deadline(const RetryOptions& retry, TimePoint now) const;
  /// Why the next request is sent, for the observer.
  void set_reason(AttemptReason reason) { reason_ = reason; }
  [[nodiscard]] AttemptReason take_reason() { return std::exchange(reason_, AttemptReason::first); }

  // Waiting.
  [[nodiscard]] Waits waits() const { return waits_; }
  void wait_for(Waits what) { waits_ = what; }
  void wait_for_slot(std::size_t node) {
    waits_ = Waits::slot;
    queued_at_ = node;
  }
  [[nodiscard]] std::optional<std::size_t> queued_at() const { return queued_at_; }
  /// Returns the node in whose queue it was, if any.
  std::optional<std::size_t> leave_slot_queue() { return std::exchange(queued_at_, std::nullopt); }
  [[nodiscard]] Phase phase() const;

  /// What the operation itself knows for its error. `Session::facts_of` adds what the other parts know.
  [[nodiscard]] ErrorFacts facts(Ending ending, Verdict verdict) const;

  /// Marks the node indices that the operation refers to.
  void mark_nodes(std::vector<bool>& marks) const;

  Route route;
  InFlight in_flight;
  AttemptLog failures;
  bool has_recovered = false;  ///< Its latest reply was a success.
  /// A started write waits for its place in another lane. It may go on reading meanwhile.
  bool is_requeued = false;
  /// It has sent nothing because its deadline had passed. It must go on if that deadline is postponed after all.
  bool stopped_at_deadline = false;
  RetryPolicy retries;
  WriteFsm write;
  struct Timers {
    TimerId deadline;
    TimerId wake;
    TimerId second;   ///< For a second request.
    TimerId recheck;  ///< Also for the correction that may follow.
  } timers;
  std::vector<CallId> corrected{};  ///< The earlier writes of its `Correction` that are in flight.
  std::vector<OpId> rechecks;       ///< The reads that were started beside its latest write request.

 private:
  Callback callback_;
  AttemptReason reason_ = AttemptReason::first;
  Waits waits_ = Waits::lane;
  std::optional<std::size_t> queued_at_;

  friend class Operations;
  struct Links {
    std::uint64_t generation = 0;  // of drain barriers
    Operation* newer = nullptr;    // in the list of its shard
    Operation* older = nullptr;
    bool runnable = false;
  } links_;
};

}  // namespace norikv::core
