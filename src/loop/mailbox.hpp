#pragma once

#include <atomic>
#include <cstddef>
#include <cstdint>
#include <mutex>
#include <optional>
#include <vector>

#include "loop/event_loop.hpp"

struct uv_async_s;

namespace norikv::loop {

/// The queue of tasks for the loop's thread, with coalesced wake-ups. Owned by an `EventLoop`.
///
/// Everything that several threads touch is behind one mutex, the call of `uv_async_send` included: once the loop's
/// thread has taken the mutex to stop the wakes, no producer is inside libuv with a handle that is about to be closed
/// (libuv#2226). The flag that coalesces wakes is our own, because libuv's can lose one (libuv#349).
class Mailbox {
 public:
  /// Capacity kept for the next batch (256 KiB); a buffer that a burst made larger is freed.
  static constexpr std::size_t kept_capacity = 4096;

  enum class From : std::uint8_t { loop, elsewhere };
  /// [any thread] Returns false, leaving `task` intact, once tasks from `from` are no longer accepted.
  [[nodiscard]] bool post(Task& task, From from);
  /// [any thread] Asks for a turn, as a task would.
  void wake();

  /// [any thread] Makes `fetch` return the time of the wake-up request. Costs one clock read per wake-up.
  void measure();

  /// [loop thread] Sends wake-ups to this handle from now on, including a pending one.
  void open(uv_async_s* async);
  /// [loop thread] Stops wake-ups. Tasks are still accepted, and the caller must fetch them.
  void shut();
  /// [loop thread] Stops accepting tasks. If tasks are still queued, returns false and accepts further ones only from
  /// the loop's thread, so that busy producers can't keep the mailbox open forever.
  [[nodiscard]] bool try_seal();

  /// [loop thread] Consumes the wake-up, and fetches the next batch if the current one is finished. Returns the time of
  /// the wake-up request, if measured.
  std::optional<TimePoint> fetch();
  /// [loop thread] Runs at most `limit` tasks of the batch, oldest first. Returns how many ran.
  std::size_t run(std::size_t limit);
  /// [loop thread] Whether every task of the batch has at least begun.
  [[nodiscard]] bool batch_used_up() const noexcept { return next_ == batch_.size(); }
  /// [loop thread, in a task] The tasks behind this one are left to the next turn.
  void leave_rest() noexcept { rest_is_left_ = true; }
  /// [loop thread] Asks for another turn if tasks wait.
  void wake_for_rest();
  /// [loop thread] Whether every task that was posted has at least begun.
  [[nodiscard]] bool empty() const noexcept;
  /// [loop thread] Whether tasks wait because a batch did not fit into one turn. A task that was posted during a turn
  /// with a whole batch does not count, or one that posts itself would look like an endless backlog.
  [[nodiscard]] bool has_backlog() const noexcept { return !batch_used_up() || (is_batch_continued_ && !empty()); }

 private:
  void arm();

  std::mutex mutex_;
  std::vector<Task> posted_;
  uv_async_s* async_ = nullptr;  // null: no wakes
  bool armed_ = false;           // a wake was asked for that no turn has consumed
  bool sealed_ = false;          // rejects posts from the loop's thread too
  bool own_only_ = false;
  bool measured_ = false;
  std::optional<TimePoint> armed_at_;

  // posted_.size(), written under the mutex, read by the loop's thread without it. Relaxed is enough: a post that
  // happens before the read is seen by coherence, and only the reader itself sets it back to zero.
  std::atomic<std::size_t> posted_count_{0};

  // Loop thread only: the current batch and the position in it.
  std::vector<Task> batch_;
  std::size_t next_ = 0;
  bool rest_is_left_ = false;
  bool is_batch_continued_ = false;  // the latest `fetch` has found it unfinished
};

}  // namespace norikv::loop
