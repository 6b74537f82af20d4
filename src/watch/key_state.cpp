#include "watch/key_state.hpp"

#include <limits>

namespace norikv::watch {
namespace {

std::optional<KeyChange> change_between(const std::optional<Entry>& before, const std::optional<Entry>& after) {
  if (before && after) return before->value == after->value ? std::nullopt : std::optional{KeyChange::updated};
  if (after) return KeyChange::created;
  return before ? std::optional{KeyChange::removed} : std::nullopt;
}

}  // namespace

void KeyState::add(SubscriberId id, Duration interval, Start start) {
  subscribers_.emplace(id, Timing{interval, start});
  timings_.emplace(interval, start);
  if (outage_) tell(id - 1, id, {KeyChange::interrupted, key_, {}, {}, *outage_});
}

void KeyState::remove(SubscriberId id) {
  timings_.erase(timings_.find(subscribers_.at(id)));
  subscribers_.erase(id);
}

void KeyState::on_read(std::optional<Entry> found) {
  if (std::exchange(outage_, nullptr)) tell_all(KeyChange::resumed, std::nullopt);
  if (const std::optional<KeyChange> change = change_between(entry_, found))
    tell(0, informed_, {*change, key_, std::move(entry_), found});
  entry_ = std::move(found);
  if (informed_ == polled_for_) return;
  tell(informed_, polled_for_, {KeyChange::current, key_, entry_, entry_});
  informed_ = polled_for_;
}

void KeyState::on_outage(const Error& error) {
  if (outage_) return;
  outage_ = std::make_unique<Error>(error);
  tell_all(KeyChange::interrupted, error);
}

void KeyState::tell(SubscriberId above, SubscriberId last, KeyEvent event) {
  const auto shared = std::make_shared<const KeyEvent>(std::move(event));
  for (auto it = subscribers_.upper_bound(above); it != subscribers_.end() && it->first <= last; ++it)
    out_.push_back({it->first, shared});
}

void KeyState::tell_all(KeyChange change, const std::optional<Error>& error) {
  if (subscribers_.empty()) return;
  // An event that nobody gets is not built, because copying its error is most of the work at an outage.
  if (subscribers_.begin()->first <= informed_) tell(0, informed_, {change, key_, entry_, entry_, error});
  if (subscribers_.rbegin()->first > informed_)
    tell(informed_, std::numeric_limits<SubscriberId>::max(), {change, key_, {}, {}, error});
}

}  // namespace norikv::watch
