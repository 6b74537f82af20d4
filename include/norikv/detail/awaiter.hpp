#pragma once

#include <norikv/detail/standard.hpp>

// These come second, because before C++20 <coroutine> has a misleading error of its own.
#include <atomic>
#include <chrono>
#include <coroutine>
#include <cstddef>
#include <optional>
#include <thread>
#include <utility>

#include <norikv/client.hpp>
#include <norikv/detail/failed.hpp>

namespace norikv::coro::detail {

template <class Outcome>
class Resumer;

/// Waits for one operation, inside the coroutine's frame, so that nothing has to be allocated.
template <class Outcome>
class Waiting {
 public:
  explicit Waiting(std::size_t keys) noexcept : keys_(keys) {}
  Waiting(const Waiting&) = delete;
  Waiting& operator=(const Waiting&) = delete;
  ~Waiting() { abandon(); }

 protected:
  /// `submit(callback)` starts the operation. Returns false if it completed synchronously, as on a closed client.
  template <class Submit>
  bool suspend(std::coroutine_handle<> coroutine, Submit& submit) {
    coroutine_ = coroutine;
    submitter_.store(std::this_thread::get_id(), std::memory_order_relaxed);
    operation_ = submit(Resumer<Outcome>{*this});
    if (ended_inside_) return false;
    submitter_.store({}, std::memory_order_release);  // the coroutine may now resume and destroy `this`
    return true;
  }

  /// Called when the coroutine is destroyed: detaches the callback and cancels the operation.
  void abandon() noexcept {
    if (resumer_ == nullptr) return;
    std::exchange(resumer_, nullptr)->waiting_ = nullptr;
    operation_.cancel();
  }

  /// Fails a second `co_await` without starting the operation again.
  void refuse() {
    outcome_.emplace(
        norikv::detail::refused<Outcome>("the operation was awaited before: it can be awaited once", keys_));
  }

  [[nodiscard]] Outcome&& take() noexcept { return std::move(*outcome_); }

 private:
  friend class Resumer<Outcome>;

  void end(Outcome&& outcome) {
    const std::thread::id submitter = submitter_.load(std::memory_order_acquire);
    if (submitter == std::this_thread::get_id()) {
      ended_inside_ = true;
      outcome_.emplace(std::move(outcome));
      return;
    }
    if (submitter != std::thread::id{}) await_submitter();
    outcome_.emplace(std::move(outcome));
    coroutine_.resume();
  }

  /// The operation completed before the submitting thread stored its handle; waits for that thread. Sleeps instead of
  /// spinning, which would starve a submitter of lower priority.
  void await_submitter() const {
    while (submitter_.load(std::memory_order_acquire) != std::thread::id{}) {
      std::this_thread::sleep_for(std::chrono::microseconds{10});
    }
  }

  std::coroutine_handle<> coroutine_;
  std::atomic<std::thread::id> submitter_{};  // the thread inside `suspend`, if any
  bool ended_inside_ = false;
  Resumer<Outcome>* resumer_ = nullptr;  // null once the callback has run
  Operation operation_;
  std::optional<Outcome> outcome_;
  const std::size_t keys_;
};

/// The callback of an awaited operation. It updates the awaiter's pointer when moved, and whichever of the two is
/// destroyed first unlinks itself from the other. No lock is needed: the client moves a callback only inside the
/// submitting call and on the loop's thread.
template <class Outcome>
class Resumer {
 public:
  explicit Resumer(Waiting<Outcome>& waiting) noexcept : waiting_(&waiting) { waiting.resumer_ = this; }
  Resumer(Resumer&& other) noexcept : waiting_(std::exchange(other.waiting_, nullptr)) {
    if (waiting_ != nullptr) waiting_->resumer_ = this;
  }
  Resumer& operator=(Resumer&&) = delete;
  ~Resumer() {
    if (waiting_ != nullptr) (*this)(norikv::detail::discarded<Outcome>(waiting_->keys_));
  }

  void operator()(Outcome&& outcome) {
    if (waiting_ == nullptr) return;
    waiting_->resumer_ = nullptr;
    std::exchange(waiting_, nullptr)->end(std::move(outcome));
  }

 private:
  friend class Waiting<Outcome>;
  Waiting<Outcome>* waiting_;
};

/// Marks the `Submit` of an operation that always succeeds, whose result may therefore be dropped.
template <class Submit>
struct Infallible : Submit {};
template <class Submit>
inline constexpr bool can_fail = true;
template <class Submit>
inline constexpr bool can_fail<Infallible<Submit>> = false;

template <class Outcome, class Submit>
class Awaiter : private Waiting<Outcome> {
 public:
  Awaiter(Submit&& submit, std::size_t keys, bool awaited_before)
      : Waiting<Outcome>(keys), submit_(std::move(submit)), awaited_before_(awaited_before) {}
  /// Detach before `submit_` is destroyed: it may hold a scope, whose end would resume the coroutine.
  ~Awaiter() { this->abandon(); }
  Awaiter(const Awaiter&) = delete;
  Awaiter& operator=(const Awaiter&) = delete;

  [[nodiscard]] bool await_ready() {
    if (awaited_before_) this->refuse();
    return awaited_before_;
  }
  bool await_suspend(std::coroutine_handle<> coroutine) { return this->suspend(coroutine, submit_); }
  [[nodiscard]] Outcome await_resume() noexcept requires can_fail<Submit> { return this->take(); }
  Outcome await_resume() noexcept { return this->take(); }

 private:
  Submit submit_;
  const bool awaited_before_;
};

}  // namespace norikv::coro::detail
