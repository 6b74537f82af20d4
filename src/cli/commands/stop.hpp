#pragma once

#include <norikv/types.hpp>

namespace norikv::cli {

/// Lets long-running commands wait for SIGINT or SIGTERM, or for a wake-up from another thread.
///
/// One per process. The main thread must create it before other threads start, so that they inherit a mask that blocks
/// both signals. After `listen` the main thread receives them, and they also interrupt a blocked write. A second signal
/// of the same kind terminates the process, unless it comes within half a second.
class Stop {
 public:
  enum class Hangup : bool { terminates, stops };
  /// A shell makes its background jobs ignore SIGINT.
  enum class Ignored : bool { are_handled, stay_ignored };

  /// With `Hangup::stops`, SIGHUP is a stop signal too, unless it is ignored, as under nohup.
  explicit Stop(Hangup hangup = Hangup::terminates, Ignored ignored = Ignored::are_handled);
  ~Stop();
  Stop(const Stop&) = delete;
  Stop& operator=(const Stop&) = delete;

  /// Unblocks the signals. Call it after all threads have started.
  void listen();

  [[nodiscard]] bool requested() const;
  /// Lets the signal that has come, if any, terminate the process.
  void terminate_if_requested() const;

  /// Makes the current or next `wait` return. [any thread]
  void wake() const;

  /// Waits for a signal or a `wake`.
  void wait();
  /// Like `wait`, with a deadline.
  void wait_until(TimePoint end);
  /// Like `wait_until`, but returns false as soon as the reader closes stdout.
  [[nodiscard]] bool wait_with_reader(TimePoint end = TimePoint::max());

 private:
  bool wait_for(bool reader, TimePoint end = TimePoint::max());
};

}  // namespace norikv::cli
