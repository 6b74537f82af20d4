#pragma once

#include <chrono>

#include <norikv/types.hpp>

#include "platform/system.hpp"

namespace norikv::util {

/// The steps in which the timers of a loop advance. libuv counts whole milliseconds, and Windows usually ticks 64 times
/// per second.
inline constexpr Duration timer_step = std::chrono::milliseconds{platform::is_windows ? 16 : 1};

}  // namespace norikv::util
