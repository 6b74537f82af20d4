#pragma once

#include <chrono>

#include <norikv/types.hpp>

namespace norikv::core {

/// An estimate that slows the client down is dropped if nothing has confirmed it for this long. Otherwise a client
/// that has seen a disturbance would stay slower than a new one.
///
/// This applies to a lowered write rate, a long duration of writes, and the windows of idle shards and links. Evidence
/// that protects data stays, such as the distrust after a collision and the round trip that proofs use.
inline constexpr Duration estimate_lifetime = std::chrono::seconds{3};

}  // namespace norikv::core
