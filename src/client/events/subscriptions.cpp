#include <memory>
#include <string>
#include <utility>
#include <vector>

#include "client/client_core.hpp"

// The observables of a client, and the way of a subscription from the user's thread to its source.
namespace norikv {
namespace detail {

template <class Event, class Add>
void ClientCore::add_slot(SlotOf<Event> slot, Add add) {
  enter([this, slot = std::move(slot), add = std::move(add)](Context context) {
    if (context == Context::after_close) return slot->end();
    if (shutdown_.stage >= Shutdown::Stage::dropping_connections) return session_.defer([slot] { slot->end(); });
    slot->join_scope();
    add(slot);
  });
}

template <class Event>
void ClientCore::subscribe(SlotOf<Event> new_slot) {
  add_slot(std::move(new_slot), [this](const SlotOf<Event>& slot) {
    // Undelivered events are older than the replayed state, so add the subscriber only after they are delivered.
    session_.defer([this, slot, view = session_.cluster(), streams = session_.connection_states()] {
      if (shutdown_.stage >= Shutdown::Stage::dropping_connections)
        return slot->end();  // the publishers end, or have ended
      if (!slot->is_open()) return slot->release();
      events_.add<Event>(slot, {view, streams, load(EventKind::replay)});
    });
  });
}

void ClientCore::watch(SlotOf<KeyEvent> new_slot, std::string key, const WatchOptions& options) {
  add_slot(std::move(new_slot), [this, key = std::move(key), options](const SlotOf<KeyEvent>& slot) {
    if (!slot->is_open()) return release_later(slot->shared_from_this());
    watches().add(slot, key, options, now());
  });
}

void ClientCore::watch_many(SlotOf<KeySetEvent> new_slot, std::shared_ptr<KeyLists> lists,
                            const WatchOptions& options) {
  add_slot(std::move(new_slot), [this, lists = std::move(lists), options](const SlotOf<KeySetEvent>& slot) {
    if (!slot->is_open()) return release_later(slot->shared_from_this());
    watches().add(slot, lists, options);
  });
}

KeyWatches& ClientCore::watches() {
  if (watches_ == nullptr) watches_ = std::make_unique<KeyWatches>(options_, session_, admission_, next_operation_);
  return *watches_;
}

/// Waits for the events that are already queued, so that all events of one cause change a state only once.
void ClientCore::publish_states_later() {
  if (std::exchange(are_states_due_, true)) return;
  session_.defer([this] {
    are_states_due_ = false;
    events_.publish_states(*session_.cluster(), session_.has_only_outages());
  });
}

void ClientCore::release_later(std::shared_ptr<Slot> slot) {
  enter_later([this, slot = std::move(slot)](Context context) {
    if (context == Context::after_close) return;  // closing releases the slot
    run_user_code([&] { slot->release(); });
  });
}

void ClientCore::end_later(std::shared_ptr<Slot> slot) {
  enter([this, slot = std::move(slot)](Context context) {
    if (context == Context::after_close) return slot->end();
    session_.defer([slot] { slot->end(); });
  });
}

}  // namespace detail

namespace {

/// A moved-from client has no core.
template <class Event>
Observable<Event> observable_of(const std::shared_ptr<detail::ClientCore>& core) {
  const auto add = [core](detail::SlotOf<Event> slot) { core->subscribe(std::move(slot)); };
  return detail::SlotOwner::observable<Event>(core, add);
}

}  // namespace

Observable<TopologyEvent> Client::topology() const { return observable_of<TopologyEvent>(core()); }
Observable<LeadershipEvent> Client::leadership() const { return observable_of<LeadershipEvent>(core()); }
Observable<MemberEvent> Client::members() const { return observable_of<MemberEvent>(core()); }
Observable<MemberListEvent> Client::member_list() const { return observable_of<MemberListEvent>(core()); }
Observable<AvailabilityEvent> Client::availability() const { return observable_of<AvailabilityEvent>(core()); }
Observable<ConnectionEvent> Client::connections() const { return observable_of<ConnectionEvent>(core()); }
Observable<LoadEvent> Client::load() const { return observable_of<LoadEvent>(core()); }
Observable<WarningEvent> Client::warnings() const { return observable_of<WarningEvent>(core()); }

Observable<KeyEvent> Client::watch(std::string_view key, const WatchOptions& options) const {
  const auto add = [client = core(), name = std::string{key}, options](detail::SlotOf<KeyEvent> slot) {
    client->watch(std::move(slot), name, options);
  };
  return detail::SlotOwner::observable<KeyEvent>(core(), add);
}

Observable<KeyEvent> Client::watch(std::string_view key) const { return watch(key, {}); }

Observable<KeySetEvent> Client::watch_many(const Keys& keys, const WatchOptions& options) const {
  const auto add = [client = core(), list = copy_keys(keys), options](detail::SlotOf<KeySetEvent> slot) {
    client->watch_many(std::move(slot), std::make_shared<detail::KeyLists>(list), options);
  };
  return detail::SlotOwner::observable<KeySetEvent>(core(), add);
}

Observable<KeySetEvent> Client::watch_many(const Keys& keys) const { return watch_many(keys, {}); }

Observable<KeySetEvent> Client::watch_lists(const Observable<std::vector<std::string>>& lists,
                                            const WatchOptions* options) const {
  const auto add = [client = core(), lists,
                    given = options != nullptr ? *options : WatchOptions{}](detail::SlotOf<KeySetEvent> slot) {
    const auto input = std::make_shared<detail::KeyLists>();
    detail::SlotOwner::connect_beside(
        lists, *slot,
        {[input](const std::vector<std::string>& keys) { input->publish(keys); }, [input] { input->end(); }});
    client->watch_many(std::move(slot), input, given);
  };
  return detail::SlotOwner::observable<KeySetEvent>(core(), add);
}

Observable<KeySetEvent> detail::ClientAccess::watch_many(const Client& client, std::shared_ptr<KeyLists> lists,
                                                         const WatchOptions& options) {
  const auto add = [core = client.core(), input = std::move(lists), options](SlotOf<KeySetEvent> slot) {
    core->watch_many(std::move(slot), input, options);
  };
  return SlotOwner::observable<KeySetEvent>(client.core(), add);
}

}  // namespace norikv
