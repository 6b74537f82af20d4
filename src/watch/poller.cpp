#include "watch/poller.hpp"

#include <algorithm>
#include <tuple>

#include <norikv/routing.hpp>

#include "util/earlier.hpp"
#include "util/make_error.hpp"

namespace norikv::watch {
namespace {

// Enough for 10,000 polls a second at a round trip of 12 ms.
constexpr std::size_t max_polls = 128;
// Polls that are due within this time start together, which saves system calls.
constexpr Duration batch_interval = std::chrono::milliseconds{10};

Error shard_not_open() {
  Error error = util::make_error(ErrorCode::unavailable, "the server has not opened the key's shard since an outage");
  error.cause = ErrorCause::shard_opening;
  return error;
}

}  // namespace

std::size_t poll_limit(const LimitOptions& limits, std::size_t pending) {
  const std::size_t share = std::clamp<std::size_t>(limits.in_flight_per_node / 8, 1, max_polls);
  // One poll is always allowed, so that a program that is always busy still learns of changes.
  return pending + share > limits.in_flight_per_node || pending >= limits.operations ? 1 : share;
}

// --- subscriptions and writes ---

std::optional<SubscriberId> Poller::try_subscribe(const std::string& name, std::uint64_t hash, Duration interval,
                                                  Start start, TimePoint now) {
  const auto [first, last] = keys_.equal_range(hash);
  const auto found = std::find_if(first, last, [&](const auto& each) { return each.second.name() == name; });
  Key* key = found == last ? nullptr : &found->second;
  if (key == nullptr || !key->state_.has_subscribers()) {
    if (watched_ == max_watched_keys) return std::nullopt;
    ++watched_;
  }
  if (key == nullptr) {
    key = &keys_.emplace(std::piecewise_construct, std::tuple{hash}, std::tie(name, hash, notices_))->second;
    schedule(*key, now);
  }
  key->state_.add(++last_subscriber_, interval, start);
  subscribers_.emplace(last_subscriber_, key);
  poll_soon(*key, now);
  return last_subscriber_;
}

void Poller::unsubscribe(SubscriberId id) {
  Key& key = *subscribers_.extract(id).mapped();
  key.state_.remove(id);
  if (key.state_.has_subscribers()) return;
  --watched_;
  if (key.place_ == Key::Place::schedule)
    schedule_of(key).erase(key.in_schedule_);
  else if (key.place_ == Key::Place::queue)
    shards_.at(key.shard_).queue.erase(key.in_schedule_);
  else if (key.place_ == Key::Place::waiting)
    stop_waiting(key);
  else
    return;  // `on_result` erases it
  erase(key);
}

void Poller::erase(Key& key) {
  const auto [first, last] = keys_.equal_range(key.hash_);
  keys_.erase(std::find_if(first, last, [&](const auto& each) { return &each.second == &key; }));
}

void Poller::on_written(std::uint64_t hash, TimePoint now) {
  for (auto [it, last] = keys_.equal_range(hash); it != last; ++it) poll_soon(it->second, now);
}

// --- the schedule ---

Poller::Schedule& Poller::schedule_of(const Key& key) {
  return key.has_been_read() && *key.value_size_ <= small_value ? small_keys_ : large_keys_;
}

void Poller::schedule(Key& key, TimePoint due) {
  key.place_ = Key::Place::schedule;
  key.in_schedule_ = schedule_of(key).emplace(due, &key);
}

void Poller::poll_soon(Key& key, TimePoint now) {
  key.polls_again_ = true;
  if (key.place_ != Key::Place::schedule || key.in_schedule_->first <= now) return;
  schedule_of(key).erase(key.in_schedule_);
  schedule(key, now);
}

TimePoint Poller::next_due(const Key& key) {
  const Duration interval = key.state_.interval();
  if (key.state_.start() == Start::together) {
    // The period leaves a margin for a poll that starts later in its round than before.
    const Duration period = interval - interval / 20;
    return key.polled_ + period - (key.polled_.time_since_epoch() + phase_) % period;
  }
  const TimePoint due = key.polled_ + interval - random_.jitter(interval / 10);
  return due - due.time_since_epoch() % std::min(interval / 20, batch_interval);
}

std::optional<TimePoint> Poller::next_deadline(std::size_t limit) const {
  const bool has_check = !waiting_.empty() || !polls_.empty() || has_queued_keys();
  const auto check = has_check ? std::optional{next_check_} : std::nullopt;
  return util::earlier(check, util::earlier(next_start(small_keys_, limit), next_start(large_keys_, limit)));
}

bool Poller::is_polling(TimePoint now) const {
  const auto is_due = [now](const Schedule& keys) { return !keys.empty() && keys.begin()->first <= now; };
  return !polls_.empty() || is_due(small_keys_) || is_due(large_keys_);
}

/// When the first of these keys may be polled; none if another poll must end first.
std::optional<TimePoint> Poller::next_start(const Schedule& keys, std::size_t limit) const {
  if (keys.empty() || polls_.size() >= limit) return std::nullopt;
  const auto [due, key] = *keys.begin();
  const std::size_t bytes = bytes_to_reserve(*key);
  if (bytes == 0) return due;
  if (!window_.has_room_for(bytes)) return std::nullopt;
  return std::max(due, window_.paused_until());
}

/// Of the keys that may be polled now, the one that has been due longest; empty if there is none.
Poller::Schedule::node_type Poller::take_due(std::size_t limit, TimePoint now) {
  Schedule* chosen = nullptr;
  for (Schedule* const keys : {&large_keys_, &small_keys_}) {
    const std::optional<TimePoint> start = next_start(*keys, limit);
    if (!start || *start > now) continue;
    if (chosen == nullptr || keys->begin()->first < chosen->begin()->first) chosen = keys;
  }
  return chosen == nullptr ? Schedule::node_type{} : chosen->extract(chosen->begin());
}

// --- the queues of the shards ---

std::size_t Poller::share_of(std::size_t limit) const {
  return std::max<std::size_t>(limit / server_.total_shards(), 1);
}

/// The key keeps its due time, so it is among the next to be polled.
void Poller::dequeue_first(Shard& shard) {
  Schedule::node_type first = shard.queue.extract(shard.queue.begin());
  Key& key = *first.mapped();
  key.place_ = Key::Place::schedule;
  key.in_schedule_ = schedule_of(key).insert(std::move(first));
}

/// A queue normally moves on when a poll of its shard ends. But the share can grow, and a dequeued key may not be
/// polled.
void Poller::check_queues(std::size_t limit) {
  const std::size_t share = share_of(limit);
  for (auto& [number, shard] : shards_) {
    if (shard.has_no_room_for_bytes()) continue;
    for (std::size_t polls = shard.polls; polls < share && !shard.queue.empty(); ++polls) dequeue_first(shard);
  }
  std::erase_if(shards_, [](const auto& each) {
    const Shard& shard = each.second;
    return shard.polls == 0 && shard.queue.empty() && !shard.is_failing;
  });
}

bool Poller::has_queued_keys() const {
  return std::ranges::any_of(shards_, [](const auto& each) { return !each.second.queue.empty(); });
}

// --- polls ---

std::size_t Poller::bytes_to_reserve(const Key& key) const {
  const std::size_t expected = key.value_size_.value_or(usual_size_);
  return expected <= small_value ? 0 : expected;
}

void Poller::release_bytes(Key& key) {
  shards_.at(key.shard_).bytes -= key.share_.bytes;
  window_.release(key.share_);
}

Poller::Key* Poller::try_start(std::size_t limit, TimePoint now) {
  if (now >= next_check_) {
    next_check_ = now + check_interval;
    interruptions_ = 0;
    check_queues(limit);
    check_waiting(now);
    if (interruptions_ <= keys_per_turn) check_polls(limit, now);
  }
  window_.expire(now);
  if (!is_testing_ && window_.try_start_probe(now)) {
    is_testing_ = true;
    server_.test(ByteWindow::sample_lifetime, now);
  }
  for (std::size_t moved = 0; moved < keys_per_turn; ++moved) {
    Schedule::node_type due = take_due(limit, now);
    if (due.empty()) break;
    Key& key = *due.mapped();
    key.shard_ = jump_hash(key.hash_, server_.total_shards());
    Shard& shard = shards_[key.shard_];
    const std::size_t bytes = bytes_to_reserve(key);
    if (shard.polls >= share_of(limit) || (bytes > 0 && shard.has_no_room_for_bytes())) {
      key.place_ = Key::Place::queue;
      key.in_schedule_ = shard.queue.insert(std::move(due));
      continue;
    }
    if (!std::exchange(key.may_open_, false) && key.has_been_read() && server_.awaits_listing(key.hash_)) {
      move_to(waiting_, key, Key::Place::waiting, now);
      if (!delay_) delay_.emplace(random_, server_.progress(), now);
      if (!shard.queue.empty()) dequeue_first(shard);  // No poll will end and do that.
      continue;
    }
    move_to(polls_, key, Key::Place::poll, now);
    ++shard.polls;
    key.polled_ = now;
    key.polls_again_ = false;
    key.share_ = window_.reserve(bytes);
    shard.bytes += bytes;
    key.state_.on_poll_start();
    return &key;
  }
  return nullptr;
}

/// From now on the key counts as unreadable, until a poll succeeds.
void Poller::move_to(std::list<Key*>& list, Key& key, Key::Place place, TimePoint now) {
  key.place_ = place;
  key.in_list_ = list.insert(list.end(), &key);
  key.unreadable_since_ = key.unreadable_since_.value_or(now);
}

void Poller::on_result(Key& key, Result<std::optional<Entry>> result, TimePoint now) {
  polls_.erase(key.in_list_);
  Shard& shard = shards_.at(key.shard_);
  --shard.polls;
  shard.is_failing = !result;
  if (!shard.queue.empty()) dequeue_first(shard);
  release_bytes(key);
  if (!key.state_.has_subscribers()) return erase(key);
  if (result) {
    key.unreadable_since_.reset();
    record_size(key, *result ? (*result)->value.size() : 0, now);
    key.state_.on_read(std::move(*result));
    return schedule(key, key.polls_again_ ? now : std::max(now, next_due(key)));
  }
  // The client has found that it can't take the lock, which says nothing about the key.
  if (result.error().code == ErrorCode::cancelled) return schedule(key, now);
  if (is_due_for_report(key, now)) key.state_.on_outage(result.error());
  const Duration pause = std::min(key.state_.interval(), key.state_.is_interrupted() ? longest_retry : shortest_outage);
  const bool will_wait = key.has_been_read() && server_.awaits_listing(key.hash_);
  schedule(key, key.polls_again_ || will_wait ? now : now + pause);
}

void Poller::record_size(Key& key, std::size_t size, TimePoint now) {
  key.value_size_ = size;
  usual_size_ = (usual_size_ * 3 + size) / 4;
  if (size <= small_value) return;
  const Duration lateness = large_keys_.empty() ? Duration{0} : now - large_keys_.begin()->first;
  window_.on_value(key.share_, size, now - key.polled_, lateness, now);
}

// --- interruptions ---

bool Poller::is_due_for_report(const Key& key, TimePoint now) {
  return !key.state_.is_interrupted() && now >= *key.unreadable_since_ + shortest_outage;
}

bool Poller::try_interrupt(Key& key, const Error& error, TimePoint now) {
  if (key.state_.is_interrupted()) return true;
  if (++interruptions_ > keys_per_turn) {
    next_check_ = now + Duration{1};  // That is the next turn.
    return false;
  }
  key.state_.on_outage(error);
  return true;
}

/// A poll retries until its timeout, like any get, but its subscribers learn of the failure earlier.
void Poller::check_polls(std::size_t limit, TimePoint now) {
  std::optional<Error> failure;
  std::size_t failing = 0;
  std::map<std::uint32_t, std::size_t> failing_by_shard;
  for (Key* const key : polls_) {
    if (now < key->polled_ + shortest_outage) break;
    std::optional<Error> error = server_.failure_of(*key);
    if (!error) continue;
    Shard& shard = shards_.at(key->shard_);
    shard.is_failing = shard.is_failing || key->share_.bytes > 0;
    release_bytes(*key);  // it must not hold up the keys of other shards
    // An election is part of the first use of a shard, and no outage.
    if (error->code == ErrorCode::not_leader) continue;
    ++failing;
    key->state_.on_outage(*error);
    // If all polls of a shard fail, the keys that wait for them can't be read either.
    if (++failing_by_shard[key->shard_] == shard.polls && try_interrupt_due(shard.queue, shard.checked, *error, now))
      shard.checked = TimePoint::min();
    failure = std::move(error);
  }
  if (failing < limit) return;
  // Failing polls take all the room, so the keys that are due can't be read either.
  if (try_interrupt_due(small_keys_, small_checked_, *failure, now) &&
      try_interrupt_due(large_keys_, large_checked_, *failure, now))
    small_checked_ = large_checked_ = TimePoint::min();
}

/// Begins with the keys that are due at `checked`, and moves that time on. False if the check has reached its limit.
bool Poller::try_interrupt_due(const Schedule& keys, TimePoint& checked, const Error& error, TimePoint now) {
  for (auto due = keys.lower_bound(checked); due != keys.end() && due->first + shortest_outage <= now; ++due) {
    checked = due->first;
    if (!try_interrupt(*due->second, error, now)) return false;
  }
  return true;
}

// --- keys that wait for a view that lists their shard ---

void Poller::stop_waiting(Key& key) {
  waiting_.erase(key.in_list_);
  if (waiting_.empty()) delay_.reset();
}

void Poller::check_waiting(TimePoint now) {
  if (!delay_) return;
  delay_->on_progress(server_.progress(), now);
  const bool is_over = delay_->is_over(now);
  bool needs_cause = false;
  for (auto next = waiting_.begin(); next != waiting_.end();) {
    Key& key = **next++;
    if (is_over || !server_.awaits_listing(key.hash_)) {
      stop_waiting(key);
      key.may_open_ = is_over;
      schedule(key, now);
    } else if (tested_at_ < *key.unreadable_since_) {
      needs_cause = needs_cause || !key.state_.is_interrupted();
    } else if (is_due_for_report(key, now) && !try_interrupt(key, tested_, now)) {
      // The next check goes on from here, instead of visiting the interrupted keys again.
      waiting_.splice(waiting_.end(), waiting_, waiting_.begin(), key.in_list_);
      break;
    }
  }
  if (needs_cause && !std::exchange(is_testing_, true)) server_.test(shortest_outage, now);
}

void Poller::on_test_result(std::optional<Error> error, TimePoint now) {
  is_testing_ = false;
  if (window_.is_probing()) {
    if (error) return window_.on_probe_failed();
    return window_.on_probe_answered(now);
  }
  tested_ = error ? std::move(*error) : shard_not_open();
  tested_at_ = now;
}

}  // namespace norikv::watch
