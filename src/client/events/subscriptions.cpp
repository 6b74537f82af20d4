#include <norikv/observable.hpp>
#include <norikv/watch.hpp>

#include <memory>
#include <utility>

#include "client/client_core.hpp"

// The public API of events: forwards to ClientCore. The observables of a moved-from client have no core.
namespace norikv {
namespace {

/// Adds a subscriber with `add(on_event, on_end)`, and ties it to the scope. Null if there is no subscription.
template <class Event, class Add>
std::shared_ptr<detail::Slot> add_subscriber(detail::ClientCore* core, ScopeRef scope,
                                             UniqueFunction<void(const Event&)> on_event, Task on_end, Add add) {
  if (core == nullptr) {
    if (on_end) on_end();
    return nullptr;
  }
  std::shared_ptr<detail::ScopeMember> member = detail::ClientCore::new_member(std::move(scope));
  if (member == nullptr) return add(std::move(on_event), std::move(on_end));
  if (member->scope_ended()) {
    core->post([on_event = std::move(on_event), on_end = std::move(on_end)] {});  // to destroy them on the loop
    return nullptr;
  }
  // The client unsubscribes only some time after the scope has ended, so each call checks the scope.
  std::shared_ptr<detail::Slot> slot = add(
      [member, on_event = std::move(on_event)](const Event& event) mutable {
        if (on_event && !member->scope_ended()) on_event(event);
      },
      [member, on_end = std::move(on_end)]() mutable {
        if (on_end && !member->scope_ended()) on_end();
      });
  core->end_with_scope(std::move(member), slot);
  return slot;
}

}  // namespace

Subscription::Subscription() noexcept = default;
Subscription::Subscription(Subscription&&) noexcept = default;

Subscription& Subscription::operator=(Subscription&& other) noexcept {
  if (this != &other) {
    unsubscribe();
    slot_ = std::move(other.slot_);
  }
  return *this;
}

Subscription::~Subscription() { unsubscribe(); }

void Subscription::unsubscribe() noexcept {
  const std::shared_ptr<detail::Slot> slot = std::move(slot_);
  if (slot == nullptr || !slot->active.exchange(false, std::memory_order_relaxed)) return;
  if (const auto core = slot->owner.lock()) core->unsubscribe(slot);
}

void Subscription::detach() noexcept { slot_.reset(); }

bool Subscription::active() const noexcept { return slot_ != nullptr && slot_->active.load(std::memory_order_relaxed); }

template <class Event>
Subscription Observable<Event>::subscribe(UniqueFunction<void(const Event&)> on_event, Task on_end) const {
  return subscribe_in({}, std::move(on_event), std::move(on_end));
}

template <class Event>
Subscription Observable<Event>::subscribe_in(ScopeRef scope, UniqueFunction<void(const Event&)> on_event,
                                             Task on_end) const {
  const auto add = [this](auto... functions) { return core_->subscribe<Event>(std::move(functions)...); };
  Subscription subscription;
  subscription.slot_ = add_subscriber(core_.get(), std::move(scope), std::move(on_event), std::move(on_end), add);
  return subscription;
}

Subscription Observable<KeyEvent>::subscribe(UniqueFunction<void(const KeyEvent&)> on_event, Task on_end) const {
  return subscribe_in({}, std::move(on_event), std::move(on_end));
}

Subscription Observable<KeyEvent>::subscribe_in(ScopeRef scope, UniqueFunction<void(const KeyEvent&)> on_event,
                                                Task on_end) const {
  const auto add = [this](auto... functions) { return core_->watch(key_, options_, std::move(functions)...); };
  Subscription subscription;
  subscription.slot_ = add_subscriber(core_.get(), std::move(scope), std::move(on_event), std::move(on_end), add);
  return subscription;
}

template class Observable<TopologyEvent>;
template class Observable<LeadershipEvent>;
template class Observable<ConnectionEvent>;
template class Observable<MemberEvent>;
template class Observable<LoadEvent>;
template class Observable<WarningEvent>;

}  // namespace norikv
