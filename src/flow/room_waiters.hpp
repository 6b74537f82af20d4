#pragma once

#include <cstddef>
#include <cstdint>
#include <deque>
#include <optional>

#include <norikv/client.hpp>

#include "core/session.hpp"
#include "flow/admission.hpp"
#include "flow/clock.hpp"
#include "flow/reservations.hpp"

namespace norikv::flow {

/// The callbacks of `when_room`, first come, first served. They are woken one at a time, so that each sees what the
/// previous one has submitted. [loop thread]
class RoomWaiters {
 public:
  RoomWaiters(const LimitOptions& limits, core::Session& session, Admission& admission, const Clock& clock)
      : max_operations_(limits.operations), session_(session), admission_(admission), clock_(clock) {}

  /// `thread`: the thread that waits, unless it is the loop's. It can only submit after its callback has returned, so
  /// the room is reserved for it. Returns the waiter's id.
  std::uint64_t add(std::size_t operations, std::optional<Reservations::Caller> thread, ReadyCallback callback);
  /// Removes a waiter that is still there, and destroys its callback.
  void discard(std::uint64_t id);
  /// Delivers the callback of the first waiter, if it has room.
  void wake();
  /// Ends all waits: with success as far as there is room, and the others with `error`.
  void close(const Error& error);

  /// [any thread] Whether operations must be reported to `on_submitted`.
  [[nodiscard]] bool has_reservations() const { return reservations_.total() > 0; }
  /// `thread` has submitted an operation; none = the loop's thread.
  void on_submitted(std::optional<Reservations::Caller> thread);
  void advance_to(TimePoint now) { reservations_.expire(now); }
  [[nodiscard]] std::optional<TimePoint> next_deadline() const {
    return empty() ? std::nullopt : reservations_.next_expiry();
  }

  /// Whether the first waiter will be woken, at the latest when the running `jobs` have ended.
  [[nodiscard]] bool is_kept_out_only_by(Admission::Amount jobs) const;
  /// How many waiters were woken so far.
  [[nodiscard]] std::uint64_t woken() const { return woken_; }
  [[nodiscard]] bool empty() const { return waiters_.empty(); }

 private:
  struct Waiter {
    std::uint64_t id = 0;
    std::size_t operations = 0;
    std::optional<Reservations::Caller> thread;
    ReadyCallback callback;
  };

  [[nodiscard]] bool first_has_room() const;
  void call_first();

  const std::size_t max_operations_;
  core::Session& session_;
  Admission& admission_;
  const Clock& clock_;
  std::deque<Waiter> waiters_;  // with rising ids
  std::uint64_t last_id_ = 0;
  Reservations reservations_;
  std::optional<Reservations::Caller> calling_;  // the thread whose callback is running
  bool is_waking_ = false;                       // a delivery will call the first waiter
  std::uint64_t woken_ = 0;
};

}  // namespace norikv::flow
