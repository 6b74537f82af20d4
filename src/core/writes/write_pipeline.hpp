#pragma once

#include <algorithm>
#include <cstddef>
#include <cstdint>
#include <functional>
#include <list>
#include <memory_resource>
#include <optional>
#include <set>
#include <unordered_map>
#include <vector>

#include <norikv/options.hpp>

#include "core/confirm/write_pace.hpp"
#include "core/estimates/capacity.hpp"
#include "core/ids.hpp"
#include "core/timer_queue.hpp"
#include "core/writes/achieved_interval.hpp"
#include "core/writes/contention.hpp"
#include "core/writes/late_timers.hpp"
#include "core/writes/write_backlog.hpp"
#include "util/take_last.hpp"

namespace norikv::core {

/// Why a write has not been sent yet, in the order in which it can wait. A repetition continues at step 4.
///
///  1. It is an entry of a bulk call, for which its shard or link has no room yet (`flow::Scheduler`, `Capacity`). Any
///     other write is accepted or refused at once (`flow::Admission`; `WriteBacklog` only answers `has_room`).
///  2. Writes are combined, and an earlier group of its key has not ended (`flow::Combiner`).
///  3. It is in its lane (this class): an earlier write holds its place or is settling, the lane has all the writes in
///     flight that it may have, or the last one has started less than an interval ago (`spacing`, `WritePace`).
///     It also waits for a snapshot, and once more if the number of lanes changes (`Session::move_operations`).
///  4. It backs off for some commits, because other clients write there too (`WriteFsm::start`).
///  5. It reads its key, or the function of an update runs (`WriteFsm::on_first_read`).
///  6. The last write request of its lane or assumed shard is less than an interval old (`WriteFsm::on_ready_to_send`).
///  7. Like any request, and like the read of step 5, it lacks a token, a leader, an open shard or a slot at the node,
///     or it pauses before a retry (`Session::advance`, `Session::send`).
///
/// From step 3 on, `Operation::waits` says which it is.
///
/// This class controls the order and rate of a client's writes. See place.hpp for the terms lane and place.
///
/// A write waits for the place of its key, then holds it until it ends. If `in_flight_per_shard` is 1, it also needs
/// the place of its whole shard, unless it is ordered by key only. Every place is granted in the order of submission,
/// so no two writes wait for each other. After an unknown outcome a place "settles": it stays held for `lane_settle`,
/// because the server may still apply the write.
///
/// Writes of a shard start at least `spacing` apart. With several in flight, `WritePace` may lengthen the interval.
///
/// An exclusive operation (a snapshot, which can lose writes) overlaps with no write of its shard. While the shard
/// count is unknown, those writes can be in any lane, so it then excludes the writes of all lanes.
///
/// Four checks keep queues from growing too long. All but `is_full` use `Capacity::write_duration`.
///
/// | when              | function          | question                                         | if so               |
/// |-------------------|-------------------|--------------------------------------------------|---------------------|
/// | before submission | `depth`           | would the queue need a third of the timeout?     | `has_room` is false |
/// | at `enter`        | `is_full`         | has the queue reached the configured limit?      | `overloaded`        |
/// | at `enter`        | `misses_deadline` | would the write's deadline pass while it waits?  | `overloaded`        |
/// | after its wait    | `is_too_late`     | would the deadline pass before the answer comes? | `overloaded`        |
///
/// `depth` is the strictest. So the writes of a producer that follows `has_room` normally pass the other three, if they
/// have the client's default timeout and no bulk call writes beside them. Only `depth` uses `AchievedInterval`.
class WritePipeline {
 public:
  WritePipeline(const WriteOptions& options, TimerQueue& timers, Capacity& capacity,
                std::pmr::memory_resource* memory = std::pmr::get_default_resource())
      : options_(options), timers_(timers), capacity_(capacity), lanes_(memory), places_(memory) {}

  using Write = QueuedWrite;

  enum class Entry : std::uint8_t { started, queued, full, misses_deadline };
  enum class Limits : std::uint8_t { apply, waived };
  /// Starts, queues or rejects a write. `misses_deadline`: it would time out in the queue.
  Entry enter(const Write& write, TimePoint now, Limits limits = Limits::apply);

  /// Removes a queued write.
  void abandon(const Place& place, OpId write, TimePoint now);

  /// When `leave` frees the place: at once, or after `lane_settle`.
  enum class Leave : std::uint8_t { at_once, settle };
  void leave(const Place& place, Leave how, TimePoint now);

  // After a change of the number of lanes, for writes that have left their former places. None is rejected.
  /// Only the shards below `shards` have all their writes in their own lane.
  void set_shards_with_lane(std::uint32_t shards);
  /// Moves the places that are settling to their new lanes.
  void move_settling(std::uint32_t lanes);
  /// For a write that may be at the server. Its place must be ordered by key, and free.
  void enter_started(const Place& place, OpId write);
  void enter_queued(const Write& write);

  /// Dequeued writes, in order. The `started` ones now hold their place. The `late` ones have so little time left that
  /// sending them would end in an unknown outcome.
  struct Dequeued {
    std::vector<OpId> started;
    std::vector<OpId> late;
  };
  Dequeued take_ready(std::uint32_t lane, TimePoint now);
  /// Returns the next lane whose queue has changed, if any. Call `take_ready` for it, and when a lane's timer fires.
  [[nodiscard]] std::optional<std::uint32_t> take_changed() { return util::take_last(changed_); }

  /// When a queued write can start without any further event; none = never.
  [[nodiscard]] std::optional<TimePoint> next_ready(std::uint32_t lane) const;
  /// For assertions: whether a lane has such a write, and no timer that will start it.
  [[nodiscard]] bool has_overlooked_write() const;

  // The predictions below all rest on `Capacity::write_duration`.
  /// A write request that was `sent` has been acknowledged after `duration`.
  void on_acknowledged(std::uint32_t lane, TimePoint sent, Duration duration);
  /// Whether a write that is sent now is unlikely to end within `left`.
  [[nodiscard]] bool is_too_late(std::uint32_t lane, Duration left) const;
  /// How many writes may be pending for another one to end well within `timeout`.
  [[nodiscard]] WriteBacklog::Depth depth(Duration timeout) const;

  /// The earliest time for the lane's next write request. Spacing the starts is not enough: after a leader search or a
  /// blocked loop, several started writes would be sent together.
  /// `shard`: while the shard count is unknown, the write's shard under the assumed count. If that count is right,
  /// writes of different lanes can meet in this shard, and would collide if they were sent together.
  [[nodiscard]] TimePoint next_send(std::uint32_t lane, std::optional<std::uint32_t> shard = {}) const {
    return std::max(lane_at(lane).next_send, lane_at(shard.value_or(lane)).next_send);
  }
  void sent(std::uint32_t lane, TimePoint now, std::optional<std::uint32_t> shard = {});
  /// For a write that is in no lane. Returns when it is far enough from the lane's last write, and keeps the next one
  /// as far from it.
  [[nodiscard]] TimePoint reserve_gap(std::uint32_t lane, TimePoint now);
  /// Call it for each write request and for each write that ends at its first read, but not for other reads.
  void measure_interval(std::uint32_t lane, TimePoint now);
  /// The total of the time that does not count towards send intervals, up to the given moment. It is the time in
  /// repeated turns. The transport `h2` sends nothing during those, so writes before and after them leave together.
  using ExcludedTime = std::function<Duration(TimePoint)>;
  void exclude_from_intervals(ExcludedTime total) { excluded_ = std::move(total); }
  /// `next_send`, postponed by the excluded time since the previous write.
  [[nodiscard]] TimePoint earliest_send(std::uint32_t lane, std::optional<std::uint32_t> shard, TimePoint now) const {
    return std::max(interval_end(lane_at(lane), now), interval_end(lane_at(shard.value_or(lane)), now));
  }
  /// Call it before `next_send` for each write that must not take part in a fast start (`WritePace`). That write then
  /// has the steady interval before and after it.
  void end_fast_start(TimePoint now);
  struct Delayed {
    OpId write;
    TimePoint until;
  };
  /// A started write has `waited` for `next_send`. No more start while such writes accumulate.
  void on_send_delayed(std::uint32_t lane, Delayed delayed, Duration waited);
  /// The oldest such write, if its timer is late. The lane then forgets it. It may have gone on or ended since.
  [[nodiscard]] std::optional<OpId> take_overdue(std::uint32_t lane, TimePoint now);
  /// Such a write goes on, which it was allowed to do from `due`.
  void on_send_resumed(std::uint32_t lane, TimePoint due, TimePoint now) { lanes_[lane].timers.on_timer(due, now); }
  /// See `LateTimers::lateness`.
  [[nodiscard]] std::optional<Duration> timer_lateness(std::uint32_t lane, TimePoint now) const {
    return lane_at(lane).timers.lateness(now);
  }

  // Feedback from read-backs.
  /// `late`: the read-back was almost too late to detect a loss.
  void on_kept(const Place& place, bool late, WritePace::Loss loss = WritePace::Loss::costly);
  void on_lost(const Place& place, TimePoint now, WritePace::Loss loss = WritePace::Loss::costly);
  /// Writes are paced unless the node that has acknowledged the last one is trusted.
  void set_paced(bool is_paced) { pace_.set_limited(is_paced); }
  /// Another client writes to this place too.
  void on_conflict(const Place& place, TimePoint now) { contention_.on_conflict(key_place(place), now); }
  /// The backoff window in server commits, sized so that about half of the writes avoid a conflict; 0 = no conflict in
  /// the last few seconds.
  [[nodiscard]] std::uint32_t contention(const Place& place, TimePoint now) const;

  [[nodiscard]] std::size_t queued(std::uint32_t lane) const { return lane_at(lane).queued; }
  /// The number of the lane's writes that have started and not ended, plus those that are settling: they keep their
  /// place after an unknown outcome, because the server may still apply them.
  [[nodiscard]] std::size_t taken(std::uint32_t lane) const;
  /// The number of held places in all lanes.
  [[nodiscard]] std::size_t places() const { return places_.size(); }

  /// The latest time at which the started write of this place may be sent again after it was replaced. It leaves time
  /// for the writes that wait for its key or, if it holds the whole shard, for that shard (`RepetitionLimit`).
  [[nodiscard]] TimePoint repeats_until(const Place& place) const;
  /// Whether most of the writes that are queued in the place's lane wait for its key.
  [[nodiscard]] bool is_key_busy(const Place& place) const;
  /// Whether any number of writes of a shard may be in flight.
  [[nodiscard]] bool unlimited() const { return options_.in_flight_per_shard == 0; }

 private:
  // A place that is held by a write that is in flight, is queued, or is settling.
  struct Taken {
    OpId holder{};
    std::optional<TimePoint> settles{};
    std::list<Write> waiting{};
    std::optional<TimePoint> started{};  // only in the place of a key
  };
  struct Lane {
    std::uint32_t in_flight = 0;
    std::size_t queued = 0;
    std::size_t queued_by_key = 0;  // of those, with `Place::by_key`
    bool pipelined = false;         // it has had a write with `Place::by_key`
    bool exclusive = false;         // an exclusive operation is in flight
    std::list<Write> ready{};       // hold their places and wait for the lane, in the order of submission
    std::list<Place> settling{};    // earliest first
    TimePoint quiet{};              // when the last of them becomes free
    TimePoint closed_until{};       // while an exclusive operation settles
    TimePoint next_start{};
    TimePoint next_send{};
    TimePoint last_send{};
    Duration excluded_at_send{0};  // the total at `last_send`
    LateTimers timers{};
    std::optional<Delayed> oldest_delayed{};
    std::optional<TimePoint> last_write{};  // the time of the last `measure_interval` for this lane
    bool has_backlog = false;               // another write has been waiting since `last_write`
  };
  struct Wake {
    TimerId timer;
    TimePoint due;
  };

  [[nodiscard]] const Lane& lane_at(std::uint32_t id) const;
  // A key of `places_` is one of these two.
  [[nodiscard]] static Place key_place(const Place& place) { return {place.lane, place.key, true}; }
  [[nodiscard]] Place widest_place(const Place& place) const {
    return in_shard_order(place) ? Place{place.lane} : key_place(place);
  }
  [[nodiscard]] bool in_shard_order(const Place& place) const {
    return options_.in_flight_per_shard == 1 && !place.by_key;
  }
  template <class Visit>
  void for_places(const Place& place, Visit visit) {
    visit(key_place(place));
    if (in_shard_order(place)) visit(widest_place(place));
  }
  [[nodiscard]] bool holds_places(const Write& write) const;
  [[nodiscard]] bool is_full(const Lane& lane, const Place& place, bool key_is_free) const;
  /// 0 = unlimited.
  [[nodiscard]] std::uint32_t max_in_flight(const Place& place) const;
  void take_or_await_places(const Write& write);
  void mark_changed(std::uint32_t lane);
  void notify_other_lanes();
  void expire_estimates(std::uint32_t lane, TimePoint now);
  static void dequeue(Lane& lane, const Place& place);
  void pass_on(Lane& lane, const Place& held);
  void settle(Lane& lane, TimePoint now);
  void free(Lane& lane, const Place& place);
  /// When the lane can start this write; none if one in flight has to end first.
  [[nodiscard]] std::optional<TimePoint> free_at(const Lane& lane, const Write& write) const;
  [[nodiscard]] bool may_start(const Lane& lane, const Write& write, TimePoint now) const;
  void begin(std::uint32_t id, Lane& lane, const Write& write, TimePoint now);
  [[nodiscard]] bool misses_deadline(const Lane& lane, const Write& write, TimePoint now) const;
  /// 0 if it is unknown, so that no write is rejected on a guess.
  [[nodiscard]] Duration write_duration(std::uint32_t lane) const {
    return capacity_.write_duration(lane).value_or(Duration{0});
  }
  [[nodiscard]] Duration send_interval(std::uint32_t lane) const;
  void begin_interval(Lane& lane, TimePoint now, Duration length) const;
  [[nodiscard]] TimePoint interval_end(const Lane& lane, TimePoint now) const;
  void drop_if_idle(std::uint32_t id, TimePoint now);

  WriteOptions options_;
  TimerQueue& timers_;
  Capacity& capacity_;
  WritePace pace_;
  AchievedInterval lane_interval_;   // between two writes of a lane, whether or not they store anything
  AchievedInterval place_interval_;  // from the start of a write to its end, when the next one of its place can start
  TimePoint fast_start_ended_{};
  TimePoint last_loss_{};
  ExcludedTime excluded_;  // may be empty
  std::uint32_t shards_with_lane_ = vector_lane;
  std::set<std::uint32_t> exclusive_lanes_;  // those of `lanes_` that have had an exclusive operation
  std::uint32_t slowest_ = 0;                // of the lanes that are in use, the one whose writes take longest
  std::pmr::unordered_map<std::uint32_t, Lane> lanes_;
  const Lane idle_lane_{};  // stands for the lanes that are not in `lanes_`
  std::pmr::unordered_map<Place, Taken, PlaceHash> places_;
  Contention contention_;
  std::vector<std::uint32_t> changed_;             // lanes
  std::unordered_map<std::uint32_t, Wake> wakes_;  // by lane
};

}  // namespace norikv::core
