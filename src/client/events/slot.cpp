#include "client/events/slot.hpp"

#include <cstdio>
#include <exception>
#include <memory>
#include <utility>

namespace norikv {
namespace detail {

Slot::Slot(std::weak_ptr<SlotOwner> owner, ScopeRef scope)
    : owner_(std::move(owner)),
      member_(scope ? std::make_unique<ScopeMember>(std::move(scope.state_)) : nullptr),
      is_active_(!has_ended_scope()) {}

Slot& Slot::add_child(const std::shared_ptr<SlotOwner>& owner) {
  if (owner->raw_loop() != owner_.lock()->raw_loop()) {
    static_cast<void>(std::fputs("norikv: combine_latest and watch_many need observables of one loop\n", stderr));
    std::terminate();
  }
  ScopeRef scope;
  if (member_ != nullptr) scope.state_ = member_->scope();
  return *children_.emplace_back(std::make_shared<Slot>(owner, std::move(scope)));
}

void Slot::join_scope() {
  if (member_ == nullptr) return;
  const auto discard = [weak = weak_from_this()] {
    if (const std::shared_ptr<Slot> slot = weak.lock()) slot->release();
  };
  const std::shared_ptr<SlotOwner> owner = owner_.lock();
  if (!member_->join(owner, owner.get(), {Tied::Kind::other, 0, discard})) owner->release_later(shared_from_this());
}

void Slot::add_timer(TimePoint time, UniqueFunction<void()> task) {
  SlotTimers& timers = owner_.lock()->timers();
  std::erase_if(timers_, [&](const SlotTimers::Id& id) { return !timers.is_pending(id); });
  timers_.push_back(timers.add(time, [self = shared_from_this(), task = std::move(task)]() mutable {
    if (self->is_open()) task();
  }));
  // The owner sets its timer only in its own turns, and a child's event can come in that of another.
  if (!children_.empty()) owner_.lock()->wake();
}

bool Slot::unsubscribe() {
  const bool was_active = is_active_.exchange(false, std::memory_order_relaxed);
  for (const std::shared_ptr<Slot>& child : children_) child->unsubscribe();
  // An inactive slot is released too, because the thread that has stopped it may not have posted its own request yet.
  const std::shared_ptr<SlotOwner> owner = owner_.lock();
  if (owner != nullptr && needs_release_.load(std::memory_order_relaxed)) owner->release_later(shared_from_this());
  return was_active;
}

void Slot::end() {
  needs_release_.store(false, std::memory_order_relaxed);
  remove_ = {};
  if (is_open()) subscriber_.on_end();
  release();
}

void Slot::release() {
  needs_release_.store(false, std::memory_order_relaxed);
  is_active_.store(false, std::memory_order_relaxed);
  for (const std::shared_ptr<Slot>& child : children_) child->unsubscribe();
  if (UniqueFunction<void()> remove = std::move(remove_)) remove();
  for (const SlotTimers::Id& id : std::exchange(timers_, {})) owner_.lock()->timers().cancel(id);
  subscriber_ = {};
  member_.reset();
}

// --- for the templates of observables ---

std::shared_ptr<Slot> make_slot(const std::shared_ptr<SlotOwner>& owner, ScopeRef scope) {
  return std::make_shared<Slot>(owner, std::move(scope));
}

Slot& make_child_slot(Slot& parent, const std::shared_ptr<SlotOwner>& owner) { return parent.add_child(owner); }

void end_slot_later(Slot& slot, UniqueFunction<void()> on_end) {
  slot.set_subscriber({[](AnyEvent) {}, std::move(on_end)});
  slot.owner()->end_later(slot.shared_from_this());
}

bool is_slot_open(const Slot& slot) noexcept { return slot.is_open(); }

bool is_slot_ending(const Slot& slot) noexcept { return slot.is_ending(); }

bool try_close_slot(Slot& slot) { return slot.is_open() && slot.unsubscribe(); }

void add_slot_timer(Slot& slot, TimePoint time, UniqueFunction<void()> task) { slot.add_timer(time, std::move(task)); }

}  // namespace detail

// --- the user's handle ---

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
  if (const std::shared_ptr<detail::Slot> slot = std::move(slot_)) slot->unsubscribe();
}

void Subscription::detach() noexcept { slot_.reset(); }

bool Subscription::active() const noexcept { return slot_ != nullptr && slot_->is_active(); }

}  // namespace norikv
