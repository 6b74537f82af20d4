#pragma once

#include <cstdint>
#include <optional>

#include <norikv/options.hpp>

namespace norikv::core {

/// The number by which a client routes until the server proves another. Without a hint it is the server's default.
[[nodiscard]] constexpr std::uint32_t first_shard_count(std::optional<std::uint32_t> hint) {
  constexpr std::uint32_t default_of_server = 1024;
  return hint.value_or(default_of_server);
}

/// What the user has said about the number of shards.
struct GivenShards {
  std::optional<std::uint32_t> number{};
  bool is_pinned = false;  ///< The number is neither checked nor changed.
};

/// Without topology streams a given number can't be checked, so it counts as pinned.
[[nodiscard]] inline GivenShards given_shards(const ClientOptions& options) {
  return {options.total_shards, options.total_shards && (options.pin_shards || !options.connection.watch_topology)};
}

}  // namespace norikv::core
