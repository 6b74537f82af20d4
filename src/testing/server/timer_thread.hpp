#pragma once

#include <condition_variable>
#include <map>
#include <mutex>
#include <thread>

#include <norikv/types.hpp>
#include <norikv/unique_function.hpp>

namespace norikv::testing {

/// A thread that runs scheduled tasks one at a time. Owned by the cluster. `at` may be called from any thread, also
/// from a task.
class TimerThread {
 public:
  TimerThread();
  ~TimerThread() { stop(); }
  TimerThread(const TimerThread&) = delete;
  TimerThread& operator=(const TimerThread&) = delete;

  /// Discards pending tasks, and any that are scheduled later.
  void stop();
  void at(TimePoint due, UniqueFunction<void()> task);

 private:
  void run();

  std::mutex mutex_;
  std::condition_variable changed_;
  std::multimap<TimePoint, UniqueFunction<void()>> tasks_;
  bool stopping_ = false;
  std::thread thread_;
};

}  // namespace norikv::testing
