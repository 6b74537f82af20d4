#include "flow/scheduler.hpp"

#include <algorithm>
#include <utility>

#include "util/assert.hpp"

namespace norikv::flow {
namespace {

/// The part of a timeout that an operation may leave unused, because it ends early if its next attempt would come too
/// late. A shorter silence does not endanger an operation either.
Duration margin_of(Duration timeout) { return timeout / 5; }

/// At a round trip of 200 ms one timeout allows about seven tries. A busy shard can lose half of all tries, so some
/// entries of a large bulk call would fail without further timeouts.
constexpr std::uint32_t max_new_timeouts = 3;

/// Whether a write has run out of time although the server has answered all of its requests. The only exception may be
/// the last request, which the deadline has interrupted.
bool has_spent_time_on_repetitions(const Job& job, const Error& error) {
  if (job.demand.effect != Effect::write || error.attempts.size() > 1) return false;
  return error.attempts.empty() || error.attempts.front().duration < job.demand.timeout / 3;
}

}  // namespace

// Jobs use at most three quarters of the client, which leaves room for its other operations.
Scheduler::Scheduler(const ClientOptions& options, core::Session& session, Admission& admission, RoomWaiters& waiters)
    : capacity_(session.capacity()),
      clock_(session.stall_clock()),
      cluster_(session.cluster_state()),
      admission_(admission),
      waiters_(waiters),
      max_running_bytes_(std::max<std::size_t>(options.limits.bytes / 4, 1)),
      overlaps_writes_(options.writes.in_flight_per_shard != 1 || options.writes.confirm != Confirm::never) {
  total_of(Effect::read).max_running = std::max<std::size_t>(options.limits.operations / 2, 1);
  total_of(Effect::write).max_running = std::max<std::size_t>(options.limits.operations / 4, 1);
}

// --- 1. wait ---

void Scheduler::add(Job& job, TimePoint now) {
  job.since_ = client_time(now);
  ShardQueue& queue = queue_of(job);
  enqueue(queue, job, false);
  update(queue, now);
}

void Scheduler::withdraw(Job& job, TimePoint now) {
  if (job.list_ == &expired_) {
    std::exchange(job.list_, nullptr)->erase(job.position_);
    return;
  }
  ShardQueue& queue = queue_of(job);
  dequeue(queue, job);
  update(queue, now);
}

// --- 2. start ---

std::size_t Scheduler::start_jobs(TimePoint now) {
  if (waiting() > 0 && yields_to_waiter()) {
    admission_.keep_for_jobs(0);
    client_is_full_ = false;  // jobs that are not started on purpose must not expire
    update_silence(now);
    is_due_ = false;
    return 0;
  }
  std::size_t started = 0;
  client_is_full_ = false;
  for (Total& total : totals_) total.is_refused = false;
  while (!rotation_.empty() && started < jobs_per_turn) {
    ShardQueue& queue = *rotation_.front();
    rotation_.pop_front();
    const Choice choice = queue.sources.empty() || queue.paused ? Choice::wait_for_shard : choice_for(queue.next_job());
    if (choice == Choice::start) {
      rotation_.push_back(&queue);
      start(queue, queue.next_job(), now);
      ++started;
    } else if (choice == Choice::wait_for_shard) {
      queue.in_rotation = false;  // the end of one of its jobs brings it back
      if (queue.sources.empty() && queue.running == 0) queues_.erase(key_of(queue.shard, queue.effect));
    } else {
      passed_over_.push_back(&queue);
      if (choice == Choice::wait_for_client) {
        client_is_full_ = true;
        total_of(queue.effect).is_refused = true;
      }
    }
  }
  rotation_.insert(rotation_.begin(), passed_over_.begin(), passed_over_.end());
  passed_over_.clear();
  full_links_.clear();

  // Otherwise a producer that follows `has_room` would take all capacity as soon as it is free.
  admission_.keep_for_jobs(client_is_full_ ? wanted_capacity() : 0);
  if (!client_is_full_) waiters_woken_ = waiters_.woken();
  update_silence(now);
  is_due_ = started == jobs_per_turn;
  return started;
}

Scheduler::Choice Scheduler::choice_for(Job& job) {
  core::Capacity::Demand& demand = job.demand;
  const Total& total = total_of(demand.effect);
  if (total.is_refused) return Choice::wait_for_client;  // smaller jobs must not overtake the refused one for ever
  if (total.running >= total.max_running || total.running_bytes >= max_running_bytes_) return Choice::wait_for_others;
  demand.node = cluster_.leader_table().leader(demand.shard);
  // Keys spread evenly over the lanes, so any division of the jobs among the lanes' windows gives the right load.
  const std::optional<core::ShardRange> lanes = cluster_.leader_table().queueing_range();
  if (demand.effect == Effect::write && !overlaps_writes_) {
    // While the number of shards is unknown, any two keys may be in one shard.
    if (total.running > 0 && (lanes || has_write_in_unknown_shard_)) return Choice::wait_for_others;
    if (queue_of(job).running > 0) return Choice::wait_for_shard;
  }
  demand.lane = lanes && demand.effect == Effect::write ? std::optional{demand.shard % lanes->least} : std::nullopt;
  if (std::ranges::contains(full_links_, demand.node)) return Choice::wait_for_others;
  switch (capacity_.shortage(demand)) {
    case core::Capacity::Shortage::shard_window:
      return demand.lane ? Choice::wait_for_others : Choice::wait_for_shard;
    case core::Capacity::Shortage::link_window:
      full_links_.push_back(demand.node);  // smaller jobs must not overtake this one for ever
      return Choice::wait_for_others;
    case core::Capacity::Shortage::node_slots:
      return Choice::wait_for_others;
    case core::Capacity::Shortage::none:
      break;
  }
  return admission_.fits(demand.bytes, demand.effect) ? Choice::start : Choice::wait_for_client;
}

/// Whether jobs pause for the first waiter of `when_room`. Each job that ends frees capacity, and the next job would
/// take it at once, so a waiter that needs more than that would never be woken. Jobs pause only if the end of the
/// running ones would make enough room, no shard is slow, and the waiter is next: no waiter has been woken since
/// the last `start_jobs` in which `Admission` refused no job.
bool Scheduler::yields_to_waiter() const {
  const bool is_next = waiters_woken_ == waiters_.woken();
  return is_next && !has_slow_shard_ &&
         waiters_.is_kept_out_only_by({running(), totals_[0].running_bytes + totals_[1].running_bytes});
}

std::size_t Scheduler::wanted_capacity() const {
  std::size_t wanted = 0;
  for (const Total& total : totals_) wanted += std::min(total.waiting, total.max_running - total.running);
  return wanted;
}

void Scheduler::start(ShardQueue& queue, Job& job, TimePoint now) {
  queue.last_source = job.source_id;
  dequeue(queue, job);
  const Duration left = time_left(queue, job, now);
  if (left <= Duration{0}) {
    const Stall stall = stall_of_expired(queue, job, now);
    update(queue, now);
    return job.source->expire(job, stall, now);
  }
  job.answers_before_ = answers_;
  if (job.demand.effect == Effect::write) has_write_in_unknown_shard_ = job.demand.lane.has_value();
  occupy(queue, job, now);
  job.source->start(job, left, now);
}

void Scheduler::occupy(ShardQueue& queue, Job& job, TimePoint now) {
  job.usage_ = capacity_.occupy(job.demand, client_time(now));
  if (queue.running == 0) queue.progress = client_time(now);
  Total& total = total_of(queue.effect);
  ++total.running;
  total.running_bytes += job.demand.bytes;
  ++queue.running;
  if (queue.running == 1 && queue.silence.at(shard_time(queue, now)) == Duration{0}) queue.answers_before = answers_;
  update(queue, now);
}

void Scheduler::move(Job& job, std::uint32_t shard, TimePoint now) {
  const bool is_waiting = job.is_waiting();
  ShardQueue& former = queue_of(job);
  if (is_waiting)
    dequeue(former, job);
  else
    vacate(former, job, now);
  update(former, now);
  job.demand.shard = shard;
  job.demand.lane.reset();
  if (is_waiting)
    add(job, now);
  else
    occupy(queue_of(job), job, now);
}

// --- 3. end ---

void Scheduler::on_answer(Job& job, std::size_t reply_bytes, TimePoint now) {
  ShardQueue& queue = queue_of(job);
  queue.progress = client_time(now);
  capacity_.on_answer(job.demand, job.usage_, reply_bytes, client_time(now));
  if (queue.silence.at(shard_time(queue, now)) >= margin_of(job.demand.timeout)) queue.recovered = client_time(now);
  queue.answers_before = ++answers_;
  queue.silence.reset(shard_time(queue, now));
  silence_.reset(cluster_time(now));
  vacate(queue, job, now);
  update(queue, now);
}

Stall Scheduler::on_failure(Job& job, const Error& error, TimePoint now) {
  if (error.cause == ErrorCause::concurrent_write) {  // the shard works, since it has stored the other write
    on_answer(job, 0, now);
    return Stall::none;
  }
  ShardQueue& queue = queue_of(job);
  if (error.code == ErrorCode::deadline_exceeded) capacity_.on_timeout(job.demand, job.usage_);
  const bool has_stalled = silence_of(queue, now) >= job.demand.timeout - margin_of(job.demand.timeout);
  // A silence of all shards alone does not prove that the cluster is dead: the entries of one dead shard can fill the
  // read-ahead of a source, which leaves the other shards without work. So only this shard counts as stalled if
  // another one has answered since this shard fell silent, or since this job started.
  const bool others_answer =
      (queue.answers_before != answers_ || job.answers_before_ != answers_) && !is_cluster_dead(job, now);
  vacate(queue, job, now);
  update(queue, now);
  if (!has_stalled) return Stall::none;
  return others_answer ? Stall::shard : Stall::cluster;
}

bool Scheduler::try_grant_new_timeout(Job& job, const Error& error) {
  const ShardQueue& queue = queue_of(job);
  const bool has_recovered =
      queue.recovered > job.usage_.started || (job.has_uncertain_shard && job.answers_before_ != answers_);
  const bool was_unlucky = queue.progress > job.usage_.started && has_spent_time_on_repetitions(job, error);
  const bool is_granted = was_unlucky ? job.new_timeouts_ < max_new_timeouts : has_recovered && job.new_timeouts_ == 0;
  if (is_granted) ++job.new_timeouts_;
  return is_granted;
}

void Scheduler::requeue(Job& job, TimePoint now) {
  ShardQueue& queue = queue_of(job);
  vacate(queue, job, now);
  enqueue(queue, job, true);
  queue.paused = true;
  update(queue, now);
}

void Scheduler::vacate(ShardQueue& queue, Job& job, TimePoint now) {
  capacity_.release(job.demand, job.usage_, client_time(now));
  Total& total = total_of(queue.effect);
  NORIKV_ASSERT(total.running > 0 && queue.running > 0);
  --total.running;
  total.running_bytes -= job.demand.bytes;
  --queue.running;
  queue.paused = false;
}

// --- 4. expire ---

/// For how long the queue's shard or the whole cluster has been silent, whichever is longer.
Duration Scheduler::silence_of(const ShardQueue& queue, TimePoint now) const {
  return std::max(silence_.at(cluster_time(now)), queue.silence.at(shard_time(queue, now)));
}

/// Whether no shard has answered for the job's timeout, and no node shows another sign of life.
bool Scheduler::is_cluster_dead(const Job& job, TimePoint now) const {
  return silence_.at(cluster_time(now)) >= job.demand.timeout - margin_of(job.demand.timeout) &&
         cluster_.count_nodes(NodeHealth::up) == 0;
}

Duration Scheduler::time_left(const ShardQueue& queue, const Job& job, TimePoint now) const {
  return job.demand.timeout - std::min(silence_of(queue, now), client_time(now) - job.since_);
}

void Scheduler::check(TimePoint now) {
  capacity_.release_idle_links(client_time(now), [&](std::size_t node) { return clock_.is_transferring(node, now); });
  for (auto& [key, queue] : queues_) collect_expired(queue, now);
  // A source that is told of one job may withdraw others, so they wait in a list of the scheduler.
  while (!expired_.empty()) {
    Job& job = *expired_.front();
    withdraw(job, now);
    job.source->expire(job, job.stall_, now);
  }
  has_slow_shard_ = false;
  for (auto next = queues_.begin(); next != queues_.end();) {
    ShardQueue& queue = (next++)->second;  // `update` may erase it
    if (queue.running > 0 && client_time(now) - queue.progress > 2 * core::BaseLatency::longest_queueing)
      has_slow_shard_ = true;
    queue.paused = false;
    update(queue, now);
  }
}

void Scheduler::collect_expired(ShardQueue& queue, TimePoint now) {
  if (silence_of(queue, now) < queue.shortest) return;
  queue.shortest = Duration::max();
  std::vector<Job*> found;
  for (const auto& [source, jobs] : queue.sources) {
    for (Job* const job : jobs) {
      if (time_left(queue, *job, now) <= Duration{0})
        found.push_back(job);
      else
        queue.shortest = std::min(queue.shortest, job->demand.timeout);
    }
  }
  for (Job* const job : found) {
    job->stall_ = stall_of_expired(queue, *job, now);  // now, because the sources change the queues when they are told
    dequeue(queue, *job);
    job->list_ = &expired_;
    job->position_ = expired_.insert(expired_.end(), job);
  }
}

Stall Scheduler::stall_of_expired(const ShardQueue& queue, const Job& job, TimePoint now) const {
  if (queue.silence.at(shard_time(queue, now)) >= job.demand.timeout)
    return queue.answers_before == answers_ || is_cluster_dead(job, now) ? Stall::cluster : Stall::shard;
  return running() == 0 && !admission_.fits(job.demand.bytes, job.demand.effect) ? Stall::client : Stall::cluster;
}

// --- the queues ---

Job& Scheduler::ShardQueue::next_job() {
  const auto next = sources.upper_bound(last_source);
  return *(next == sources.end() ? sources.begin() : next)->second.front();
}

void Scheduler::enqueue(ShardQueue& queue, Job& job, bool at_front) {
  Job::List& jobs = queue.sources[job.source_id];
  job.list_ = &jobs;
  job.position_ = jobs.insert(at_front ? jobs.begin() : jobs.end(), &job);
  queue.shortest = std::min(queue.shortest, job.demand.timeout);
  ++total_of(queue.effect).waiting;
}

void Scheduler::dequeue(ShardQueue& queue, Job& job) {
  Job::List& jobs = *std::exchange(job.list_, nullptr);
  jobs.erase(job.position_);
  if (jobs.empty()) queue.sources.erase(job.source_id);
  --total_of(queue.effect).waiting;
}

/// Brings the stopwatches and the rotation up to date after a change of the queue, and erases it if it is empty.
void Scheduler::update(ShardQueue& queue, TimePoint now) {
  update_silence(now);
  const bool has_waiting = !queue.sources.empty();
  // The time for which a shard gets no job says nothing about the shard.
  if (queue.running > 0 || (has_waiting && queue.paused))
    queue.silence.run(shard_time(queue, now));
  else if (has_waiting)
    queue.silence.suspend(shard_time(queue, now));
  else
    queue.silence = {};

  if (has_waiting && !std::exchange(queue.in_rotation, true)) rotation_.push_back(&queue);
  if (!queue.in_rotation && queue.running == 0) queues_.erase(key_of(queue.shard, queue.effect));
  is_due_ = true;
}

void Scheduler::update_silence(TimePoint now) {
  if (running() > 0 || (waiting() > 0 && client_is_full_))
    silence_.run(cluster_time(now));
  else if (waiting() > 0)
    silence_.suspend(cluster_time(now));
  else
    silence_ = {};
}

std::uint64_t Scheduler::key_of(std::uint32_t shard, Effect effect) {
  return std::uint64_t{shard} * 2 + static_cast<std::uint64_t>(effect);
}

Scheduler::ShardQueue& Scheduler::queue_of(const Job& job) {
  ShardQueue& queue = queues_.try_emplace(key_of(job.demand.shard, job.demand.effect), &memory_).first->second;
  queue.shard = job.demand.shard;
  queue.effect = job.demand.effect;
  return queue;
}

}  // namespace norikv::flow
