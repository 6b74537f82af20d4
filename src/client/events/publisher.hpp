#pragma once

#include <list>
#include <utility>

#include "client/events/slot.hpp"

namespace norikv::detail {

/// The subscribers to one kind of event. No slot is added or released during `publish` or `end`, because the changes
/// that a subscriber makes are deferred. [loop thread]
template <class Event>
class Publisher {
 public:
  void add(const SlotOf<Event>& slot) {
    slot->set_removal([this, place = slots_.insert(slots_.end(), slot)] { slots_.erase(place); });
  }
  [[nodiscard]] bool empty() const { return slots_.empty(); }

  void publish(const Event& event) {
    for (const auto& slot : slots_) slot.deliver(event);
  }
  void end() {
    for (const auto& slot : std::exchange(slots_, {})) slot->end();
  }

 private:
  std::list<SlotOf<Event>> slots_;  // in the order of subscription
};

}  // namespace norikv::detail
