#pragma once

#include <cstddef>
#include <cstdint>
#include <optional>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

#include "core/operations/attempts.hpp"
#include "core/operations/request.hpp"
#include "core/operations/retry_policy.hpp"
#include "core/routing/route.hpp"
#include "core/timer_queue.hpp"
#include "core/writes/write_state.hpp"

namespace norikv::core {

/// The stages of a write. A read has only `request`.
enum class Stage : std::uint8_t {
  first_read,  ///< Reads the key, to check a condition or to compare with the read-back.
  request,     ///< Sends the request itself.
  read_back,   ///< Reads the key again, to see whether the write took effect.
};

/// What an operation waits for. A slow earlier request of it may be in flight meanwhile.
enum class Waits : std::uint8_t {
  turn,      ///< Its turn among the writes.
  decision,  ///< The result of the user's update function.
  token,
  leader,  ///< The result of a leader search.
  slot,    ///< A free slot at a node.
  pause,
  answer,
};

/// The ids of probes, the session's own reads for a leader search, have this bit set.
inline constexpr std::uint64_t probe_id_bit = std::uint64_t{1} << 63;

/// One operation from submission to completion: what it sends next, and what it waits for.
class Operation {
 public:
  Operation(Request&& request, Callback&& callback);

  [[nodiscard]] const Request& request() const { return request_; }
  [[nodiscard]] OpId id() const { return request_.id; }
  [[nodiscard]] std::uint32_t shard() const { return request_.shard; }
  [[nodiscard]] bool is_probe() const { return (static_cast<std::uint64_t>(id()) & probe_id_bit) != 0; }
  [[nodiscard]] bool writes() const { return request_.effect() == Effect::write; }
  [[nodiscard]] Ticket& ticket() { return request_.ticket; }
  [[nodiscard]] Callback take_callback() { return std::move(callback_); }

  // The current stage and its request.
  void enter(Stage stage);
  [[nodiscard]] Stage stage() const { return next_.stage; }
  [[nodiscard]] wire::Method method() const { return stage() == Stage::request ? request_.method : wire::Method::get; }
  [[nodiscard]] const wire::Payload& payload() const {
    return stage() == Stage::request ? request_.payload : next_.read;
  }
  /// The fields that are appended to the payload for a node with this dialect.
  [[nodiscard]] std::string suffix(Dialect dialect) const;
  [[nodiscard]] Effect stage_effect() const { return effect_of(method()); }
  /// Whether the request is safe to send twice.
  [[nodiscard]] bool repeatable() const { return stage_effect() == Effect::read || request_.has_idempotency_key; }
  /// Whether the request is a read that serves only to confirm the write.
  [[nodiscard]] bool reads_for_write() const {
    return stage() == Stage::read_back || (stage() == Stage::first_read && !request_.conditional);
  }
  /// Why the next request is sent, for the observer.
  void set_reason(AttemptReason reason) { next_.reason = reason; }
  [[nodiscard]] AttemptReason take_reason() { return std::exchange(next_.reason, AttemptReason::first); }
  /// For repeating a lost write, which the server would skip under its old key.
  void replace_idempotency_key(std::string key) { next_.idempotency_key = std::move(key); }

  // The rounds of an update. The user's function runs outside the session, between the first two calls.
  [[nodiscard]] UpdateFunction begin_round();
  /// Builds the put that replaces version `found` with the function's result.
  void end_round(UpdateFunction update, const Change& change, std::optional<Version> found,
                 std::string_view idempotency_key);
  void discard_round() { request_.conditional->decided = false; }

  // Waiting.
  [[nodiscard]] Waits waits() const { return waits_; }
  void wait_for(Waits what) { waits_ = what; }
  void wait_for_slot(std::size_t node) {
    waits_ = Waits::slot;
    queued_at_ = node;
  }
  /// Returns the node in whose queue it was, if any.
  std::optional<std::size_t> leave_queue() { return std::exchange(queued_at_, std::nullopt); }
  [[nodiscard]] Phase phase() const;

  // Errors.
  [[nodiscard]] Error last_error() const { return error_of(retries.last_verdict()); }
  [[nodiscard]] Error error_of(const Verdict& verdict) const;
  [[nodiscard]] Error error(ErrorCode code, std::string_view message) const;

  /// Marks the node indices that the operation refers to.
  void mark_nodes(std::vector<bool>& marks) const;

  Route route;
  InFlight in_flight;
  AttemptLog failures;
  RetryPolicy retries;
  WriteState write;
  struct Timers {
    TimerId deadline;
    TimerId wake;
    TimerId second;  ///< For a second request.
  } timers;

 private:
  struct NextRequest {
    Stage stage = Stage::request;
    AttemptReason reason = AttemptReason::first;
    wire::Payload read;           // the get of a write's key
    std::string idempotency_key;  // overrides the payload's, unless empty
  };

  Request request_;
  Callback callback_;
  NextRequest next_;
  Waits waits_ = Waits::turn;
  std::optional<std::size_t> queued_at_;

  friend class Operations;
  struct Links {
    std::uint64_t generation = 0;  // of drain barriers
    Operation* newer = nullptr;    // in the list of its shard
    Operation* older = nullptr;
    bool runnable = false;
  } links_;
};

/// How many bytes of a server's or transport's text an error quotes.
inline constexpr std::size_t max_detail = 200;

}  // namespace norikv::core
