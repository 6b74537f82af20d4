#pragma once

#include <string_view>

// The keys that a client uses for itself. The test cluster tells those requests from a test's own by them.
namespace norikv::util {

/// The keys that a client reads to find or check the number of shards begin with this. It never writes them.
inline constexpr std::string_view search_key_prefix = "norikv-shards/";

/// The keys that a client writes for itself begin with this. docs/server.md describes them.
inline constexpr std::string_view own_key_prefix = "norikv-client/";

/// The lock for opening shards. It is the first key of this form that is in shard 0 for up to 2^22 shards.
inline constexpr std::string_view lock_key = "norikv-client/lock/1423588";

}  // namespace norikv::util
