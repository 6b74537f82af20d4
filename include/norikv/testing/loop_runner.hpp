#pragma once

#include <memory>
#include <string>
#include <utility>
#include <vector>

#include <norikv/detail/awaited.hpp>
#include <norikv/detail/misuse.hpp>
#include <norikv/export.hpp>
#include <norikv/types.hpp>
#include <norikv/unique_function.hpp>

struct uv_loop_s;

namespace norikv::testing {

/// A uv loop for tests: runs until a condition holds or a limit is reached, and reports leaked handles. [one thread]
/// All methods, the destructor included, must be called on one thread, which becomes the loop's thread.
class LoopRunner {
 public:
  NORIKV_EXPORT LoopRunner();
  /// Calls `close`. If handles remain, prints them to stderr and terminates the process; check `close()` in tests.
  NORIKV_EXPORT ~LoopRunner();
  LoopRunner(const LoopRunner&) = delete;
  LoopRunner& operator=(const LoopRunner&) = delete;

  [[nodiscard]] NORIKV_EXPORT uv_loop_s* loop() noexcept;

  /// Runs the loop, even while it is idle, until `condition` is true. Returns false if `limit` expires first.
  [[nodiscard]] NORIKV_EXPORT bool run_until(UniqueFunction<bool()> condition,
                                             ClampedDuration limit = std::chrono::seconds{10});
  /// Awaits a `coro::Task` or an operation of `coro`, and runs the loop until that has ended. Returns its result, or
  /// rethrows its exception. If `limit` expires first, it says so on stderr and terminates the process.
  template <coro::detail::CanBeAwaited Awaited>
  [[nodiscard]] coro::detail::ResultOf<Awaited> run(Awaited awaited, ClampedDuration limit = std::chrono::seconds{10}) {
    auto task = coro::detail::as_task(std::move(awaited));
    task.start();
    if (!run_until([&task] { return task.ended(); }, limit))
      norikv::detail::terminate_for("the task of LoopRunner::run has not ended within its time limit");
    return task.take_result();
  }
  /// Runs the loop for this long.
  NORIKV_EXPORT void run_for(ClampedDuration time);
  /// Runs until nothing keeps the loop alive; false if `limit` came first. Most subscriptions keep it alive: see
  /// `Client::ref`.
  [[nodiscard]] NORIKV_EXPORT bool run_until_idle(ClampedDuration limit = std::chrono::seconds{10});

  /// Runs the loop until it is idle, for at most 10 s, so that destroyed clients finish closing. Then closes the loop.
  /// The result names the handles that were left, one line each; empty = a clean loop.
  [[nodiscard]] NORIKV_EXPORT std::vector<std::string> close();

 private:
  struct State;
  std::unique_ptr<State> state_;
};

}  // namespace norikv::testing
