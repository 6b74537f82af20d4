#pragma once

#include <cstdint>
#include <optional>

#include "flow/bulk_table.hpp"
#include "flow/room_waiters.hpp"
#include "flow/scheduler.hpp"
#include "flow/submitter.hpp"

namespace norikv::flow {

/// Everything between the user's call and the session, as one part for a driver (`ClientCore`, or a test). It also
/// keeps the time of the session, so that the driver has one deadline to wait for. [loop thread]
class Flow {
 public:
  /// The options, the session and the admission must outlive it.
  Flow(const ClientOptions& options, core::Session& session, Admission& admission, Clock clock,
       core::Session::TrafficSource traffic_of);

  [[nodiscard]] Submitter& submitter() { return submitter_; }
  [[nodiscard]] RoomWaiters& waiters() { return waiters_; }
  [[nodiscard]] BulkTable& bulks() { return bulks_; }

  /// Cancels an operation or a bulk call.
  void cancel(std::uint64_t id, TimePoint now);
  /// Closes the session too.
  void close(Duration grace, TimePoint now);

  /// Starts waiting work, and returns the number of jobs that have started. Call it after the deliveries of each turn.
  std::size_t run(TimePoint now);
  /// Whether a turn is needed at once.
  [[nodiscard]] bool is_due() const { return !session_.deliveries().empty() || scheduler_.is_due(); }
  /// Whether any callback is outstanding.
  [[nodiscard]] bool busy() const { return session_.busy() || !waiters_.empty(); }

  /// Fires all timers that are due, those of the session included.
  void advance_to(TimePoint now);
  /// Whether the driver must call `Session::start_stall_clock`. Ask after each input, before `next_deadline`.
  [[nodiscard]] bool needs_stall_clock() const {
    return !session_.stall_clock().next_check() && (session_.has_operations() || scheduler_.has_jobs());
  }
  [[nodiscard]] std::optional<TimePoint> next_deadline() const;

 private:
  core::Session& session_;
  const Clock clock_;
  const core::Session::TrafficSource traffic_of_;
  Submitter submitter_;
  RoomWaiters waiters_;
  Scheduler scheduler_;
  BulkTable bulks_;
  std::uint32_t total_shards_ = session_.total_shards();  // under which the waiting work has its shards
  std::optional<TimePoint> fail_fast_cutoff_;             // at the last `run`
};

}  // namespace norikv::flow
