#pragma once

#include <cstdint>

#include <norikv/options.hpp>

namespace norikv::detail {

/// Gives the options the number of shards that a search has proven, unless they pin one.
inline void use_found_shards(ClientOptions& options, std::uint32_t shards) {
  if (options.shard_count == ShardCount::pinned) return;
  options.total_shards = shards;
  options.shard_count = ShardCount::trusted;
}

}  // namespace norikv::detail
