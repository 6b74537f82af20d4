#pragma once

#include <algorithm>
#include <vector>

namespace norikv::util {

/// A copy of the keys, so the map may change while they are visited. Their order does not depend on a hash function.
template <class Map>
[[nodiscard]] std::vector<typename Map::key_type> sorted_keys(const Map& map) {
  std::vector<typename Map::key_type> keys;
  keys.reserve(map.size());
  for (const auto& entry : map) keys.push_back(entry.first);
  std::ranges::sort(keys);
  return keys;
}

}  // namespace norikv::util
