#pragma once

#include <cstddef>
#include <cstdint>
#include <list>
#include <memory_resource>
#include <optional>
#include <unordered_map>
#include <vector>

#include <norikv/options.hpp>

#include "core/ids.hpp"
#include "core/timer_queue.hpp"
#include "core/writes/contention.hpp"
#include "core/writes/write_pace.hpp"

namespace norikv::core {

/// Who writes when: the order and the pace of a client's writes.
///
/// A write waits until its turn comes, takes a place, and leaves it when it is confirmed. After an unknown outcome the
/// place stays taken for `lane_settle`, because the write may still be carried out. Writes that share a place follow
/// each other in the order of submission: those of a shard if one is in flight per shard, else those of a key.
///
/// Writes of a shard start at a distance from each other: what the user wants, or where several are in flight what the
/// server turns out to bear.
///
/// An exclusive operation (a snapshot, which can lose writes) overlaps with no write of its shard.
class WritePipeline {
 public:
  WritePipeline(const WriteOptions& options, TimerQueue& timers,
                std::pmr::memory_resource* memory = std::pmr::get_default_resource())
      : options_(options), timers_(timers), lanes_(memory), places_(memory) {}

  enum class Share : std::uint8_t { one, all };
  struct Write {
    OpId id{};
    Place place;
    TimePoint deadline = TimePoint::max();
    Share share = Share::one;
  };

  enum class Entry : std::uint8_t { started, queued, full, misses_deadline };
  /// A write wants to start. `misses_deadline`: it could not make its deadline behind the writes before it.
  Entry enter(const Write& write, TimePoint now);

  /// A write that waited gave up.
  void abandon(const Place& place, OpId write, TimePoint now);

  /// A place is free again: at once, or (`settle`) after `lane_settle`.
  enum class Leave : std::uint8_t { at_once, settle };
  void leave(const Place& place, Leave how, TimePoint now);

  /// Those whose turn it is, in order. Who is `started` holds a place from here on; who is `late` has too little time
  /// left: sent now, it would end with an unknown outcome.
  struct Turns {
    std::vector<OpId> started;
    std::vector<OpId> late;
  };
  Turns take_ready(std::uint32_t lane, TimePoint now);
  /// A lane in which somebody may start, or has given up: `take_ready` is to be asked, and when a timer of the lane is
  /// due. None = there is none.
  [[nodiscard]] std::optional<std::uint32_t> take_changed();

  /// When somebody may start without anything else happening; none = never.
  [[nodiscard]] std::optional<TimePoint> next_ready(std::uint32_t lane) const;

  /// A write of this lane took so long on the wire; what `enter` estimates with.
  void observe(std::uint32_t lane, Duration time_on_wire);

  /// When the request of a write may go on the wire. After a search for the leader, or a loop that was blocked, those
  /// of several writes would leave together.
  [[nodiscard]] TimePoint next_send(std::uint32_t lane) const;
  void sent(std::uint32_t lane, TimePoint now);

  // What became of writes that were confirmed.
  /// `late`: what told that came so long after the acknowledgement that a lost write could hardly have been recognised.
  void on_kept(const Place& place, bool late);
  void on_lost(const Place& place, TimePoint now);
  void on_reliable_server() { pace_.lift(); }
  /// Somebody else writes here too.
  void on_conflict(const Place& place, TimePoint now) { contention_.on_conflict(place, now); }
  /// To how many commits of the server writers of this place should spread, so that about half of their writes meet
  /// nobody else's; 0 = nobody else has been noticed for some seconds.
  [[nodiscard]] std::uint32_t contention(const Place& place, TimePoint now) const;

  [[nodiscard]] std::size_t queued(std::uint32_t lane) const;
  /// Places taken, settling ones included.
  [[nodiscard]] std::size_t taken(std::uint32_t lane) const;
  /// The same of all lanes.
  [[nodiscard]] std::size_t places() const { return places_.size(); }

  /// Whether any number of writes of a shard may be in flight.
  [[nodiscard]] bool unlimited() const { return options_.in_flight_per_shard == 0; }

 private:
  struct Waiting {
    OpId id{};
    std::uint64_t key = 0;
    TimePoint deadline{};
    Share share{};
  };
  // A place that is taken: by a write in flight, by one that is first among those that wait for the lane, or by one
  // that settles.
  struct Taken {
    std::optional<TimePoint> settles{};
    std::list<Waiting> waiting{};
  };
  struct Lane {
    std::uint32_t in_flight = 0;
    std::size_t queued = 0;
    bool exclusive = false;               // the one in flight has all of the lane
    std::list<Waiting> ready{};           // whose place is theirs, in the order of submission
    std::list<std::uint64_t> settling{};  // keys, in the order in which they have settled
    TimePoint quiet{};                    // what settles has ended by then
    TimePoint closed_until{};             // an exclusive operation settles
    TimePoint next_start{};
    TimePoint next_send{};
    Duration typical_write{};  // moving average while it is busy; 0 = nothing known yet
  };

  void start_ready(std::uint32_t id, Lane& lane, Turns& turns, TimePoint now);
  [[nodiscard]] Place normal(const Place& place) const;
  void settle(std::uint32_t id, Lane& lane, TimePoint now);
  void free(Lane& lane, const Place& place);
  /// When this much of the lane is free by time alone; none if an answer has to come first.
  [[nodiscard]] std::optional<TimePoint> free_at(const Lane& lane, Share share) const;
  [[nodiscard]] bool may_start(const Lane& lane, Share share, TimePoint now) const;
  void begin(std::uint32_t id, Lane& lane, Share share, TimePoint now);
  [[nodiscard]] bool misses_deadline(const Lane& lane, const Taken& place, TimePoint deadline, TimePoint now) const;
  [[nodiscard]] Duration distance(std::uint32_t lane) const;
  void drop_if_idle(std::uint32_t id, TimePoint now);

  WriteOptions options_;
  TimerQueue& timers_;
  WritePace pace_;
  std::pmr::unordered_map<std::uint32_t, Lane> lanes_;
  std::pmr::unordered_map<Place, Taken, PlaceHash> places_;
  Contention contention_;
  std::vector<std::uint32_t> changed_;                // lanes
  std::unordered_map<std::uint32_t, TimerId> wakes_;  // by lane
};

}  // namespace norikv::core
