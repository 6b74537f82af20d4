#pragma once

#include <norikv/detail/standard.hpp>

// These come second, because before C++20 <coroutine> has a misleading error of its own.
#include <algorithm>
#include <coroutine>
#include <cstddef>
#include <cstdint>
#include <deque>
#include <memory>
#include <mutex>
#include <optional>
#include <utility>

#include <norikv/detail/kept.hpp>
#include <norikv/detail/misuse.hpp>
#include <norikv/observable.hpp>
#include <norikv/watch.hpp>

namespace norikv::coro {
namespace detail {

/// The events that no coroutine has taken yet. Locked, because a coroutine may begin on any thread.
template <class Event>
struct EventBuffer {
  /// Null means the end.
  void push(const Event* event) {
    std::unique_lock lock{mutex};
    ended = event == nullptr;
    if (!ended) events.push_back(*event);
    for (; events.size() > capacity; ++dropped) events.pop_front();
    const std::coroutine_handle<> coroutine = std::exchange(waiting, {});
    lock.unlock();
    if (coroutine) coroutine.resume();
  }

  std::mutex mutex;
  std::deque<Event> events;
  std::size_t capacity = 1;
  std::uint64_t dropped = 0;
  bool ended = false;
  std::coroutine_handle<> waiting;
};

/// A subscriber that ends the buffer when the client destroys it, because the end of a scope calls no `on_end`. It
/// does not do so after its `Events` is gone, which resumes no coroutine.
template <class Event>
class ScopedFeed {
 public:
  ScopedFeed(std::shared_ptr<EventBuffer<Event>> buffer, std::weak_ptr<void> owner) noexcept
      : buffer_(std::move(buffer)), owner_(std::move(owner)) {}
  ScopedFeed(ScopedFeed&&) noexcept = default;
  ScopedFeed& operator=(ScopedFeed&&) = delete;
  ~ScopedFeed() {
    if (!owner_.expired()) buffer_->push(nullptr);
  }
  void operator()(const Event& event) const { buffer_->push(&event); }

 private:
  std::shared_ptr<EventBuffer<Event>> buffer_;
  std::weak_ptr<void> owner_;
};

template <class Event>
class NextEvent {
 public:
  explicit NextEvent(std::shared_ptr<EventBuffer<Event>> buffer) noexcept : buffer_(std::move(buffer)) {}
  ~NextEvent() {
    const std::lock_guard lock{buffer_->mutex};
    if (buffer_->waiting == coroutine_) buffer_->waiting = {};
  }
  NextEvent(const NextEvent&) = default;
  NextEvent& operator=(const NextEvent&) = delete;

  [[nodiscard]] bool await_ready() const noexcept { return false; }
  bool await_suspend(std::coroutine_handle<> coroutine) {
    const std::lock_guard lock{buffer_->mutex};
    if (buffer_->ended || !buffer_->events.empty()) return false;
    if (buffer_->waiting) norikv::detail::terminate_for("two coroutines wait for the next event of one coro::Events");
    coroutine_ = coroutine;
    buffer_->waiting = coroutine;
    return true;
  }
  std::optional<Event> await_resume() {
    const std::lock_guard lock{buffer_->mutex};
    if (buffer_->events.empty()) return std::nullopt;
    std::optional<Event> event{std::move(buffer_->events.front())};
    buffer_->events.pop_front();
    return event;
  }

 private:
  std::shared_ptr<EventBuffer<Event>> buffer_;
  std::coroutine_handle<> coroutine_;
};

}  // namespace detail

/// A subscription for a coroutine: `while (const auto event = co_await events.next()) ...`. Move-only. It keeps
/// the loop alive if a plain subscription does (see `Client::ref`). Destroying it unsubscribes, and resumes no
/// coroutine. The events must own their data: a string view or the result of `std::tie` does not compile.
template <class Event>
class Events {
  static_assert(!norikv::detail::operators::borrows<Event>,
                "coro::Events needs events that own their data: map to a std::string or a tuple of values, not a view");

 public:
  /// Buffers the events until they are taken. With a `capacity` (at least 1), a new event replaces the oldest when the
  /// buffer is full.
  explicit Events(const Observable<Event>& source, std::size_t capacity = SIZE_MAX) {
    buffer_->capacity = std::max<std::size_t>(capacity, 1);
    subscription_ = source.subscribe([buffer = buffer_](const Event& event) { buffer->push(&event); },
                                     [buffer = buffer_] { buffer->push(nullptr); });
  }

  /// The same, but the events also end when the scope does, as if the client had closed.
  Events(const Observable<Event>& source, ScopeOptions options, std::size_t capacity = SIZE_MAX)
      : owner_mark_(std::make_shared<bool>()) {
    buffer_->capacity = std::max<std::size_t>(capacity, 1);
    subscription_ = source.subscribe(std::move(options), detail::ScopedFeed<Event>{buffer_, owner_mark_});
  }

  /// Yields a `std::optional<Event>`, which is empty once the observable has ended and the buffer is empty. A coroutine
  /// that has to wait resumes on the loop's thread. A second one that waits at the same time terminates the process.
  [[nodiscard]] auto next() { return detail::NextEvent<Event>{buffer_}; }

  /// The number of events that were replaced so far. [any thread]
  [[nodiscard]] std::uint64_t dropped() const {
    const std::lock_guard lock{buffer_->mutex};
    return buffer_->dropped;
  }

 private:
  std::shared_ptr<detail::EventBuffer<Event>> buffer_ = std::make_shared<detail::EventBuffer<Event>>();
  Subscription subscription_;
  std::shared_ptr<void> owner_mark_;  // for a `ScopedFeed`; destroyed before the subscription ends
};

}  // namespace norikv::coro
