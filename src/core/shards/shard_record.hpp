#pragma once

#include <cstdint>
#include <optional>

namespace norikv::core {

/// What clients have found out about a server's shards. They leave it for each other in the lock for openings.
struct ShardRecord {
  /// The server has at most so many shards. If a view lists the shard that a key has with that number, the key is in
  /// it.
  std::optional<std::uint32_t> most{};
  /// A shard has just been opened, which the view with this epoch does not list yet.
  std::optional<std::uint64_t> opened_in{};
  /// A smaller `most` that rests on the view with the epoch `likely_in`. It is wrong if a program that takes no lock
  /// had just opened a shard, which every later view shows.
  std::optional<std::uint32_t> likely_most{};
  std::optional<std::uint64_t> likely_in{};

  friend bool operator==(const ShardRecord&, const ShardRecord&) = default;
};

}  // namespace norikv::core
