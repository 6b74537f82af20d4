#pragma once

#include <functional>

#include <norikv/types.hpp>

namespace norikv::flow {

/// The driver's clock, real or virtual. Inputs bring their time with them; this clock serves code that runs as a
/// delivery, or between two pieces of user code.
using Clock = std::function<TimePoint()>;

}  // namespace norikv::flow
