#include "client/events/key_set_watches.hpp"

#include <utility>

#include "client/events/key_watches.hpp"
#include "util/earlier.hpp"

namespace norikv::detail {

// --- subscribers ---

void KeySetWatches::add(const SlotOf<KeySetEvent>& slot, std::shared_ptr<KeyLists> lists, Duration interval) {
  const auto place = idle_.emplace(idle_.end(), *this, slot, std::move(lists), interval);
  Set& set = *place;
  set.place = place;
  ++subscribers_;
  // The list can come from another client or a subject, outside of this client's turn.
  set.lists->on_change = [this, &set] {
    activate(set);
    set.slot->owner()->wake();
  };
  slot->set_removal([this, &set] { remove(set); });
  set.lists->on_change();
}

void KeySetWatches::remove(Set& set) {
  --subscribers_;
  std::exchange(set.lists, nullptr)->on_change = {};
  set.keys.close();
  activate(set);
}

void KeySetWatches::end() {
  active_.splice(active_.end(), idle_);
  for (Set& set : active_) set.is_active = true;
  for (Set& set : active_) {
    if (set.lists == nullptr) continue;
    std::exchange(set.lists, nullptr)->on_change = {};
    set.slot->end();
  }
  subscribers_ = 0;
}

// --- the watches of their keys ---

Result<watch::SubscriberId> KeySetWatches::Set::start(const std::string& key, TimePoint now) {
  Result<watch::SubscriberId> id = owner.keys_.subscribe(key, interval, watch::Start::together, now);
  if (id) owner.sets_.emplace(*id, this);
  return id;
}

void KeySetWatches::Set::stop(watch::SubscriberId id) {
  owner.sets_.erase(id);
  owner.keys_.unsubscribe(id);
}

bool KeySetWatches::try_take(const watch::Notice& notice, TimePoint now) {
  const auto found = sets_.find(notice.subscriber);
  if (found == sets_.end()) return false;
  found->second->keys.on_event(notice.subscriber, *notice.event, now);
  activate(*found->second);
  return true;
}

// --- turns ---

void KeySetWatches::activate(Set& set) {
  if (!std::exchange(set.is_active, true)) active_.splice(active_.end(), idle_, set.place);
}

void KeySetWatches::take_list(Set& set, TimePoint now) {
  if (std::optional<std::vector<std::string>> list = std::exchange(set.lists->next, std::nullopt)) {
    set.has_had_list = true;
    set.keys.set_list(std::move(*list), now);
  }
  if (set.has_had_list || !set.lists->has_ended) return;
  set.slot->set_removal({});
  keys_.defer([slot = set.slot] { slot->end(); });
  remove(set);
}

void KeySetWatches::run(bool is_polling, TimePoint now) {
  for (auto next = active_.begin(); next != active_.end();) {
    Set& set = *next++;
    if (set.lists != nullptr) take_list(set, now);
    if (std::optional<KeySetEvent> event = set.keys.run(is_polling, now))
      keys_.defer([slot = set.slot, due = std::move(*event)] { slot.deliver(due); });
    if (set.keys.next_deadline()) continue;
    set.is_active = false;
    if (set.lists == nullptr)
      active_.erase(set.place);
    else
      idle_.splice(idle_.end(), active_, set.place);
  }
}

std::optional<TimePoint> KeySetWatches::next_deadline() const {
  std::optional<TimePoint> next;
  for (const Set& set : active_) next = util::earlier(next, set.keys.next_deadline());
  return next;
}

}  // namespace norikv::detail
