#pragma once

#include <cstdint>

namespace norikv::core {

// Layers refer to objects by id, never by pointer, so that a late reply for an unknown id can be dropped.
enum class OpId : std::uint64_t {};     ///< One operation of a user, or one probe.
enum class CallId : std::uint64_t {};   ///< One request in flight.
enum class WatchId : std::uint64_t {};  ///< One topology stream.

}  // namespace norikv::core
