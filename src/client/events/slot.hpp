#pragma once

#include <atomic>
#include <memory>
#include <utility>
#include <vector>

#include <norikv/observable.hpp>

#include "client/events/slot_timers.hpp"
#include "client/scope_state.hpp"

namespace norikv::detail {

/// A client or a subject: what runs subscriptions on a loop.
class SlotOwner : public ScopeObserver {
 public:
  /// `add` gets each new slot, and must make its owner deliver events to it and end it. [any thread]
  template <class Add>
  [[nodiscard]] static Observable<AnyEvent> observable(std::shared_ptr<SlotOwner> owner, Add add);

  // [any thread] Both wait for a later turn, because the subscriber may be running.
  virtual void release_later(std::shared_ptr<Slot> slot) = 0;
  /// Ends the slot at once if the owner has released its loop.
  virtual void end_later(std::shared_ptr<Slot> slot) = 0;

  /// The owner runs those that are due in each turn. [loop thread]
  [[nodiscard]] SlotTimers& timers() { return timers_; }

 protected:
  ~SlotOwner() = default;

 private:
  SlotTimers timers_;
};

/// One subscription, shared by the user's `Subscription` and the source of its events. The subscriber is called and
/// destroyed on the loop's thread, and so are the methods that do not say otherwise.
class Slot : public std::enable_shared_from_this<Slot> {
 public:
  /// [any thread]
  Slot(std::weak_ptr<SlotOwner> owner, ScopeRef scope);
  /// Call it once, before the owner gets the slot. [any thread]
  void set_subscriber(Subscriber<AnyEvent> subscriber) { subscriber_ = std::move(subscriber); }
  /// Gives the slot to its owner, which ends it. [any thread]
  void end_later();

  /// Makes the end of the slot's scope release it. Call it first when the slot reaches the loop.
  void join_scope();
  /// `remove` takes the slot from its source. It runs in `leave_source` or `release`, but not in `end`.
  void set_removal(UniqueFunction<void()> remove) { remove_ = std::move(remove); }

  void deliver(AnyEvent event) {
    if (is_open()) subscriber_.on_event(event);
  }
  void add_timer(TimePoint time, UniqueFunction<void()> task);

  /// [any thread]
  [[nodiscard]] bool is_active() const noexcept { return is_active_.load(std::memory_order_relaxed); }
  [[nodiscard]] bool is_open() const noexcept { return is_active() && !has_ended_scope(); }
  /// Stops the deliveries, and releases the slot later. False if it was not active. [any thread]
  bool unsubscribe();
  /// The subscriber has got its end, from the source or from an operator. False if the slot was not open.
  [[nodiscard]] bool try_close();
  /// The source has ended, and has dropped the slot. Tells the subscriber, and releases the slot.
  void end();
  /// Takes the slot from its source. Requires that the source is not delivering an event. Idempotent.
  void leave_source();
  /// Destroys the subscriber and its timers. Requires that the subscriber is not running. Idempotent.
  void release();

 private:
  [[nodiscard]] bool has_ended_scope() const noexcept { return member_ != nullptr && member_->scope_ended(); }

  const std::weak_ptr<SlotOwner> owner_;
  std::unique_ptr<ScopeMember> member_;  // null without a scope
  std::atomic<bool> is_active_;
  bool is_ending_ = false;  // `end` has been called
  Subscriber<AnyEvent> subscriber_;
  UniqueFunction<void()> remove_;
  std::vector<SlotTimers::Id> timers_;
};

template <class Add>
Observable<AnyEvent> SlotOwner::observable(std::shared_ptr<SlotOwner> owner, Add add) {
  return {std::move(owner), [add = std::move(add)](Slot& slot, Subscriber<AnyEvent> subscriber) {
            slot.set_subscriber(std::move(subscriber));
            add(slot.shared_from_this());
          }};
}

}  // namespace norikv::detail
