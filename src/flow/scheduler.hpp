#pragma once

#include <array>
#include <cstddef>
#include <cstdint>
#include <deque>
#include <map>
#include <unordered_map>
#include <vector>

#include <norikv/error.hpp>

#include "core/session.hpp"
#include "flow/admission.hpp"
#include "flow/job.hpp"
#include "flow/room_waiters.hpp"
#include "flow/silence.hpp"
#include "util/recycler.hpp"

namespace norikv::flow {

/// Decides when waiting work starts, and when it has waited in vain. No clock, and it calls no user code itself.
///
/// **A job starts** when its shard and its link have room (`core::Capacity`), and the client has (`Admission`).
/// Shards are served round-robin, and so are the sources that have jobs for a shard. Where the client's capacity is
/// short, jobs and the waiters of `when_room` get it alternately.
///
/// **A job's timeout** runs during its wait only while its shard, or the whole cluster, gives no answers, and is
/// measured on the `core::StallClock`. If it runs out, the job expires.
class Scheduler {
 public:
  /// The jobs that one `start_jobs` starts at most: as many as the default `callbacks_per_turn` completes.
  static constexpr std::size_t jobs_per_turn = 256;

  Scheduler(const ClientOptions& options, core::Session& session, Admission& admission, RoomWaiters& waiters);

  // --- for sources ---

  /// Whether the writes of jobs may overlap with other writes of their shard. They must not if the client has one write
  /// in flight per shard and reads none back, because nothing would then notice a collision.
  [[nodiscard]] bool overlaps_writes() const { return overlaps_writes_; }
  void add(Job& job, TimePoint now);
  /// Removes a waiting job.
  void withdraw(Job& job, TimePoint now);
  /// A started job has got an answer, with a value of `reply_bytes`.
  void on_answer(Job& job, std::size_t reply_bytes, TimePoint now);
  /// A started job has failed. Returns whether that shows a stall.
  Stall on_failure(Job& job, const Error& error, TimePoint now);
  /// Whether a started job that has run out of time gets a new timeout. It does if its shard was silent and has
  /// answered again since the job's start, but only once, so that a job that hangs still ends. If its shard is
  /// uncertain, an answer to any job since its start is enough.
  ///
  /// A write that its shard has lost again and again, while it stored others, gets a few new timeouts too.
  [[nodiscard]] bool try_grant_new_timeout(Job& job, const Error& error);
  /// Gives a waiting or started job another shard.
  void move(Job& job, std::uint32_t shard, TimePoint now);
  /// Queues a started job again. Its shard gets no job until another one has ended, or until the next `check`, so that
  /// a job which is refused does not spin.
  void requeue(Job& job, TimePoint now);

  // --- for the driver ---

  /// Starts the jobs that have room, and returns their number. Call it after capacity may have become free.
  std::size_t start_jobs(TimePoint now);
  /// Whether `start_jobs` must be called, although no operation may end before that.
  [[nodiscard]] bool is_due() const { return is_due_; }
  /// Lets jobs expire. Call it after each check of the stall clock.
  void check(TimePoint now);
  [[nodiscard]] bool has_jobs() const { return waiting() + running() > 0; }

 private:
  /// The reads or the writes of one shard.
  struct ShardQueue {
    explicit ShardQueue(std::pmr::memory_resource* memory) : sources(memory) {}

    std::uint32_t shard = 0;
    core::Effect effect{};
    std::pmr::map<std::uint64_t, Job::List> sources;  // the waiting jobs, by `Job::source_id`
    std::uint64_t last_source = 0;                    // the one whose job has started last
    std::size_t running = 0;
    Duration shortest = Duration::max();  // no waiting job has a shorter timeout
    Silence silence;                      // runs while jobs are running or being refused
    std::uint64_t answers_before = 0;     // the number of all answers when the silence began
    TimePoint recovered{};                // when an answer last ended a long silence, on the client's stall clock
    TimePoint progress{};                 // its last answer, or the start of its first running job; on the same clock
    bool in_rotation = false;
    bool paused = false;  // see `requeue`

    [[nodiscard]] Job& next_job();
  };
  /// The reads or the writes of all shards.
  struct Total {
    std::size_t max_running = 0;
    std::size_t waiting = 0;
    std::size_t running = 0;
    std::size_t running_bytes = 0;
    bool is_refused = false;  // during `start_jobs`: one of its jobs does not fit into the client
  };
  enum class Choice : std::uint8_t { start, wait_for_shard, wait_for_others, wait_for_client };

  [[nodiscard]] Choice choice_for(Job& job);
  [[nodiscard]] bool yields_to_waiter() const;
  [[nodiscard]] std::size_t wanted_capacity() const;
  void start(ShardQueue& queue, Job& job, TimePoint now);
  void occupy(ShardQueue& queue, Job& job, TimePoint now);
  void enqueue(ShardQueue& queue, Job& job, bool at_front);
  void dequeue(ShardQueue& queue, Job& job);
  void vacate(ShardQueue& queue, Job& job, TimePoint now);
  void update(ShardQueue& queue, TimePoint now);
  void update_silence(TimePoint now);
  [[nodiscard]] Duration time_left(const ShardQueue& queue, const Job& job, TimePoint now) const;
  void collect_expired(ShardQueue& queue, TimePoint now);
  [[nodiscard]] Stall stall_of_expired(const ShardQueue& queue, const Job& job, TimePoint now) const;
  [[nodiscard]] bool is_cluster_dead(const Job& job, TimePoint now) const;
  [[nodiscard]] Duration silence_of(const ShardQueue& queue, TimePoint now) const;

  [[nodiscard]] static std::uint64_t key_of(std::uint32_t shard, core::Effect effect);
  [[nodiscard]] ShardQueue& queue_of(const Job& job);
  [[nodiscard]] Total& total_of(core::Effect effect) { return totals_[static_cast<std::size_t>(effect)]; }
  [[nodiscard]] std::size_t waiting() const { return totals_[0].waiting + totals_[1].waiting; }
  [[nodiscard]] std::size_t running() const { return totals_[0].running + totals_[1].running; }
  // Readings of the stall clock.
  [[nodiscard]] TimePoint client_time(TimePoint now) const { return now - clock_.stopped_for_client(now); }
  [[nodiscard]] TimePoint cluster_time(TimePoint now) const { return now - clock_.stopped_for_cluster(now); }
  [[nodiscard]] TimePoint shard_time(const ShardQueue& queue, TimePoint now) const {
    return now - clock_.stopped_for_shard(queue.shard, now);
  }

  core::Capacity& capacity_;
  const core::StallClock& clock_;
  const core::ClusterState& cluster_;
  Admission& admission_;
  RoomWaiters& waiters_;
  const std::size_t max_running_bytes_;
  const bool overlaps_writes_;

  util::Recycler memory_;
  std::pmr::unordered_map<std::uint64_t, ShardQueue> queues_{&memory_};  // those that have jobs, or are in the rotation
  std::pmr::deque<ShardQueue*> rotation_{&memory_};                      // those that may be able to start a job
  Job::List expired_{&memory_};                                          // until their sources are told
  std::array<Total, 2> totals_;                                          // by `Effect`
  Silence silence_;                                                      // of the cluster; as that of a `ShardQueue`
  std::uint64_t answers_ = 0;
  // Jobs and the waiters of `when_room` take turns at a full client. This is how many waiters had been woken when the
  // jobs last got all the capacity that they wanted. If more have been woken since, it is the jobs' turn.
  std::uint64_t waiters_woken_ = 0;
  bool has_slow_shard_ = false;              // at the last `check`, so that running jobs may not end soon
  std::vector<std::int32_t> full_links_;     // during `start_jobs`
  std::vector<ShardQueue*> passed_over_;     // during `start_jobs`
  bool client_is_full_ = false;              // a job waits for `Admission`
  bool has_write_in_unknown_shard_ = false;  // the latest write was started before the number of shards was known
  bool is_due_ = false;
};

}  // namespace norikv::flow
