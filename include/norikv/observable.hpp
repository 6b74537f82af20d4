#pragma once

#include <memory>
#include <utility>

#include <norikv/export.hpp>
#include <norikv/scope.hpp>
#include <norikv/unique_function.hpp>

namespace norikv {

namespace detail {
class ClientCore;
class Slot;
}  // namespace detail

/// Keeps a subscription alive; destroying it unsubscribes. Move-only.
class [[nodiscard("no event arrives unless you keep the Subscription, or detach it")]] Subscription {
 public:
  NORIKV_EXPORT Subscription() noexcept;
  NORIKV_EXPORT Subscription(Subscription &&) noexcept;
  NORIKV_EXPORT Subscription& operator=(Subscription&&) noexcept;
  NORIKV_EXPORT ~Subscription();

  /// Ends the subscription. [any thread] On the loop's thread no event is delivered after this returns, even when
  /// called from inside the subscriber. From another thread an event that is being delivered may still be running. The
  /// subscriber is destroyed on the loop's thread; its `on_end` is not called.
  NORIKV_EXPORT void unsubscribe() noexcept;

  /// Releases this handle; the subscription stays active until the client closes.
  NORIKV_EXPORT void detach() noexcept;

  /// Whether this object still holds a subscription.
  [[nodiscard]] NORIKV_EXPORT bool active() const noexcept;

 private:
  template <class Event>
  friend class Observable;
  std::shared_ptr<detail::Slot> slot_;
};

/// The handle of a subscription that ends with its scope. Like an `Operation` it may be dropped: destroying it does not
/// unsubscribe, unless it was moved into a plain `Subscription`.
class ScopedSubscription : public Subscription {
 public:
  ScopedSubscription() noexcept = default;
  explicit ScopedSubscription(Subscription subscription) noexcept : Subscription(std::move(subscription)) {}
  ScopedSubscription(ScopedSubscription&&) noexcept = default;
  ScopedSubscription& operator=(ScopedSubscription&& other) noexcept {
    if (this != &other) detach();
    Subscription::operator=(std::move(other));
    return *this;
  }
  ~ScopedSubscription() { detach(); }
};

/// A source of events. Cheap to copy. It stays valid, but emits nothing, after the client is destroyed.
template <class Event>
class NORIKV_EXPORT Observable {
 public:
  /// Calls `on_event` on the loop's thread for every event from now on, and `on_end` once when the client closes.
  /// [any thread] Events arrive in the order in which they happened. References in an event are valid only during the
  /// call. On a client that has finished closing `on_end` is called at once.
  Subscription subscribe(UniqueFunction<void(const Event&)> on_event, UniqueFunction<void()> on_end = {}) const;

  /// The same, until the scope ends: that unsubscribes, and `on_end` is not called. The handle need not be kept.
  template <class = void>  // so that `subscribe({}, {})` is not ambiguous
  ScopedSubscription subscribe(ScopeOptions options, UniqueFunction<void(const Event&)> on_event,
                               UniqueFunction<void()> on_end = {}) const {
    return ScopedSubscription{subscribe_in(std::move(options.scope), std::move(on_event), std::move(on_end))};
  }

 private:
  friend class Client;
  Subscription subscribe_in(ScopeRef scope, UniqueFunction<void(const Event&)> on_event,
                            UniqueFunction<void()> on_end) const;
  explicit Observable(std::shared_ptr<detail::ClientCore> core) noexcept : core_(std::move(core)) {}
  std::shared_ptr<detail::ClientCore> core_;
};

}  // namespace norikv
