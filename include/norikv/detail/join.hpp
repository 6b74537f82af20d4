#pragma once

#include <norikv/detail/standard.hpp>

// These come second, because before C++20 <coroutine> has a misleading error of its own.
#include <coroutine>
#include <cstddef>
#include <cstdint>
#include <exception>
#include <utility>
#include <vector>

#include <norikv/client.hpp>
#include <norikv/coro_awaitable.hpp>
#include <norikv/coro_task.hpp>
#include <norikv/detail/misuse.hpp>
#include <norikv/detail/thread_check.hpp>

// The part of `when_all` and `when_any` that does not depend on the types of their children.
namespace norikv::coro::detail {

class Join;

/// A coroutine that owns and awaits one child, and then reports to a `Join`.
class [[nodiscard]] Branch {
 public:
  struct promise_type {  // NOLINT(readability-identifier-naming)
    [[nodiscard]] Branch get_return_object() noexcept { return Branch{Handle::from_promise(*this)}; }
    [[nodiscard]] std::suspend_always initial_suspend() const noexcept { return {}; }
    [[nodiscard]] auto final_suspend() const noexcept { return End{}; }
    void return_void() const noexcept {}
    void unhandled_exception() noexcept { exception = std::current_exception(); }

    Join* join = nullptr;
    std::size_t index = 0;
    std::exception_ptr exception;
  };

  Branch(Branch&& other) noexcept : coroutine_(std::exchange(other.coroutine_, {})) {}
  Branch& operator=(Branch&&) = delete;
  ~Branch() {
    if (coroutine_) coroutine_.destroy();
  }

  void start(Join& join, std::size_t index) const {
    coroutine_.promise().join = &join;
    coroutine_.promise().index = index;
    coroutine_.resume();
  }

 private:
  using Handle = std::coroutine_handle<promise_type>;
  struct End : std::suspend_always {
    [[nodiscard]] std::coroutine_handle<> await_suspend(Handle branch) const noexcept;
  };

  explicit Branch(Handle coroutine) noexcept : coroutine_(coroutine) {}

  Handle coroutine_;
};

enum class Until : std::uint8_t { all_have_ended, one_has_ended };

/// Starts its branches when it is awaited, and decides when the awaiter continues. It destroys them with itself.
/// [loop thread]
class Join {
 public:
  Join(const Client& client, std::vector<Branch> branches, Until until)
      : thread_check_(client),
        branches_(std::move(branches)),
        missing_(until == Until::all_have_ended ? branches_.size() : 1) {}
  Join(const Join&) = delete;
  Join& operator=(const Join&) = delete;
  ~Join() {
    missing_ = 0;  // The destructor of one child may resume another one.
    // The newest is cancelled first. Cancelling an older write would let one that is queued behind it be sent.
    while (!branches_.empty()) branches_.pop_back();
  }

  [[nodiscard]] bool await_ready() const noexcept { return false; }
  /// A branch that ends at once returns to this loop, so the stack does not grow with the number of branches.
  [[nodiscard]] bool await_suspend(std::coroutine_handle<> awaiter) {
    for (std::size_t index = 0; index < branches_.size() && missing_ > 0; ++index) branches_[index].start(*this, index);
    awaiter_ = awaiter;
    return missing_ > 0;
  }
  /// The index of the branch that has ended the wait.
  [[nodiscard]] std::size_t await_resume() const {
    if (exception_ != nullptr) std::rethrow_exception(exception_);
    return last_;
  }

  /// Returns the coroutine to resume.
  [[nodiscard]] std::coroutine_handle<> on_end(const Branch::promise_type& branch) noexcept {
    if (thread_check_.is_on_other_thread())
      terminate_for("a child of when_all or when_any has ended on another thread than that of the client's loop");
    if (missing_ == 0) return std::noop_coroutine();
    last_ = branch.index;
    exception_ = branch.exception;
    missing_ = exception_ == nullptr ? missing_ - 1 : 0;
    return missing_ == 0 ? awaiter_ : std::noop_coroutine();
  }

 private:
  const norikv::detail::ThreadCheck thread_check_;
  std::vector<Branch> branches_;
  std::size_t missing_;  // how many more must end
  std::size_t last_ = 0;
  std::exception_ptr exception_;
  std::coroutine_handle<> awaiter_ = std::noop_coroutine();  // until the branches have been started
};

inline std::coroutine_handle<> Branch::End::await_suspend(Handle branch) const noexcept {
  return branch.promise().join->on_end(branch.promise());
}

/// Resumes on the loop's thread, or fails at once if the client has closed.
[[nodiscard]] inline auto move_to_loop(Client& client) {
  return operation<Result<void>>([&client](auto callback) {
    client.post([callback = std::move(callback)]() mutable { callback({}); });
    return Operation{};
  });
}

/// Yields the index of the branch that has ended the wait. All branches are destroyed before the awaiter continues.
inline Task<std::size_t> run_branches(Client& client, std::vector<Branch> branches, Until until) {
  // A closed client has no loop. The branches then run on this thread, where its operations end at once.
  if (!client.on_loop_thread()) static_cast<void>(co_await move_to_loop(client));
  Join join{client, std::move(branches), until};
  co_return co_await join;
}

}  // namespace norikv::coro::detail
