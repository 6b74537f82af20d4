#include "watch/key_set.hpp"

#include <algorithm>
#include <numeric>
#include <utility>

#include "util/make_error.hpp"

namespace norikv::watch {
namespace {

bool has_same_bytes(const std::optional<Entry>& one, const std::optional<Entry>& other) {
  return one && other ? one->value == other->value : one.has_value() == other.has_value();
}

/// The index of each key's first occurrence, in the order of the keys.
std::vector<std::size_t> sorted_indexes(const std::vector<std::string>& keys) {
  std::vector<std::size_t> indexes(keys.size());
  std::iota(indexes.begin(), indexes.end(), 0UZ);  // NOLINT(modernize-use-ranges): libc++ lacks ranges::iota
  const auto key_at = [&keys](std::size_t index) -> const std::string& { return keys[index]; };
  std::ranges::stable_sort(indexes, {}, key_at);
  indexes.erase(std::ranges::unique(indexes, {}, key_at).begin(), indexes.end());
  return indexes;
}

}  // namespace

// --- the list ---

void KeySet::set_list(std::vector<std::string> keys, TimePoint now) {
  if (keys.size() > max_watched_keys) {
    const std::string why = "the list has " + std::to_string(keys.size()) + " keys, and a client watches at most " +
                            std::to_string(max_watched_keys);
    return refuse(util::make_error(ErrorCode::overloaded, why), now);
  }
  changed_at_ = changed_at_.value_or(now);
  std::vector<Member> former = std::exchange(members_, {});
  auto next_former = former.begin();
  members_.reserve(keys.size());
  for (const std::size_t index : sorted_indexes(keys)) {
    Member& member = members_.emplace_back(std::move(keys[index]), index);
    while (next_former != former.end() && next_former->key < member.key) ++next_former;
    if (next_former == former.end() || next_former->key != member.key) continue;
    member.id = std::exchange(next_former->id, 0);
    member.state = std::move(next_former->state);
  }
  for (const Member& member : former) {
    if (member.id != 0) to_stop_.push_back(member.id);
    failures_.erase(member.id);
  }
  started_ = 0;
  unread_ = static_cast<std::size_t>(std::ranges::count(members_, nullptr, &Member::state));
  refusal_.reset();
  is_refusal_new_ = false;
}

void KeySet::close() {
  set_list({}, {});
  changed_at_.reset();
}

/// Watches end before others begin, so that the client's limit on watched keys applies to the new list alone.
void KeySet::follow_list(TimePoint now) {
  std::size_t done = 0;
  for (; done < keys_per_turn && !to_stop_.empty(); ++done) {
    watches_.stop(to_stop_.back());
    to_stop_.pop_back();
  }
  for (; done < keys_per_turn && started_ < members_.size(); ++started_) {
    if (members_[started_].id != 0) continue;
    start(members_[started_], now);
    ++done;
  }
}

void KeySet::start(Member& member, TimePoint now) {
  Result<SubscriberId> id = watches_.start(member.key, now);
  member.id = id.value_or(0);
  if (id || refusal_) return;
  id.error().message.insert(0, "the key at index " + std::to_string(member.index) + " of the list: ");
  refuse(std::move(id.error()), now);
}

void KeySet::refuse(Error refusal, TimePoint now) {
  refusal_ = std::move(refusal);
  is_refusal_new_ = true;
  changed_at_ = changed_at_.value_or(now);
}

// --- events of the keys ---

void KeySet::on_event(SubscriberId id, const KeyEvent& event, TimePoint now) {
  const auto member = std::ranges::lower_bound(members_, event.key, {}, &Member::key);
  if (member == members_.end() || member->id != id) return;  // It has left the list.
  const bool had_failures = !failures_.empty();
  if (event.error)
    failures_.emplace(id, *event.error);
  else
    failures_.erase(id);
  if (event.has_new_state()) {
    if (member->state == nullptr) --unread_;
    member->state = std::make_shared<const KeyEntries::value_type>(member->key, event.after);
  }
  if (event.has_new_state() || had_failures == failures_.empty()) changed_at_ = changed_at_.value_or(now);
}

// --- events of the set ---

std::optional<TimePoint> KeySet::next_deadline() const {
  if (!to_stop_.empty() || started_ < members_.size()) return TimePoint{};
  return changed_at_.transform([](TimePoint changed) { return changed + longest_batch; });
}

std::optional<KeySetEvent> KeySet::run(bool is_polling, TimePoint now) {
  const bool is_starting = !to_stop_.empty() || started_ < members_.size();
  follow_list(now);
  if (!changed_at_ || ((is_polling || is_starting) && now < *changed_at_ + longest_batch)) return std::nullopt;
  changed_at_.reset();

  std::optional<Error> failure = error();
  const bool shows_list = unread_ == 0 || failure;
  if (!shows_list && !has_had_event_) return std::nullopt;
  KeyEntries states = entries(shows_list);
  KeyChanges changes = states.changes_since(last_entries_);
  // The error can change during an outage, which is no news. But the user must learn of a list that is refused.
  const bool has_new_error = std::exchange(is_refusal_new_, false) || failure.has_value() != last_error_.has_value();
  if (has_had_event_ && changes.changed.empty() && changes.left.empty() && !has_new_error) return std::nullopt;
  has_had_event_ = true;
  last_entries_ = states;
  last_error_ = failure;
  return KeySetEvent{std::move(states), std::move(changes.changed), std::move(changes.left), std::move(failure)};
}

/// An error lasts until every key has a state, because its events have not had the whole list.
std::optional<Error> KeySet::error() const {
  if (refusal_) return refusal_;
  if (!failures_.empty()) return failures_.begin()->second;
  return unread_ > 0 ? last_error_ : std::nullopt;
}

/// The states of the latest list, or else of the keys of the last event.
KeyEntries KeySet::entries(bool of_latest_list) {
  KeyEntries::Items items;
  const KeyEntries::Items none;
  const KeyEntries::Items& last_items = last_entries_.items_ ? *last_entries_.items_ : none;
  auto last = last_items.begin();
  for (Member& member : members_) {
    for (; last != last_items.end() && (*last)->first < member.key; ++last) {
      if (!of_latest_list) items.push_back(*last);
    }
    const State shown = last != last_items.end() && (*last)->first == member.key ? *last++ : nullptr;
    // A value that has changed and returned since the last event is no change.
    if (shown && member.state && shown != member.state && has_same_bytes(shown->second, member.state->second))
      member.state = shown;
    if (shown || (of_latest_list && member.state)) items.push_back(member.state ? member.state : shown);
  }
  if (!of_latest_list) items.insert(items.end(), last, last_items.end());
  KeyEntries states;
  states.items_ = std::make_shared<const KeyEntries::Items>(std::move(items));
  return states;
}

}  // namespace norikv::watch
