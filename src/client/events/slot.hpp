#pragma once

#include <atomic>
#include <memory>
#include <utility>
#include <vector>

#include <norikv/observable.hpp>

#include "client/events/slot_timers.hpp"
#include "client/scope_state.hpp"

struct uv_loop_s;

namespace norikv::detail {

/// A client or a subject: what runs subscriptions on a loop.
class SlotOwner : public ScopeObserver {
 public:
  /// `add` gets each new slot as a `SlotOf<Event>`, and must make its owner deliver events to it and end it.
  /// [any thread]
  template <class Event, class Add>
  [[nodiscard]] static Observable<Event> observable(std::shared_ptr<SlotOwner> owner, Add add);

  /// Subscribes to `source` as a part of the subscription of `parent`. Call it in `add`, before the owner gets the
  /// slot. [any thread]
  template <class Event>
  static void connect_beside(const Observable<Event>& source, Slot& parent, Subscriber<Event> subscriber) {
    source.connect_beside(parent, std::move(subscriber));
  }

  // [any thread] Both wait for a later turn, because the subscriber may be running.
  virtual void release_later(std::shared_ptr<Slot> slot) = 0;
  /// Ends the slot at once if the owner has released its loop.
  virtual void end_later(std::shared_ptr<Slot> slot) = 0;

  [[nodiscard]] virtual uv_loop_s* raw_loop() const noexcept = 0;
  /// Asks for a turn. [loop thread]
  virtual void wake() = 0;
  /// The owner runs those that are due in each turn. [loop thread]
  [[nodiscard]] SlotTimers& timers() { return timers_; }

 protected:
  ~SlotOwner() = default;

 private:
  SlotTimers timers_;
};

/// One subscription, shared by the user's `Subscription` and the source of its events. The subscriber is called and
/// destroyed on the loop's thread, and so are the methods that do not say otherwise.
///
/// Its source ends it with `end`, and its user or an operator with `unsubscribe`. Both lead to `release`, as the end of
/// its scope does.
class Slot : public std::enable_shared_from_this<Slot> {
 public:
  /// [any thread]
  Slot(std::weak_ptr<SlotOwner> owner, ScopeRef scope);
  /// Call it once, before the owner gets the slot. [any thread]
  void set_subscriber(Subscriber<AnyEvent> subscriber) { subscriber_ = std::move(subscriber); }
  /// A slot of the same scope, which is unsubscribed with this one. Call it before the owner gets this
  /// one. [any thread]
  [[nodiscard]] Slot& add_child(const std::shared_ptr<SlotOwner>& owner);
  /// Null once the client or subject is destroyed. [any thread]
  [[nodiscard]] std::shared_ptr<SlotOwner> owner() const { return owner_.lock(); }

  /// Makes the end of the slot's scope release it. Call it first when the slot reaches the loop.
  void join_scope();
  /// `remove` takes the slot from its source. It runs in `release`, unless `end` has been called.
  void set_removal(UniqueFunction<void()> remove) { remove_ = std::move(remove); }
  void add_timer(TimePoint time, UniqueFunction<void()> task);

  /// [any thread]
  [[nodiscard]] bool is_active() const noexcept { return is_active_.load(std::memory_order_relaxed); }
  [[nodiscard]] bool is_open() const noexcept { return is_active() && !has_ended_scope(); }
  [[nodiscard]] bool is_ending() const noexcept { return !needs_release_.load(std::memory_order_relaxed); }
  /// Stops the deliveries, and releases the slot before any task that is posted afterwards. False if it was not active.
  /// [any thread]
  bool unsubscribe();
  /// The source has ended, and has dropped the slot. Tells the subscriber, and releases the slot.
  void end();
  /// Takes the slot from its source, and destroys the subscriber and its timers. Requires that the source is not
  /// delivering an event. Idempotent.
  void release();

 private:
  template <class Event>
  friend class SlotOf;

  [[nodiscard]] bool has_ended_scope() const noexcept { return member_ != nullptr && member_->scope_ended(); }

  const std::weak_ptr<SlotOwner> owner_;
  std::unique_ptr<ScopeMember> member_;  // null without a scope
  std::atomic<bool> is_active_;
  std::atomic<bool> needs_release_{true};  // until `end` or `release` begins
  Subscriber<AnyEvent> subscriber_;
  UniqueFunction<void()> remove_;
  std::vector<SlotTimers::Id> timers_;
  std::vector<std::shared_ptr<Slot>> children_;
};

/// Shares a slot whose subscriber takes this type of event. A slot does not know that type, so only this class
/// delivers.
template <class Event>
class SlotOf {
 public:
  void deliver(const Event& event) const {
    if (slot_->is_open()) slot_->subscriber_.on_event(&event);
  }
  Slot* operator->() const { return slot_.get(); }
  Slot& operator*() const { return *slot_; }

 private:
  friend class SlotOwner;
  explicit SlotOf(Slot& slot) : slot_(slot.shared_from_this()) {}

  std::shared_ptr<Slot> slot_;
};

template <class Event, class Add>
Observable<Event> SlotOwner::observable(std::shared_ptr<SlotOwner> owner, Add add) {
  const auto connect = [add = std::move(add)](Slot& slot, Subscriber<AnyEvent> subscriber) {
    slot.set_subscriber(std::move(subscriber));
    add(SlotOf<Event>{slot});
  };
  return typed<Event>(Observable<AnyEvent>{std::move(owner), connect});
}

}  // namespace norikv::detail
