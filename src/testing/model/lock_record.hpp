#pragma once

#include <cstdint>
#include <string>

namespace norikv::testing {

/// A value of the clients' lock for openings that records the number of shards. docs/reference.md#the-clients-own-keys
/// has the format.
[[nodiscard]] inline std::string free_lock_with(std::uint32_t shards) {
  return "version=1;state=free;shards=" + std::to_string(shards) + ";";
}

}  // namespace norikv::testing
