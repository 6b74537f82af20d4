#include "batch/schedule.hpp"

#include <algorithm>
#include <chrono>
#include <utility>

#include "util/earlier.hpp"

namespace norikv::batch {
namespace {

constexpr std::size_t spare_reads = 256;  // as `spare_writes`
// Short against a write, and long enough that a full client is not asked in every turn.
constexpr Duration pause_after_refusal = std::chrono::milliseconds{20};

std::size_t size_of(const Schedule::Item& item) { return item.key.size() + item.value.size(); }

}  // namespace

// Writes also leave slots at the node, because a read-back that waits for one is inconclusive.
std::size_t share_of(const LimitOptions& limits, Access access) {
  if (access == Access::read) return limits.operations / 2;
  return std::min(limits.operations / 4, limits.in_flight_per_node - limits.in_flight_per_node / 8);
}

Schedule::Schedule(Access access, const LimitOptions& limits, Duration timeout, std::size_t max_failures)
    : access_(access),
      most_running_(share_of(limits, access)),
      most_running_bytes_(limits.bytes / 4),
      max_failures_(max_failures),
      timeout_(timeout) {}

// --- 1. take entries ---

bool Schedule::wants_more() const {
  return !source_ended_ && !stopped_ && held() < entries_ahead && held_bytes_ < bytes_ahead;
}

std::uint64_t Schedule::held() const {
  return result_.taken - result_.succeeded - result_.failed.size() - result_.not_tried.size();
}

void Schedule::add(KeyValue entry, std::uint32_t shard, TimePoint now) {
  Item item{result_.taken++, shard, std::move(entry.first), std::move(entry.second)};
  held_bytes_ += size_of(item);
  const auto known = keys_.find(item.key);
  if (known == keys_.end()) {
    place(std::move(item), now);
  } else if (Key& key = known->second; key.ready != nullptr || key.next) {
    replace(key.ready != nullptr ? *key.ready : *key.next, std::move(item));
  } else {
    key.next = std::move(item);
  }
  check_failures();
}

void Schedule::add_invalid(std::string key, Error error) {
  result_.failed.push_back({result_.taken++, std::move(key), std::move(error)});
  check_failures();
}

void Schedule::end_source(std::optional<Error> error) {
  source_ended_ = true;
  if (!stopped_) result_.stopped = std::move(error);
}

/// Requires that no other write of the key is ready or running.
void Schedule::place(Item item, TimePoint now) {
  Lane& lane = lanes_[item.shard];
  if (stopped_ || now < lane.skipped_until) return skip(item);
  Item& ready = lane.ready.emplace_back(std::move(item));
  if (access_ == Access::write) keys_[ready.key].ready = &ready;
  offer(lane);
}

void Schedule::replace(Item& earlier, Item later) {
  held_bytes_ -= size_of(earlier);
  earlier.replaced.push_back(std::exchange(earlier.index, later.index));
  earlier.replaced.insert(earlier.replaced.end(), later.replaced.begin(), later.replaced.end());
  earlier.value = std::move(later.value);
}

// --- 2. start them ---

void Schedule::offer(Lane& lane) {
  if (!lane.ready.empty() && !std::exchange(lane.listed, true)) rotation_.push_back(&lane);
}

void Schedule::pause(Lane& lane, TimePoint until) {
  if (!std::exchange(lane.paused, true)) paused_.push_back(&lane);
  resume_at_ = util::earlier(resume_at_, std::optional{until});
}

void Schedule::resume() {
  resume_at_.reset();
  for (Lane* const lane : std::exchange(paused_, {})) {
    lane->paused = false;
    offer(*lane);
  }
}

bool Schedule::try_take_turn(Lane& lane, TimePoint now) {
  if (turns_ == nullptr || lane.running > 0) return true;
  const std::optional<TimePoint> again = turns_->take_or_wait(call_, lane.ready.front().shard, timeout_, now);
  if (!again) return true;
  pause(lane, *again);
  // Waiting for other calls says nothing about the cluster.
  lane.quiet_since.reset();
  if (running_.empty()) quiet_since_.reset();
  return false;
}

const Schedule::Item* Schedule::try_start(std::size_t calls, TimePoint now) {
  if (resume_at_ && *resume_at_ <= now) resume();
  // A call's share is at least one entry; `Turns` limits the number of calls.
  if (!running_.empty() && (running_.size() >= most_running_ / calls || running_bytes_ >= most_running_bytes_ / calls))
    return nullptr;
  const std::size_t spare = std::max<std::size_t>((access_ == Access::read ? spare_reads : spare_writes) / calls, 1);
  while (!rotation_.empty()) {
    Lane& lane = *rotation_.front();
    rotation_.pop_front();
    lane.listed = false;
    const std::size_t window = spare + lane.completed.count(timeout_, now);
    if (lane.ready.empty() || lane.paused || lane.running >= window || !try_take_turn(lane, now)) continue;

    const std::uint64_t index = lane.ready.front().index;
    const Item& item = running_.emplace(index, Running{std::move(lane.ready.front()), now}).first->second.item;
    lane.ready.pop_front();
    if (access_ == Access::write) keys_[item.key].ready = nullptr;
    ++lane.running;
    running_bytes_ += size_of(item);
    if (!lane.quiet_since) lane.quiet_since = now;
    if (!quiet_since_) quiet_since_ = now;
    offer(lane);
    return &item;
  }
  return nullptr;
}

// --- 3. judge their results ---

void Schedule::on_result(std::uint64_t index, Result<void> result, TimePoint now) {
  Running ended = std::move(running_.extract(index).mapped());
  Lane& lane = lanes_[ended.item.shard];
  if (--lane.running == 0 && turns_ != nullptr) turns_->give_back(ended.item.shard);
  running_bytes_ -= size_of(ended.item);
  std::optional<Item> next = leave_key(ended.item);

  const bool refused = !result && result.error().code == ErrorCode::overloaded && !result.error().maybe_applied;
  if (refused && !is_overdue(quiet_since_, now)) {
    if (next) replace(ended.item, std::move(*next));
    on_refusal(std::move(ended.item), lane, now);
  } else {
    result ? on_success(ended.item, lane, now) : on_failure(ended, lane, std::move(result.error()), now);
    if (next) place(std::move(*next), now);
  }
  check_failures();
  offer(lane);
  // Waiting for the source says nothing about the cluster.
  if (lane.running == 0 && lane.ready.empty()) lane.quiet_since.reset();
  if (held() == 0) quiet_since_.reset();
}

/// Returns the write that has waited for this one.
std::optional<Schedule::Item> Schedule::leave_key(const Item& item) {
  if (access_ == Access::read) return std::nullopt;
  return std::move(keys_.extract(item.key).mapped().next);
}

void Schedule::on_success(const Item& item, Lane& lane, TimePoint now) {
  held_bytes_ -= size_of(item);
  result_.succeeded += 1 + item.replaced.size();
  lane.completed.add(timeout_, now);
  if (turns_ != nullptr) turns_->on_success(item.shard, timeout_, now);
  lane.skipped_until = {};
  lane.quiet_since = quiet_since_ = now;
  if (lane.running == 0) lane.quiet_since.reset();  // among many shards its next turn may be far off
}

void Schedule::on_refusal(Item item, Lane& lane, TimePoint now) {
  place(std::move(item), now);
  pause(lane, now + pause_after_refusal);
}

void Schedule::on_failure(const Running& failed, Lane& lane, Error error, TimePoint now) {
  const Item& item = failed.item;
  if (error.code == ErrorCode::closed) stop(error);
  if (stopped_ && (error.code == ErrorCode::cancelled || error.code == ErrorCode::closed)) {
    if (access_ == Access::write && !error.maybe_applied) return skip(item);
    error.code = result_.stopped->code;
    error.message = result_.stopped->message;
  }
  held_bytes_ -= size_of(item);
  for (const std::uint64_t index : item.replaced) result_.failed.push_back({index, item.key, error});
  result_.failed.push_back({item.index, item.key, error});

  // The other shards are also quiet when the entries of one have filled the read-ahead. But then they have succeeded
  // after this entry's start.
  if (is_overdue(quiet_since_, now) && failed.since >= *quiet_since_ && error.code != ErrorCode::overloaded)
    return stop(std::move(error));
  if (!is_overdue(lane.quiet_since, now)) return;
  lane.skipped_until = now + timeout_;
  skip_ready(lane);
}

/// Less than a whole timeout, because an operation ends early if its next attempt would come too late.
bool Schedule::is_overdue(std::optional<TimePoint> quiet_since, TimePoint now) const {
  return quiet_since && now - *quiet_since >= timeout_ - timeout_ / 5;
}

// --- 4. give up, or finish ---

void Schedule::skip(const Item& item) {
  held_bytes_ -= size_of(item);
  for (const std::uint64_t index : item.replaced) result_.not_tried.push_back({index, item.key});
  result_.not_tried.push_back({item.index, item.key});
}

void Schedule::skip_ready(Lane& lane) {
  for (const Item& item : std::exchange(lane.ready, {})) {
    keys_.erase(item.key);
    skip(item);
  }
}

void Schedule::check_failures() {
  if (stopped_ || result_.failed.size() + result_.not_tried.size() < max_failures_) return;
  Error why = result_.failed.back().error;  // entries are skipped only after a failure
  why.message += "; the call has reached BulkOptions::max_failures";
  stop(std::move(why));
}

void Schedule::stop(Error why) {
  if (stopped_ || done()) return;
  stopped_ = true;
  result_.stopped = std::move(why);
  for (auto& [shard, lane] : lanes_) skip_ready(lane);
}

BulkResult Schedule::take_result() {
  if (turns_ != nullptr)
    for (const auto& [shard, lane] : lanes_) turns_->stop_waiting(call_, shard);
  std::ranges::sort(result_.failed, {}, &BulkResult::Failed::index);
  std::ranges::sort(result_.not_tried, {}, &BulkResult::NotTried::index);
  return std::move(result_);
}

}  // namespace norikv::batch
