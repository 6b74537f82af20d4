#pragma once

#include <norikv/options.hpp>

// The options that the URL parameter `writes` stands for, apart from the default.
namespace norikv::test {

inline constexpr WriteOptions ordered_writes{.in_flight_per_shard = 1, .queued_per_shard = 64, .combine = false};
inline constexpr WriteOptions pipelined_writes{.combine = false};

}  // namespace norikv::test
