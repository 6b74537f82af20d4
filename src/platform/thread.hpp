#pragma once

#include <array>
#include <cstddef>
#include <cstdint>

namespace norikv::platform {

/// Blocks signals on this thread while it exists, so that a thread which is started meanwhile never takes them.
class SignalsBlocked {
 public:
  enum class Which : std::uint8_t {
    all,
    /// All but the signals of faults, and SIGPROF. A fault whose signal is blocked kills the process without running
    /// its handlers, and a profiler gets no sample from a thread that blocks SIGPROF.
    all_but_diagnostics,
    /// SIGINT, SIGTERM, SIGHUP, SIGQUIT, SIGUSR1 and SIGUSR2, which a program may want to take with `sigwait`. Crash
    /// handlers and profilers need the others.
    for_the_program,
  };

  explicit SignalsBlocked(Which which) noexcept;
  ~SignalsBlocked();
  SignalsBlocked(const SignalsBlocked&) = delete;
  SignalsBlocked& operator=(const SignalsBlocked&) = delete;

 private:
  std::array<std::byte, 128> before_{};  // a `sigset_t`
};

/// The handle of a thread. Unlike a `std::thread` it can be forgotten, which a forked child has to do.
class Thread {
 public:
  class Body {
   public:
    virtual void run() = 0;

   protected:
    ~Body() = default;
  };

  /// Returns an error, or 0.
  [[nodiscard]] int start(Body& body) noexcept;
  /// Joins the thread, or detaches it when called on that thread. Call it at most once, after `start` has succeeded.
  void join() noexcept;

 private:
  std::uintptr_t handle_ = 0;
};

/// For debuggers and process lists. At most 15 characters of ASCII.
void name_this_thread(const char* name);

}  // namespace norikv::platform
