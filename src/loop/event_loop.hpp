#pragma once

#include <atomic>
#include <chrono>
#include <cstddef>
#include <memory>
#include <mutex>
#include <optional>
#include <string>
#include <vector>

#include <norikv/types.hpp>
#include <norikv/unique_function.hpp>

#include "loop/thread_time.hpp"

struct uv_loop_s;
struct uv_handle_s;

namespace norikv::loop {

using Task = UniqueFunction<void()>;

/// The message for a libuv error code.
[[nodiscard]] std::string error_text(int error);

/// Measurements of one turn.
struct Turn {
  TimePoint began{};
  std::optional<Duration> queue_lag;  ///< Time since the turn was requested; unset if it was not.
  std::optional<Duration> timer_lag;  ///< How late the timer fired; unset if it did not trigger the turn.
  std::size_t tasks = 0;
};

/// The callback interface of an `EventLoop`, called on the loop's thread.
class TurnHandler {
 public:
  /// After the tasks of a turn ran, and when the timer is due.
  virtual void on_turn() = 0;
  /// Whether the last turn has left work other than tasks, for which the handler has called `wake`.
  [[nodiscard]] virtual bool has_work_left() const { return false; }
  /// After the last repeated turn of a wake-up, unless the event loop is closing.
  virtual void after_repeated_turns() {}

 protected:
  ~TurnHandler() = default;
};

/// Attaches a client to a uv loop: a mailbox with one `uv_async_t`, and one `uv_timer_t`.
///
/// Created on the thread that runs the loop, or before the loop runs. It leaves its async handle referenced and wakes
/// itself; the first turn records the loop's thread and from then on `hold` decides whether the handle keeps the loop
/// alive.
///
/// Order: tasks run in the order in which they were posted. `may_start_directly` returns whether the loop's thread can
/// run work inline without overtaking a posted task.
///
/// A wake-up runs one turn. If the loop is slow and a limit has held work back, it repeats that turn within a
/// `RepeatBudget`.
///
/// The application may close the handles with `uv_walk`. Nothing runs then until `hold(true)` or a post on the loop's
/// thread creates new handles, or `close` drains the queued tasks.
class EventLoop {
 public:
  /// Maximum tasks per turn; the rest run in the next.
  static constexpr std::size_t tasks_per_turn = 256;

  /// Returns null and sets `error` if libuv fails. `handler` must outlive the close callback. `budget_clock` measures
  /// only the budget of repeated turns; tests replace it.
  static std::unique_ptr<EventLoop> create(uv_loop_s* loop, TurnHandler& handler, int& error,
                                           Clock budget_clock = std::chrono::steady_clock::now);
  ~EventLoop();
  EventLoop(const EventLoop&) = delete;
  EventLoop& operator=(const EventLoop&) = delete;

  /// [any thread] Queues a task and wakes the loop unless a wake-up is pending. Returns false, leaving `task` intact,
  /// once the mailbox is sealed (just before the close callback).
  [[nodiscard]] bool post(Task& task);
  [[nodiscard]] bool post(Task&& task) { return post(task); }

  /// [any thread] False before the first turn.
  [[nodiscard]] bool on_loop_thread() const noexcept;

  /// [any thread] Whether this is the loop's thread and nothing that was posted is waiting.
  [[nodiscard]] bool may_start_directly() const noexcept;

  /// [loop thread, in a task] Defers the remaining tasks to the next turn. For use by a slow task.
  void leave_rest() noexcept;

  /// [any thread] Asks for one more turn.
  void wake();

  /// [loop thread, from a libuv callback of another handle] Runs the turn now, within the same iteration of the loop:
  /// for a transport that reads sockets on the loop and has results for the handler.
  void turn_now();

  /// Each wake-up runs only one turn from now on, however slow the loop is.
  void disable_repeated_turns() noexcept;
  /// [loop thread] Whether a repeated turn is running. The sockets have not been read since the previous turn, so it
  /// must fire no timers.
  [[nodiscard]] bool is_repeated_turn() const noexcept;

  /// Enables measuring of turns, at the cost of two clock reads per turn.
  void measure();
  /// [loop thread, inside `on_turn`] The turn that is running. Empty unless turns are measured.
  [[nodiscard]] const Turn& turn() const noexcept;

  /// [loop thread] Counts completed batches. A batch is all tasks that were queued when a turn began. The loop reads no
  /// sockets before a repeated turn or `turn_now`, so at most one is counted for each wake-up.
  [[nodiscard]] std::uint64_t rounds() const noexcept;

  /// [loop thread] When the handler wants its next turn; none = only when something is posted. Earlier than now means
  /// in the next turn of the loop. Never keeps the loop alive.
  void set_timer(std::optional<TimePoint> at);

  /// [loop thread] Sets whether to keep the loop alive. Queued tasks also keep it alive, once the loop's thread has
  /// seen them.
  void hold(bool keep_alive);
  /// [loop thread] The last value passed to `hold`.
  [[nodiscard]] bool held() const noexcept;

  /// [loop thread] The loop itself, for a transport's own handles.
  [[nodiscard]] uv_loop_s* raw() const noexcept;

  /// [loop thread] Closes both handles. Tasks already queued still run (without a turn); then the mailbox is sealed and
  /// `done` runs as the last thing that touches this object, which it may destroy.
  void close(UniqueFunction<void()> done);
  /// [loop thread, inside `done`] Runs `rest` in the next iteration of the loop. It takes the place of `done` as the
  /// last thing that touches this object.
  void continue_close(UniqueFunction<void()> rest);

  /// [loop thread] Adds a transport's handle to those that `owns` reports, or removes it.
  void add_handle(const uv_handle_s* handle);
  void remove_handle(const uv_handle_s* handle);

  /// [any thread] Whether a handle is this object's or was added.
  [[nodiscard]] bool owns(const uv_handle_s* handle) const noexcept;

 private:
  struct State;
  explicit EventLoop(std::unique_ptr<State> state);
  std::unique_ptr<State> state_;
};

/// A uv loop with a thread of its own. Its owner keeps it until `start` returned; after that it may be destroyed
/// anywhere, on its own thread too.
///
/// The loop runs as long as something holds it, so an `EventLoop` on it is held (`hold(true)`) from its creation on.
class LoopThread {
 public:
  /// Returns null and sets `error` if libuv fails. Does not start the thread.
  static std::unique_ptr<LoopThread> create(int& error);
  ~LoopThread();

  /// Valid until the thread exits.
  [[nodiscard]] uv_loop_s* loop() noexcept;
  /// Starts the thread; it runs the loop until no handle is left, closes it, and destroys `keep_alive` last. Returns 0,
  /// or a libuv error code if the thread can't be created. Call at most once.
  [[nodiscard]] int start(std::shared_ptr<void> keep_alive);
  /// Joins the thread, or detaches it when called on that thread. No effect if it was never started.
  void join();
  /// In a forked child, where the thread does not exist: forgets it.
  void abandon() noexcept;

 private:
  struct State;
  explicit LoopThread(std::unique_ptr<State> state);
  std::unique_ptr<State> state_;
};

}  // namespace norikv::loop
