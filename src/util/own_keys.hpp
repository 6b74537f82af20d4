#pragma once

#include <array>
#include <cstdint>
#include <string>
#include <string_view>

// The keys that a client uses for itself. The test cluster tells those requests from a test's own by them.
namespace norikv::util {

/// The keys that a client reads to find or check the number of shards begin with this. It never writes them.
inline constexpr std::string_view search_key_prefix = "norikv-shards/";

/// All other keys that a client uses for itself begin with this. docs/reference.md#the-clients-own-keys describes them.
inline constexpr std::string_view own_key_prefix = "norikv-client/";

/// The lock for opening shards. It is the first key of this form that is in shard 0 for up to 2^22 shards.
inline constexpr std::string_view lock_key = "norikv-client/lock/1423588";

/// The keys that a client reads to open shards begin with this. It never writes them.
inline constexpr std::string_view opening_key_prefix = "norikv-client/open/";

/// A key that is in this shard, from 1 to 32, if the server has it, and otherwise in shard 0. That holds for up to 2^20
/// shards, so all these keys can be read at once without opening a shard twice.
[[nodiscard]] inline std::string key_of_shard(std::uint32_t shard) {
  constexpr std::array<std::uint32_t, 32> numbers{
      1852569, 3552498,  2017217,  280841,   4948299,  16048278, 24369759, 12168575, 7958396,  1128482,  2185393,
      2923185, 7914699,  13656841, 19210770, 2588412,  10870427, 12335596, 1991765,  19458353, 19689289, 30574936,
      2480604, 41910616, 22720481, 24852582, 63486866, 2155877,  12740033, 7504025,  4608726,  36302565};
  return std::string{opening_key_prefix} + std::to_string(numbers.at(shard - 1));
}

}  // namespace norikv::util
