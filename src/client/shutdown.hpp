#pragma once

#include <cstdint>
#include <memory>
#include <mutex>
#include <utility>
#include <vector>

#include <norikv/client.hpp>

namespace norikv::detail {

/// The progress of a close, and the tasks to run when it completes. [loop thread, except for `run_last`]
///
/// 1. `ClientCore::begin_close` runs after everything that was submitted earlier. `Session::close` rejects new
///    operations. When the pending ones or the grace period have ended, it fails what is left. It then waits for its
///    openings, cancels the streams, and releases the lock for openings.
/// 2. After the last delivery, `Transport::close` cancels its calls and waits until all have completed.
/// 3. `EventLoop::close` closes the libuv handles. Tasks that were already posted still run. A new operation has no
///    loop any more, so it ends with `closed` inside the call.
/// 4. `ClientCore::finish_close` calls the subscribers' `on_end` and the close callbacks. Thousands of watches take
///    several iterations. After that the library no longer touches the loop.
class Shutdown {
 public:
  enum class Stage : std::uint8_t { open, closing, dropping_connections, closed };
  Stage stage = Stage::open;
  std::shared_ptr<void> client;  ///< Keeps the ClientCore alive until the close callbacks.

  [[nodiscard]] bool begun() const { return stage != Stage::open; }

  void add_callback(Task callback) {
    if (callback) callbacks_.push_back(std::move(callback));
  }

  /// [any thread] Queues a task that the loop no longer accepts, so that it still runs after the callbacks of earlier
  /// operations. Returns false, leaving `task` intact, after `take_tasks`.
  [[nodiscard]] bool run_last(Task& task) {
    const std::lock_guard lock{mutex_};
    if (taken_) return false;
    if (task) last_.push_back(std::move(task));
    return true;
  }

  /// The close callbacks, then the tasks of `run_last`.
  [[nodiscard]] std::vector<Task> take_tasks() {
    const std::lock_guard lock{mutex_};
    taken_ = true;
    for (Task& task : std::exchange(last_, {})) callbacks_.push_back(std::move(task));
    return std::exchange(callbacks_, {});
  }

 private:
  std::vector<Task> callbacks_;
  std::mutex mutex_;
  std::vector<Task> last_;  // guarded by mutex_
  bool taken_ = false;      // guarded by mutex_
};

}  // namespace norikv::detail
