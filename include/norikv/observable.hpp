#pragma once

#include <cstddef>
#include <functional>
#include <memory>
#include <optional>
#include <tuple>
#include <type_traits>
#include <utility>

#include <norikv/detail/combine_latest.hpp>
#include <norikv/detail/operators.hpp>
#include <norikv/detail/subscriber.hpp>
#include <norikv/scope.hpp>
#include <norikv/subscription.hpp>
#include <norikv/types.hpp>
#include <norikv/unique_function.hpp>

namespace norikv {

/// A source of events, from a `Client` or a `Subject`. Cheap to copy. It *ends* when that client closes or that subject
/// ends, and stays valid afterwards.
///
/// The operators have their meanings in ReactiveX. Each returns a new observable, and does nothing until that has a
/// subscriber. Each subscription has its own state, and its own copy of an operator's function. The function runs on
/// the loop's thread, and must not throw. It may be a pointer to a member of the event. [any thread]
template <class Event>
class Observable {
 public:
  /// Calls `on_event` on the loop's thread for every event from now on, and `on_end` once when the observable ends.
  /// [any thread] Events arrive in the order in which they happened. References in an event are valid only during the
  /// call. If the client or subject has already released its loop, `on_end` is called at once.
  Subscription subscribe(UniqueFunction<void(const Event&)> on_event, UniqueFunction<void()> on_end = {}) const {
    return subscribe_in({}, std::move(on_event), std::move(on_end));
  }

  /// The same, until the scope ends: that unsubscribes, and `on_end` is not called. The handle need not be kept.
  ScopedSubscription subscribe(ScopeOptions options, UniqueFunction<void(const Event&)> on_event,
                               UniqueFunction<void()> on_end = {}) const {
    return ScopedSubscription{subscribe_in(std::move(options.scope), std::move(on_event), std::move(on_end))};
  }

  /// The events for which `predicate` returns true.
  template <class Predicate>
  [[nodiscard]] Observable filter(Predicate predicate) const {
    constexpr bool fits = std::is_constructible_v<bool, ResultOf<Predicate>>;
    static_assert(fits, "filter needs a copyable function that takes a const reference to the event and returns bool");
    if constexpr (fits) {
      return with<Event>([predicate = std::move(predicate)](detail::Slot&, detail::Subscriber<Event> next) {
        return detail::operators::filter(predicate, std::move(next));
      });
    } else {
      return *this;
    }
  }

  /// What `function` returns for each event, as an `Observable` of that type without reference and const.
  template <class Function>
  [[nodiscard]] auto map(Function function) const {
    using Mapped = ResultOf<Function>;
    constexpr bool fits = !std::is_void_v<Mapped>;
    static_assert(fits, "map needs a copyable function that takes a const reference to the event and returns a value");
    if constexpr (fits) {
      return with<Mapped>([function = std::move(function)](detail::Slot&, detail::Subscriber<Mapped> next) {
        return detail::operators::map<Event>(function, std::move(next));
      });
    } else {
      return *this;
    }
  }

  /// The first `count` events. The subscription then ends with `on_end`; for a count of zero in a later turn.
  [[nodiscard]] Observable take(std::size_t count) const {
    if (count == 0) {
      return {owner_, [](detail::Slot& slot, detail::Subscriber<Event> next) {
                next.on_event = {};  // It shares the subscriber, which must be destroyed on the loop.
                detail::end_slot_later(slot, std::move(next.on_end));
              }};
    }
    return with<Event>([count](detail::Slot&, detail::Subscriber<Event> next) {
      return detail::operators::take(count, std::move(next));
    });
  }

  /// The first event, and each one whose key differs from that of the event before it. Without `key_of` the event is
  /// its own key, which requires `==`; the client's events have none.
  ///
  /// The last key is kept as a copy. So is what a string view or a reference (as in `std::tie`) refers to, also inside
  /// a tuple, pair or optional. These do not compile: a reference to an uncopyable or polymorphic object, a span, a
  /// `std::reference_wrapper`, and views in a vector, array or variant. Pointers and all other types are copied as they
  /// are, so they must not refer to the event.
  template <class KeyFunction = std::identity>
  [[nodiscard]] Observable distinct_until_changed(KeyFunction key_of = {}) const {
    constexpr bool fits = detail::operators::Key<ResultOf<KeyFunction>>;
    static_assert(fits,
                  "distinct_until_changed needs events that have ==, or a copyable function that takes a const "
                  "reference to the event and returns a copyable key that has ==");
    if constexpr (fits) {
      return filter(detail::operators::HasNewKey<Event, KeyFunction>{std::move(key_of)});
    } else {
      return *this;
    }
  }

  /// The last event of each burst, once no other has followed it for `quiet`. With `max_wait`, a burst also ends that
  /// long after its first event. Negative times count as zero.
  ///
  /// The waiting event is copied like a key of `distinct_until_changed`. If the observable ends, it is delivered at
  /// once, before `on_end`. Unsubscribing, and the end of a scope, discard it. The timer runs on the loop of the client
  /// or subject. It keeps a subject's loop alive, but a client's only if the subscription does (see `Client::ref`).
  [[nodiscard]] Observable debounce(ClampedDuration quiet,
                                    std::optional<ClampedDuration> max_wait = std::nullopt) const {
    constexpr bool fits = std::is_copy_constructible_v<Event>;
    static_assert(fits, "debounce needs events that can be copied");
    if constexpr (fits) {
      const detail::operators::Burst burst{quiet, max_wait.value_or(max_duration)};
      return with<Event>([burst](detail::Slot& slot, detail::Subscriber<Event> next) {
        return detail::operators::debounce(slot, burst, std::move(next));
      });
    } else {
      return *this;
    }
  }

 private:
  template <class Other>
  friend class Observable;
  friend class detail::SlotOwner;
  template <class First, class... Others>
  friend Observable<std::tuple<First, Others...>> combine_latest(const Observable<First>& first,
                                                                 const Observable<Others>&... others);

  template <class Function>
  using ResultOf = typename detail::operators::ResultFor<Function, Event>::Type;
  /// Puts the operators in front of the subscriber, gives the result to the slot, and adds the slot to its source.
  using Connect = std::function<void(detail::Slot&, detail::Subscriber<Event>)>;

  Observable(std::shared_ptr<detail::SlotOwner> owner, Connect connect)
      : owner_(std::move(owner)), connect_(std::make_shared<const Connect>(std::move(connect))) {}

  Subscription subscribe_in(ScopeRef scope, UniqueFunction<void(const Event&)> on_event,
                            UniqueFunction<void()> on_end) const {
    Subscription subscription;
    if (owner_ != nullptr) {
      subscription.slot_ = detail::make_slot(owner_, std::move(scope));
      detail::Slot& slot = *subscription.slot_;
      (*connect_)(slot, detail::operators::guard<Event>(slot, {std::move(on_event), std::move(on_end)}));
    } else if (on_end) {
      on_end();
    }
    return subscription;
  }

  /// This observable followed by an operator.
  template <class Output, class Operator>
  [[nodiscard]] Observable<Output> with(Operator apply) const {
    return {owner_,
            [connect = connect_, apply = std::move(apply)](detail::Slot& slot, detail::Subscriber<Output> next) {
              (*connect)(slot, apply(slot, std::move(next)));
            }};
  }

  /// Subscribes as a further source of the subscription of `parent`.
  void connect_beside(detail::Slot& parent, detail::Subscriber<Event> next) const {
    if (owner_ == nullptr) return next.on_end();
    detail::Slot& slot = detail::make_child_slot(parent, owner_);
    (*connect_)(slot, detail::operators::guard<Event>(slot, std::move(next)));
  }

  template <class... Others, std::size_t... Indexes>
  [[nodiscard]] Observable<std::tuple<Event, Others...>> combined(std::index_sequence<Indexes...> /*of_others*/,
                                                                  const Observable<Others>&... others) const {
    using Latest = detail::operators::Latest<Event, Others...>;
    using Combined = std::tuple<Event, Others...>;
    return with<Combined>([others...](detail::Slot& slot, detail::Subscriber<Combined> next) {
      const auto latest = std::make_shared<Latest>(slot, std::move(next));
      (others.connect_beside(slot, Latest::template other_input<Indexes + 1>(latest)), ...);
      return Latest::first_input(latest);
    });
  }

  std::shared_ptr<detail::SlotOwner> owner_;  // null if this, its client or its subject was moved from
  std::shared_ptr<const Connect> connect_;
};

/// A tuple of the latest event of each source, whenever one of them has a new event and all have had one. The events
/// are copied like a key of `distinct_until_changed`. [any thread]
///
/// The sources may belong to different clients and subjects of one loop, each of which destroys the functions of its
/// own operators. With different loops, `subscribe` terminates the process. The result ends when all sources have
/// ended, or at once with the client, subject or watch of `first`. That stays subscribed until then, even behind a
/// `take`.
template <class First, class... Others>
[[nodiscard]] Observable<std::tuple<First, Others...>> combine_latest(const Observable<First>& first,
                                                                      const Observable<Others>&... others) {
  static_assert((std::is_copy_constructible_v<First> && ... && std::is_copy_constructible_v<Others>),
                "combine_latest needs events that can be copied");
  return first.combined(std::index_sequence_for<Others...>{}, others...);
}

namespace detail {

/// Requires that `source` delivers addresses of this type of event.
template <class Event>
[[nodiscard]] Observable<Event> typed(const Observable<AnyEvent>& source) {
  return source.map([](AnyEvent event) -> const Event& { return *static_cast<const Event*>(event); });
}

}  // namespace detail
}  // namespace norikv
