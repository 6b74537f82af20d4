#pragma once

#include <string_view>

namespace norikv::util {

/// The keys that a client reads to find or check the number of shards begin with this. The test cluster tells those
/// reads from a test's own by it.
inline constexpr std::string_view search_key_prefix = "norikv-shards/";

}  // namespace norikv::util
