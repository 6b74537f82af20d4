#pragma once

#include <algorithm>
#include <chrono>
#include <cstddef>
#include <functional>
#include <memory>
#include <optional>
#include <type_traits>
#include <utility>

#include <norikv/detail/kept.hpp>
#include <norikv/detail/subscriber.hpp>

// Each operator takes the subscriber of its result, and returns a subscriber for its source.
namespace norikv::detail::operators {

/// What `Function` returns for an event, without reference and const; void if it can't take one, or can't be copied.
template <class Function, class Event,
          bool = (std::is_invocable_v<Function&, const Event&> && std::is_copy_constructible_v<Function>)>
struct ResultFor {
  using Type = void;
};
template <class Function, class Event>
struct ResultFor<Function, Event, true> {
  using Type = std::remove_cvref_t<std::invoke_result_t<Function&, const Event&>>;
};

template <class Value>
concept Key = std::is_copy_constructible_v<Value> && requires(const Value& value) {
  static_cast<bool>(value == value);
};

/// The last step of every subscription. It calls `users` only while the subscription is open, and ends it once, so the
/// operators need not care about either. The functions of `users` may be empty.
template <class Event>
Subscriber<Event> guard(Slot& slot, Subscriber<Event> users) {
  const auto shared = std::make_shared<Subscriber<Event>>(std::move(users));
  return {[&slot, shared](const Event& event) {
            if (shared->on_event && is_slot_open(slot)) shared->on_event(event);
          },
          [&slot, shared] {
            if (try_close_slot(slot) && shared->on_end) shared->on_end();
          }};
}

template <class Event, class Predicate>
Subscriber<Event> filter(Predicate predicate, Subscriber<Event> next) {
  return {[predicate = std::move(predicate), on_event = std::move(next.on_event)](const Event& event) mutable {
            if (std::invoke(predicate, event)) on_event(event);
          },
          std::move(next.on_end)};
}

template <class Event, class Function, class Mapped>
Subscriber<Event> map(Function function, Subscriber<Mapped> next) {
  return {[function = std::move(function), on_event = std::move(next.on_event)](const Event& event) mutable {
            on_event(std::invoke(function, event));
          },
          std::move(next.on_end)};
}

/// Requires a count above zero.
template <class Event>
Subscriber<Event> take(std::size_t count, Subscriber<Event> next) {
  const auto shared = std::make_shared<Subscriber<Event>>(std::move(next));
  return {[shared, count](const Event& event) mutable {
            if (count == 0) return;  // The end of one source does not end a subscription of `combine_latest`.
            shared->on_event(event);
            if (--count == 0) shared->on_end();
          },
          [shared] { shared->on_end(); }};
}

/// The predicate of `distinct_until_changed`.
template <class Event, class KeyFunction>
class HasNewKey {
 public:
  explicit HasNewKey(KeyFunction key_of) : key_of_(std::move(key_of)) {}

  bool operator()(const Event& event) {
    const Value& key = std::invoke(key_of_, event);
    if (last_ && static_cast<bool>(last_->value() == key)) return false;
    last_.emplace(key);
    return true;
  }

 private:
  using Value = typename ResultFor<KeyFunction, Event>::Type;
  KeyFunction key_of_;
  std::optional<Kept<Value>> last_;
};

/// Decides when a burst of events is over. Pure.
class Burst {
 public:
  Burst(ClampedDuration quiet, ClampedDuration longest) : quiet_(quiet), longest_(longest) {}

  void begin(TimePoint now) { first_ = last_ = now; }
  void prolong(TimePoint now) { last_ = now; }
  [[nodiscard]] TimePoint end() const { return (std::min)(last_ + quiet_, first_ + longest_); }

 private:
  Duration quiet_, longest_;
  TimePoint first_{}, last_{};
};

/// One subscription of `debounce`. It has one timer while an event waits, which is set again if the burst goes on.
template <class Event>
class Debouncer {
 public:
  Debouncer(Slot& slot, const Burst& burst, Subscriber<Event> next)
      : slot_(slot), burst_(burst), next_(std::move(next)) {}

  void on_event(const Event& event) {
    const bool is_first = !waiting_;
    waiting_.emplace(event);
    if (!is_first) return burst_.prolong(std::chrono::steady_clock::now());
    burst_.begin(std::chrono::steady_clock::now());
    set_timer();
  }
  void on_end() {
    deliver();
    next_.on_end();
  }

 private:
  void set_timer() {
    add_slot_timer(slot_, burst_.end(), [this] {
      if (std::chrono::steady_clock::now() < burst_.end()) return set_timer();
      deliver();
    });
  }
  void deliver() {
    if (!waiting_) return;
    const Kept<Event> event = std::move(*waiting_);
    waiting_.reset();
    next_.on_event(event.value());
  }

  Slot& slot_;
  Burst burst_;
  Subscriber<Event> next_;
  std::optional<Kept<Event>> waiting_;
};

template <class Event>
Subscriber<Event> debounce(Slot& slot, const Burst& burst, Subscriber<Event> next) {
  const auto debouncer = std::make_shared<Debouncer<Event>>(slot, burst, std::move(next));
  return {[debouncer](const Event& event) { debouncer->on_event(event); }, [debouncer] { debouncer->on_end(); }};
}

}  // namespace norikv::detail::operators
