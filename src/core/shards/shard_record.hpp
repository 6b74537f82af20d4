#pragma once

#include <cstdint>

namespace norikv::core {

/// A number of shards that one client has found out, and leaves for the others in the lock for openings.
struct ShardRecord {
  std::uint32_t shards = 1;
  /// Otherwise it is only likely, and counts only while views list exactly that many shards.
  bool is_proven = false;

  friend bool operator==(const ShardRecord&, const ShardRecord&) = default;
};

}  // namespace norikv::core
