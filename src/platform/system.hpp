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

}  // namespace norikv::platform
