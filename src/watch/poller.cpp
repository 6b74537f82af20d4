#include "watch/poller.hpp"

#include <algorithm>
#include <tuple>

#include "util/earlier.hpp"
#include "util/make_error.hpp"

namespace norikv::watch {
namespace {

// Enough for 10,000 polls a second at a round trip of 12 ms.
constexpr std::size_t most_polls = 128;
// Polls that are due within this time start together, which saves system calls.
constexpr Duration batch_interval = std::chrono::milliseconds{10};

Error shard_not_open() {
  return util::make_error(ErrorCode::unavailable,
                          "the server is unreachable, or has not opened the key's shard since an outage");
}

}  // namespace

std::size_t poll_limit(const LimitOptions& limits, std::size_t pending) {
  const std::size_t share = std::clamp<std::size_t>(limits.in_flight_per_node / 8, 1, most_polls);
  // One poll is always allowed, so that a program that is always busy still learns of changes.
  return pending + share > limits.in_flight_per_node || pending >= limits.operations ? 1 : share;
}

// --- subscriptions and writes ---

std::optional<SubscriberId> Poller::try_subscribe(const std::string& name, std::uint64_t hash, Duration interval,
                                                  TimePoint now) {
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
  key->state_.add(++last_subscriber_, interval);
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
    schedule_.erase(key.in_schedule_);
  else if (key.place_ == Key::Place::unopened)
    remove_unopened(key);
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

void Poller::schedule(Key& key, TimePoint due) {
  key.place_ = Key::Place::schedule;
  key.in_schedule_ = schedule_.emplace(due, &key);
}

void Poller::poll_soon(Key& key, TimePoint now) {
  key.polls_again_ = true;
  if (key.place_ != Key::Place::schedule || key.in_schedule_->first <= now) return;
  schedule_.erase(key.in_schedule_);
  schedule(key, now);
}

TimePoint Poller::next_due(TimePoint polled, Duration interval) {
  const TimePoint due = polled + interval - random_.jitter(interval / 10);
  return due - due.time_since_epoch() % std::min(interval / 20, batch_interval);
}

std::optional<TimePoint> Poller::next_deadline(std::size_t limit) const {
  const auto check = unopened_.empty() ? std::nullopt : std::optional{next_check_};
  return polls_ >= limit || schedule_.empty() ? check : util::earlier(check, std::optional{schedule_.begin()->first});
}

// --- polls ---

Poller::Key* Poller::try_start(std::size_t limit, TimePoint now) {
  if (!unopened_.empty() && now >= next_check_) check_unopened(now);
  if (polls_ >= limit) return nullptr;
  while (!schedule_.empty() && schedule_.begin()->first <= now) {
    Key& key = *schedule_.extract(schedule_.begin()).mapped();
    if (server_.is_open(key.hash_)) return start(key, Key::Place::poll, now);
    add_unopened(key, now);
    // The first poll of a key may open its shard, as a get would. Later the shard was open, so this is an outage.
    if (!delay_ && key.polled_ && !server_.is_silent()) delay_openings(now);
  }
  // Openings take seconds, so they leave half of the room to the keys of other shards.
  if (unopened_.empty() || delay_ || opening_polls_ >= (limit + 1) / 2) return nullptr;
  Key& key = *unopened_.front();
  remove_unopened(key);
  return start(key, Key::Place::opening_poll, now);
}

Poller::Key* Poller::start(Key& key, Key::Place place, TimePoint now) {
  ++polls_;
  if (place == Key::Place::opening_poll) ++opening_polls_;
  key.place_ = place;
  key.polled_ = now;
  key.polls_again_ = false;
  key.state_.on_poll_start();
  return &key;
}

void Poller::on_result(Key& key, Result<std::optional<Entry>> result, TimePoint now) {
  --polls_;
  if (key.place_ == Key::Place::opening_poll) --opening_polls_;
  if (!key.state_.has_subscribers()) return erase(key);
  if (result) {
    key.unreadable_since_.reset();
    key.failure_.reset();
    key.state_.on_read(std::move(*result));
    return schedule(key, key.polls_again_ ? now : std::max(now, next_due(*key.polled_, key.state_.interval())));
  }
  key.failure_ = std::make_unique<Error>(std::move(result.error()));
  key.unreadable_since_ = key.unreadable_since_.value_or(*key.polled_);
  report_if_lasting(key, now);
  if (!server_.is_open(key.hash_)) {
    add_unopened(key, now);
    if (!delay_) delay_openings(now);
    return;
  }
  const Duration pause = std::min(key.state_.interval(), key.state_.is_interrupted() ? longest_retry : shortest_outage);
  schedule(key, key.polls_again_ ? now : now + pause);
}

void Poller::report_if_lasting(Key& key, TimePoint now) {
  key.unreadable_since_ = key.unreadable_since_.value_or(now);
  if (key.state_.is_interrupted() || now < *key.unreadable_since_ + shortest_outage) return;
  key.state_.on_outage(key.failure_ ? *key.failure_ : shard_not_open());
}

// --- keys whose shard is not open ---

void Poller::add_unopened(Key& key, TimePoint now) {
  if (unopened_.empty()) next_check_ = now + check_interval;
  key.place_ = Key::Place::unopened;
  key.in_unopened_ = unopened_.insert(unopened_.end(), &key);
}

void Poller::remove_unopened(Key& key) {
  unopened_.erase(key.in_unopened_);
  if (unopened_.empty()) delay_.reset();
}

void Poller::delay_openings(TimePoint now) { delay_.emplace(random_, server_.progress(), now); }

void Poller::check_unopened(TimePoint now) {
  next_check_ = now + check_interval;
  for (auto next = unopened_.begin(); next != unopened_.end();) {
    Key& key = **next++;
    if (server_.is_open(key.hash_)) {
      remove_unopened(key);
      schedule(key, now);
    } else if (delay_) {
      report_if_lasting(key, now);
    }
  }
  if (!delay_) return;
  delay_->on_progress(server_.progress(), now);
  if (delay_->is_over(now)) delay_.reset();
}

}  // namespace norikv::watch
