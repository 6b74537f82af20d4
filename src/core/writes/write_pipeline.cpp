#include "core/writes/write_pipeline.hpp"

#include <algorithm>
#include <utility>

namespace norikv::core {

WritePipeline::Entry WritePipeline::enter(const Write& write, TimePoint now) {
  const Place place = effective_place(write.place);
  Lane& lane = lanes_[place.lane];
  settle(place.lane, lane, now);
  const auto [taken, was_free] = places_.try_emplace(place);
  const bool starts = was_free && lane.ready.empty() && may_start(lane, write.share, now);
  // Pipelined writes that wait for their key do not count against the lane's queue limit.
  const bool by_shard = options_.in_flight_per_shard == 1;
  const std::size_t in_line = by_shard ? lane.queued : lane.ready.size();
  const bool full = !starts && !unlimited() && (by_shard || was_free) && in_line >= options_.queued_per_shard;
  if (full || misses_deadline(lane, taken->second, write.deadline, now)) {
    if (was_free) places_.erase(taken);
    drop_if_idle(place.lane, now);
    return full ? Entry::full : Entry::misses_deadline;
  }
  if (starts) {
    begin(place.lane, lane, write.share, now);
    return Entry::started;
  }
  (was_free ? lane.ready : taken->second.waiting).push_back({write.id, place.key, write.deadline, write.share});
  ++lane.queued;
  changed_.push_back(place.lane);
  return Entry::queued;
}

void WritePipeline::abandon(const Place& written, OpId write, TimePoint now) {
  const Place place = effective_place(written);
  const auto lane = lanes_.find(place.lane);
  const auto taken = places_.find(place);
  if (lane == lanes_.end() || taken == places_.end()) return;
  changed_.push_back(place.lane);  // its timer may no longer be needed
  if (!erase_waiter(taken->second.waiting, write, &Waiting::id)) {
    if (!erase_waiter(lane->second.ready, write, &Waiting::id)) return;
    free(lane->second, place);
  }
  --lane->second.queued;
  drop_if_idle(place.lane, now);
}

void WritePipeline::leave(const Place& left, Leave how, TimePoint now) {
  const Place place = effective_place(left);
  changed_.push_back(place.lane);
  Lane& lane = lanes_[place.lane];
  if (lane.in_flight > 0) --lane.in_flight;
  const bool exclusive = std::exchange(lane.exclusive, false);
  if (how == Leave::settle) {
    lane.quiet = now + options_.lane_settle;
    if (exclusive) lane.closed_until = lane.quiet;
    places_[place].settles = lane.quiet;
    lane.settling.push_back(place.key);
  } else {
    free(lane, place);
  }
  drop_if_idle(place.lane, now);
}

WritePipeline::Turns WritePipeline::take_ready(std::uint32_t id, TimePoint now) {
  if (const auto wake = wakes_.find(id); wake != wakes_.end()) {
    timers_.cancel(wake->second);
    wakes_.erase(wake);
  }
  Turns turns;
  if (const auto lane = lanes_.find(id); lane != lanes_.end()) start_ready(id, lane->second, turns, now);
  if (const std::optional<TimePoint> next = next_ready(id))
    wakes_.emplace(id, timers_.schedule(*next, {TimerKind::lane, id}));
  return turns;
}

void WritePipeline::start_ready(std::uint32_t id, Lane& lane, Turns& turns, TimePoint now) {
  settle(id, lane, now);
  while (!lane.ready.empty() && may_start(lane, lane.ready.front().share, now)) {
    const Waiting next = lane.ready.front();
    lane.ready.pop_front();
    --lane.queued;
    // Require 1.5 times the typical latency, as a margin. A write past its deadline is ended by its own timer.
    if (now < next.deadline && next.deadline - now < lane.typical_write * 3 / 2) {
      turns.late.push_back(next.id);
      free(lane, {id, next.key});
    } else {
      turns.started.push_back(next.id);
      begin(id, lane, next.share, now);
    }
  }
  drop_if_idle(id, now);
}

std::optional<std::uint32_t> WritePipeline::take_changed() {
  if (changed_.empty()) return std::nullopt;
  const std::uint32_t lane = changed_.back();
  changed_.pop_back();
  return lane;
}

std::optional<TimePoint> WritePipeline::next_ready(std::uint32_t id) const {
  const auto found = lanes_.find(id);
  if (found == lanes_.end()) return std::nullopt;
  const Lane& lane = found->second;
  std::optional<TimePoint> next;
  if (!lane.ready.empty()) next = free_at(lane, lane.ready.front().share);
  if (lane.settling.empty() || lane.queued == lane.ready.size()) return next;
  const TimePoint settled = *places_.at({id, lane.settling.front()}).settles;
  return next ? std::min(*next, settled) : settled;
}

void WritePipeline::observe(std::uint32_t lane, Duration latency) {
  const auto found = lanes_.find(lane);
  if (found == lanes_.end()) return;
  // An exponential moving average over about eight writes.
  Duration& typical = found->second.typical_write;
  typical = typical == Duration{0} ? latency : (typical * 7 + latency) / 8;
}

TimePoint WritePipeline::next_send(std::uint32_t lane) const {
  const auto found = lanes_.find(lane);
  return found == lanes_.end() ? TimePoint{} : found->second.next_send;
}

void WritePipeline::sent(std::uint32_t lane, TimePoint now) {
  if (const Duration apart = distance(lane); apart > Duration{0}) lanes_[lane].next_send = now + apart;
}

void WritePipeline::on_lost(const Place& place, TimePoint now) {
  pace_.on_lost();
  on_conflict(place, now);
  // It may have collided with a write of another key, so the whole shard backs off, with a lower cap.
  if (const Place shared = effective_place(place); shared != place)
    contention_.on_conflict(shared, now, Contention::max_commits / 4);
}

void WritePipeline::on_kept(const Place& place, bool late) {
  late ? pace_.on_late() : pace_.on_kept();
  contention_.on_success(place);
  if (const Place shared = effective_place(place); shared != place) contention_.on_success(shared);
}

std::uint32_t WritePipeline::contention(const Place& place, TimePoint now) const {
  return std::max(contention_.commits(place, now), contention_.commits(effective_place(place), now));
}

std::size_t WritePipeline::queued(std::uint32_t lane) const {
  const auto found = lanes_.find(lane);
  return found == lanes_.end() ? 0 : found->second.queued;
}

std::size_t WritePipeline::taken(std::uint32_t lane) const {
  const auto found = lanes_.find(lane);
  return found == lanes_.end() ? 0 : found->second.in_flight + found->second.settling.size();
}

// With one write in flight per shard its writes share one place.
Place WritePipeline::effective_place(const Place& place) const {
  return options_.in_flight_per_shard == 1 ? Place{place.lane, 0} : place;
}

void WritePipeline::settle(std::uint32_t id, Lane& lane, TimePoint now) {
  while (!lane.settling.empty()) {
    const Place place{id, lane.settling.front()};
    if (*places_.at(place).settles > now) return;
    lane.settling.pop_front();
    free(lane, place);
  }
}

// Passes the place to its next waiter, which then queues for the lane in the order of submission.
void WritePipeline::free(Lane& lane, const Place& place) {
  const auto taken = places_.find(place);
  if (taken == places_.end()) return;
  std::list<Waiting>& waiting = taken->second.waiting;
  if (waiting.empty()) {
    places_.erase(taken);
    return;
  }
  taken->second.settles.reset();
  const auto later = [&](const Waiting& each) { return each.id > waiting.front().id; };
  lane.ready.splice(std::ranges::find_if(lane.ready, later), waiting, waiting.begin());
}

std::optional<TimePoint> WritePipeline::free_at(const Lane& lane, Share share) const {
  if (lane.exclusive) return std::nullopt;
  if (share == Share::all)
    return lane.in_flight > 0 ? std::nullopt : std::optional{std::max(lane.quiet, lane.closed_until)};
  if (!unlimited() && lane.in_flight >= options_.in_flight_per_shard) return std::nullopt;
  return std::max(lane.closed_until, lane.next_start);
}

bool WritePipeline::may_start(const Lane& lane, Share share, TimePoint now) const {
  const std::optional<TimePoint> at = free_at(lane, share);
  return at && *at <= now;
}

void WritePipeline::begin(std::uint32_t id, Lane& lane, Share share, TimePoint now) {
  ++lane.in_flight;
  lane.exclusive = share == Share::all;
  if (const Duration apart = distance(id); apart > Duration{0}) lane.next_start = now + apart;
}

/// Whether a write would time out behind the queued ones at their typical latency. The write in flight is not counted,
/// because it may end at any moment. False for an empty queue even if the wait is too long, because a caller would
/// resubmit the rejected write in a tight loop.
bool WritePipeline::misses_deadline(const Lane& lane, const Taken& place, TimePoint deadline, TimePoint now) const {
  const auto in_place = static_cast<std::int64_t>(place.waiting.size());
  const auto in_lane = static_cast<std::int64_t>(lane.ready.size());
  if (in_place + in_lane == 0) return false;
  Duration wait = lane.typical_write * in_place;
  if (!unlimited()) wait = std::max(wait, lane.typical_write * in_lane / options_.in_flight_per_shard);
  // Only the configured spacing counts, because the adaptive interval may change meanwhile.
  wait = std::max(wait, options_.spacing * (in_place + in_lane));
  return std::max({now, place.settles.value_or(now), lane.closed_until, lane.next_start}) + wait >= deadline;
}

Duration WritePipeline::distance(std::uint32_t lane) const {
  // Vector writes are not read back, so there would be no feedback to raise their rate.
  const bool paced = options_.in_flight_per_shard != 1 && options_.confirm != Confirm::never && lane != vector_lane;
  return paced ? std::max(options_.spacing, pace_.distance()) : options_.spacing;
}

void WritePipeline::drop_if_idle(std::uint32_t id, TimePoint now) {
  const auto found = lanes_.find(id);
  if (found == lanes_.end()) return;
  const Lane& lane = found->second;
  if (lane.in_flight == 0 && lane.queued == 0 && lane.settling.empty() &&
      std::max({lane.quiet, lane.closed_until, lane.next_start, lane.next_send}) <= now)
    lanes_.erase(found);
}

}  // namespace norikv::core
