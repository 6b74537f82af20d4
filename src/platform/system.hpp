#pragma once

// This folder has all that depends on the operating system or the compiler. Its headers include no header of the
// system; posix/ and windows/ implement them. An error is one of libuv's codes, which are negative, and 0 is success.
namespace norikv::platform {

#ifdef _WIN32
inline constexpr bool is_windows = true;
#else
inline constexpr bool is_windows = false;
#endif

/// Whether a loop may close a handle later than in the current iteration: Windows first waits for its pending
/// operations. There libuv also calls back at once for a handle that a close callback has closed.
inline constexpr bool closes_wait_for_operations = is_windows;

/// The steps in which the timers of a loop advance. libuv counts whole milliseconds, and Windows usually ticks 64 times
/// per second.
inline constexpr int timer_step_ms = is_windows ? 16 : 1;

}  // namespace norikv::platform
