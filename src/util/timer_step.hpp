#pragma once

#include <chrono>

#include <norikv/types.hpp>

#include "platform/system.hpp"

namespace norikv::util {

/// The steps in which the timers of a loop advance, for the layers that do not know the platform.
inline constexpr Duration timer_step = std::chrono::milliseconds{platform::timer_step_ms};

}  // namespace norikv::util
