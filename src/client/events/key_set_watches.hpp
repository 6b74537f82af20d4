#pragma once

#include <list>
#include <memory>
#include <optional>
#include <string>
#include <unordered_map>

#include <norikv/detail/key_lists.hpp>
#include <norikv/watch.hpp>

#include "client/events/slot.hpp"
#include "watch/key_set.hpp"

namespace norikv::detail {

class KeyWatches;

/// The subscribers of `watch_many`, each with its `watch::KeySet`. Owned by `KeyWatches`. [loop thread]
class KeySetWatches {
 public:
  explicit KeySetWatches(KeyWatches& keys) : keys_(keys) {}

  void add(const SlotOf<KeySetEvent>& slot, std::shared_ptr<KeyLists> lists, Duration interval);
  [[nodiscard]] bool has_subscribers() const { return subscribers_ > 0; }
  /// False if the notice is not for a set.
  [[nodiscard]] bool try_take(const watch::Notice& notice, TimePoint now);

  /// Starts and stops the watches of keys, and queues the events that are due.
  void run(bool is_polling, TimePoint now);
  [[nodiscard]] std::optional<TimePoint> next_deadline() const;
  /// Ends all subscriptions.
  void end();

 private:
  struct Set final : watch::KeySet::Watches {
    Set(KeySetWatches& its_owner, const SlotOf<KeySetEvent>& its_slot, std::shared_ptr<KeyLists> its_lists,
        Duration its_interval)
        : owner(its_owner), slot(its_slot), lists(std::move(its_lists)), interval(its_interval) {}

    [[nodiscard]] Result<watch::SubscriberId> start(const std::string& key, TimePoint now) override;
    void stop(watch::SubscriberId id) override;

    KeySetWatches& owner;
    SlotOf<KeySetEvent> slot;
    std::shared_ptr<KeyLists> lists;  // null once the subscription has ended
    Duration interval;
    watch::KeySet keys{*this};
    bool has_had_list = false;
    bool is_active = false;
    std::list<Set>::iterator place;
  };

  void activate(Set& set);
  void take_list(Set& set, TimePoint now);
  void remove(Set& set);

  KeyWatches& keys_;
  // A turn visits only the active sets, which have a new list, a change, or watches to start or stop.
  std::list<Set> active_;
  std::list<Set> idle_;
  std::size_t subscribers_ = 0;
  std::unordered_map<watch::SubscriberId, Set*> sets_;
};

}  // namespace norikv::detail
