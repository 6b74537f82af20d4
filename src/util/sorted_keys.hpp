#pragma once

#include <algorithm>
#include <ranges>
#include <vector>

namespace norikv::util {

/// A copy of the keys, so the map may change while they are visited. Their order does not depend on a hash function.
template <class Map>
[[nodiscard]] std::vector<typename Map::key_type> sorted_keys(const Map& map) {
  auto keys = std::ranges::to<std::vector>(std::views::keys(map));
  std::ranges::sort(keys);
  return keys;
}

}  // namespace norikv::util
