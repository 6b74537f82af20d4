#pragma once

#include <norikv/detail/standard.hpp>

// These come second, because before C++20 <coroutine> has a misleading error of its own.
#include <atomic>
#include <coroutine>
#include <exception>
#include <optional>
#include <type_traits>
#include <utility>

#include <norikv/detail/misuse.hpp>

namespace norikv::coro {

template <class T = void>
class Task;

namespace detail {

using norikv::detail::terminate_for;

class Promise;

/// Marks a task that is being started on its awaiter's stack. If the task completes synchronously, the awaiter
/// continues after the call returns. A loop over such tasks therefore uses constant stack space, even if the compiler
/// does not turn symmetric transfer into a tail call (g++ without optimisation).
struct Starting {
  const Promise* task;
  Starting* outer;
  bool ended = false;
};
inline thread_local constinit Starting* innermost = nullptr;

/// Base of all task promises: tracks the awaiter.
class Promise {
 public:
  Promise() = default;
  Promise(const Promise&) = delete;
  Promise& operator=(const Promise&) = delete;
  ~Promise() {
    if (link_ != nullptr) *link_ = nullptr;
  }

  [[nodiscard]] std::suspend_always initial_suspend() const noexcept { return {}; }
  [[nodiscard]] auto final_suspend() noexcept {
    struct End {
      [[nodiscard]] bool await_ready() const noexcept { return false; }
      std::coroutine_handle<> await_suspend(std::coroutine_handle<>) const noexcept { return promise.end(); }
      void await_resume() const noexcept {}
      Promise& promise;
    };
    return End{*this};
  }
  void unhandled_exception() noexcept { exception_ = std::current_exception(); }
#if defined(__GNUC__) && !defined(__clang__)
  /// Without this function, g++ 16 in C++23 destroys an object that was never made after `for (x : co_await y())`.
  template <class Awaited>
  [[nodiscard]] Awaited&& await_transform(Awaited&& awaited) const noexcept {
    return std::forward<Awaited>(awaited);
  }
#endif

  void start(std::coroutine_handle<> task) {
    if (std::exchange(started_, true)) terminate_for("start() was called on a task that has already started");
    task.resume();
  }
  [[nodiscard]] bool ended() const noexcept { return awaiter_.load(std::memory_order_acquire) == this; }
  /// The task has one awaiter, which takes the result.
  void claim() noexcept {
    if (std::exchange(awaited_, true)) terminate_for("a task can be awaited, or its result taken, only once");
  }
  /// Returns false if the task has already completed, so that the awaiter does not suspend. `link` points to this
  /// promise until it is destroyed; an awaiter that is destroyed first must call `forget_awaiter`.
  [[nodiscard]] bool await(std::coroutine_handle<> task, std::coroutine_handle<> awaiter, Promise*& link) {
    link = this;
    link_ = &link;
    if (started_) {
      void* nobody = nullptr;
      return awaiter_.compare_exchange_strong(nobody, awaiter.address(), std::memory_order_acq_rel);
    }
    awaiter_.store(awaiter.address(), std::memory_order_relaxed);
    Starting starting{this, innermost};
    innermost = &starting;
    start(task);  // may destroy `this`
    innermost = starting.outer;
    return !starting.ended;
  }
  void forget_awaiter() noexcept {
    link_ = nullptr;
    if (!ended()) awaiter_.store(nullptr, std::memory_order_relaxed);
  }
  void rethrow() const {
    if (exception_ != nullptr) std::rethrow_exception(exception_);
  }

 private:
  /// Marks the task as complete and returns the coroutine to resume.
  [[nodiscard]] std::coroutine_handle<> end() noexcept {
    void* const awaiter = awaiter_.exchange(this, std::memory_order_acq_rel);
    const bool inside = innermost != nullptr && innermost->task == this;
    if (inside) innermost->ended = true;
    if (inside || awaiter == nullptr) return std::noop_coroutine();
    return std::coroutine_handle<>::from_address(awaiter);
  }

  bool started_ = false;
  bool awaited_ = false;
  std::atomic<void*> awaiter_{nullptr};  // equals `this` once the task has completed
  Promise** link_ = nullptr;
  std::exception_ptr exception_;
};

template <class T>
class PromiseOf : public Promise {
 public:
  [[nodiscard]] Task<T> get_return_object() noexcept;
  // These are no templates, so that `co_return` converts as `return` does.
  void return_value(T&& value) { value_.emplace(std::move(value)); }
  void return_value(const T& value) { value_.emplace(value); }
  [[nodiscard]] T result() {
    rethrow();
    return std::move(*value_);
  }

 private:
  std::optional<T> value_;
};

template <>
class PromiseOf<void> : public Promise {
 public:
  [[nodiscard]] Task<void> get_return_object() noexcept;
  void return_void() const noexcept {}
  void result() const { rethrow(); }
};

}  // namespace detail

/// A coroutine with a result, for programs that have no such type of their own.
///
/// A task starts when it is awaited: `T result = co_await work();`. Exceptions propagate to the awaiter. To run tasks
/// concurrently, use `when_all` or `when_any`. Outside a coroutine, use `spawn`, or call `start` and keep the task
/// alive.
///
/// A task that a lambda returns only refers to the lambda's captures, so the lambda must outlive it.
///
/// A started task keeps its exception until it is awaited, or until `take_result`. If neither happens, nobody learns of
/// the exception. So a task that is only started must catch its own.
///
/// Destroying a task destroys its suspended coroutine and cancels the awaited operation; an awaited task that is stored
/// elsewhere continues. A coroutine that awaits a client must be destroyed on that client's loop thread, or while the
/// loop is not running.
///
/// Where a misuse terminates the process, a line on stderr names it.
template <class T>
class [[nodiscard]] Task {
 public:
  using promise_type = detail::PromiseOf<T>;

  /// An empty task, like one that was moved from. To start or await it, or to take its result, terminates the process.
  Task() noexcept = default;
  Task(Task&& other) noexcept : coroutine_(std::exchange(other.coroutine_, {})) {}
  Task& operator=(Task&& other) noexcept {
    std::swap(coroutine_, other.coroutine_);
    other.reset();
    return *this;
  }
  ~Task() { reset(); }

  /// Runs the task until it first suspends. Terminates the process if the task was already started or awaited.
  /// An exception of the task is kept, not thrown from here.
  void start() { promise().start(coroutine_); }
  /// Whether it has ended. [any thread]
  [[nodiscard]] bool ended() const noexcept { return coroutine_ && coroutine_.promise().ended(); }

  /// Moves the result out, or rethrows the task's exception. Terminates the process unless the task has `ended`, and
  /// if it was awaited or its result was taken before. [any thread]
  [[nodiscard]] T take_result() {
    if (!promise().ended()) detail::terminate_for("take_result() was called on a task that has not ended");
    promise().claim();
    return promise().result();
  }

  /// Awaiting a task twice terminates the process.
  auto operator co_await() && noexcept {
    promise().claim();
    return Awaiter{coroutine_};
  }
  /// @cond
  template <bool is_moved = false>
  auto operator co_await() const& noexcept {
    static_assert(is_moved, "a task can be awaited only once: write co_await std::move(task)");
    return Awaiter{coroutine_};
  }
  /// @endcond

 private:
  struct Awaiter {
    ~Awaiter() { unlink(); }
    void unlink() const noexcept {
      if (awaited != nullptr) std::exchange(awaited, nullptr)->forget_awaiter();
    }
    [[nodiscard]] bool await_ready() const noexcept { return task.promise().ended(); }
    bool await_suspend(std::coroutine_handle<> awaiter) const { return task.promise().await(task, awaiter, awaited); }
    [[nodiscard]] T await_resume() const {
      unlink();  // whoever receives the result may destroy the task, also on another thread
      return task.promise().result();
    }
    std::coroutine_handle<promise_type> task;
    mutable detail::Promise* awaited = nullptr;
  };

  friend promise_type;
  explicit Task(std::coroutine_handle<promise_type> coroutine) noexcept : coroutine_(coroutine) {}
  [[nodiscard]] promise_type& promise() const noexcept {
    if (!coroutine_) detail::terminate_for("a task was used that is empty, or was moved from");
    return coroutine_.promise();
  }
  void reset() noexcept {
    if (coroutine_) std::exchange(coroutine_, {}).destroy();
  }

  std::coroutine_handle<promise_type> coroutine_;
};

namespace detail {

template <class T>
Task<T> PromiseOf<T>::get_return_object() noexcept {
  return Task<T>{std::coroutine_handle<PromiseOf>::from_promise(*this)};
}
inline Task<void> PromiseOf<void>::get_return_object() noexcept {
  return Task<void>{std::coroutine_handle<PromiseOf>::from_promise(*this)};
}

/// A coroutine without an awaiter; it destroys itself on completion. It starts only after the call that creates it has
/// returned, because with g++ 16 that call still writes to the frame, while another thread may be ending the coroutine.
struct [[nodiscard]] Detached {
  struct promise_type {  // NOLINT(readability-identifier-naming)
    [[nodiscard]] Detached get_return_object() noexcept {
      return {std::coroutine_handle<promise_type>::from_promise(*this)};
    }
    [[nodiscard]] std::suspend_always initial_suspend() const noexcept { return {}; }
    [[nodiscard]] std::suspend_never final_suspend() const noexcept { return {}; }
    void return_void() const noexcept {}
    [[noreturn]] void unhandled_exception() const noexcept { std::terminate(); }
  };
  std::coroutine_handle<> coroutine;
};
inline Detached run(Task<void> task) { co_await std::move(task); }

// In a unity build g++ warns of the frame of this coroutine if it holds a lambda of a static function, which is valid.
#if defined(__GNUC__) && !defined(__clang__)
#pragma GCC diagnostic push
#pragma GCC diagnostic ignored "-Wsubobject-linkage"
#endif

/// The frame of this coroutine owns `function`, to whose captures the task only refers.
template <class Function>
Detached call_and_run(Function function) {
  co_await function();
}

#if defined(__GNUC__) && !defined(__clang__)
#pragma GCC diagnostic pop
#endif

}  // namespace detail

/// Starts a detached task from outside a coroutine. It runs on the calling thread until it first suspends. An uncaught
/// exception terminates the process.
inline void spawn(Task<void> task) { detail::run(std::move(task)).coroutine.resume(); }

/// The form for a lambda with captures: `spawn([&]() -> Task<> { ... })`. It calls the lambda, and keeps it alive until
/// the coroutine ends.
template <class Function>
requires std::is_same_v<std::invoke_result_t<Function&>, Task<void>>
void spawn(Function function) { detail::call_and_run(std::move(function)).coroutine.resume(); }

}  // namespace norikv::coro
