#pragma once

#include <memory>
#include <utility>

#include <norikv/export.hpp>

namespace norikv {

namespace detail {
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
  /// subscriber's `on_end` is not called.
  ///
  /// The subscriber, and the functions of its operators, are destroyed on the loop's thread. That happens before a task
  /// runs that you pass to its client's `post` after this call, so such a task can release what they have used.
  NORIKV_EXPORT void unsubscribe() noexcept;

  /// Releases this handle; the subscription stays active until its observable ends.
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

}  // namespace norikv
