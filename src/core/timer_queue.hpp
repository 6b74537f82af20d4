#pragma once

#include <cstdint>
#include <optional>
#include <vector>

#include <norikv/types.hpp>

namespace norikv::core {

/// The purpose of a timer; the queue does not interpret it.
enum class TimerKind : std::uint8_t {
  operation_deadline,
  operation_wake,
  operation_second,  // sends a second request
  recheck,           // reads the key of a conditional write that is in flight
  correction,        // corrects such a write, whose key has another entry
  correction_copy,   // sends that correction once more
  slow_read,         // a read has passed `attempt_timeout`
  cancel_call,       // a write request has outlived its operation for long enough
  loop_check,        // detects a blocked loop
  lane,
  node_slot,
  opening,       // checks a request that may be opening a shard
  opening_wait,  // checks for how long a node that opens a shard has sent no view
  own_requests,  // the lock or a measurement has its next request
  own_work_end,  // a close stops waiting for them
  view,          // processes the next slice of a view
  watch,
  silence,    // checks for how long a node has been silent
  lockout,    // checks for how long a topology stream has been refused, or has had no token
  reconnect,  // of a node that has an outage
  doubt,      // checks for how long operations have waited for outages in doubt
  ready_deadline,
  sleep,
  close_grace,
  token
};

struct TimerToken {
  TimerKind kind{};
  std::uint64_t subject = 0;  ///< The operation, call, lane, node or waiter, depending on `kind`.
  friend bool operator==(const TimerToken&, const TimerToken&) = default;
};

/// Identifies a scheduled timer. A stale id is harmless: it never matches a later timer.
struct TimerId {
  std::uint32_t slot = 0;
  std::uint32_t version = 0;  ///< 0 = no timer.
};

/// All points in time that the session waits for: an indexed binary heap, so that scheduling and cancelling cost O(log
/// n) and nothing stale stays behind. Timers of the same moment are due in the order in which they were scheduled.
class TimerQueue {
 public:
  TimerId schedule(TimePoint at, TimerToken token);
  /// Cancels a timer and clears the id. Harmless if the timer has already fired or been cancelled.
  void cancel(TimerId& id);
  /// Whether the timer has neither fired nor been cancelled.
  [[nodiscard]] bool pending(TimerId id) const {
    return id.version != 0 && id.slot < slots_.size() && slots_[id.slot].version == id.version;
  }
  /// Makes a timer due at an earlier time, if it is pending.
  void bring_forward(TimerId id, TimePoint at);
  [[nodiscard]] std::optional<TimePoint> next_deadline() const;
  /// Takes one timer that is due, the earliest first.
  [[nodiscard]] std::optional<TimerToken> take_due(TimePoint now);
  [[nodiscard]] std::size_t size() const { return heap_.size(); }

 private:
  struct Slot {
    TimePoint at;
    std::uint64_t order = 0;
    TimerToken token;
    std::uint32_t version = 1;
    std::uint32_t position = 0;  // in heap_
  };

  [[nodiscard]] bool before(std::uint32_t a, std::uint32_t b) const;
  void place(std::size_t position, std::uint32_t slot);
  void sift_up(std::size_t position);
  void sift_down(std::size_t position);
  void remove_at(std::size_t position);

  std::vector<Slot> slots_;
  std::vector<std::uint32_t> heap_;  // slot numbers
  std::vector<std::uint32_t> free_;
  std::uint64_t next_order_ = 0;
};

}  // namespace norikv::core
