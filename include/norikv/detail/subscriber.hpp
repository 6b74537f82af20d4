#pragma once

#include <memory>

#include <norikv/export.hpp>
#include <norikv/scope.hpp>
#include <norikv/types.hpp>
#include <norikv/unique_function.hpp>

// What the templates of observables need from the compiled library.
namespace norikv::detail {

/// The state of one subscription. It owns the subscriber, and the operators in front of it.
class Slot;
/// The client or subject on whose loop a subscription runs.
class SlotOwner;

/// The functions that receive the events of one subscription. Neither is empty.
template <class Event>
struct Subscriber {
  UniqueFunction<void(const Event&)> on_event;
  UniqueFunction<void()> on_end;
};

/// The address of an event. The compiled library delivers these, so that it need not know the type of the events.
using AnyEvent = const void*;

/// [any thread]
[[nodiscard]] NORIKV_EXPORT std::shared_ptr<Slot> make_slot(const std::shared_ptr<SlotOwner>& owner, ScopeRef scope);
/// A slot for a further source of the same subscription, which ends with `parent`. Call it before `parent` is
/// connected. Terminates the process if the two have different loops. [any thread]
[[nodiscard]] NORIKV_EXPORT Slot& make_child_slot(Slot& parent, const std::shared_ptr<SlotOwner>& owner);
/// Ends a new subscription in a later turn, without connecting it to its source. [any thread]
NORIKV_EXPORT void end_slot_later(Slot& slot, UniqueFunction<void()> on_end);

/// Whether the subscriber may be called. [loop thread]
[[nodiscard]] NORIKV_EXPORT bool is_slot_open(const Slot& slot) noexcept;
/// Whether its source has ended, so that it is released after `on_end`. [loop thread]
[[nodiscard]] NORIKV_EXPORT bool is_slot_ending(const Slot& slot) noexcept;
/// Ends the subscription, and returns whether it was open. [loop thread]
[[nodiscard]] NORIKV_EXPORT bool try_close_slot(Slot& slot);
/// Runs `task` at `time` if the subscription is still open. Until then, a subject keeps its loop alive. A client does
/// so only if the subscription's source requires it. [loop thread]
NORIKV_EXPORT void add_slot_timer(Slot& slot, TimePoint time, UniqueFunction<void()> task);

}  // namespace norikv::detail
