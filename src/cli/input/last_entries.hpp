#pragma once

#include <algorithm>
#include <array>
#include <cstdint>
#include <deque>
#include <functional>
#include <string_view>
#include <vector>

#include <norikv/routing.hpp>

namespace norikv::cli {

/// Tells which entry of a file is the last of its key, in a second pass and with 12 bytes per entry. Keys are compared
/// by 96 bits of two hashes: among a billion keys, the chance that two are taken for one is below 1e-11.
class LastEntries {
 public:
  /// The first pass: once for each entry.
  void add(std::string_view key) { hashes_.push_back(hash_of(key)); }

  /// The second pass: once for each entry, in the same order.
  [[nodiscard]] bool is_last(std::string_view key) {
    if (passed_.empty()) {
      std::sort(hashes_.begin(), hashes_.end());
      passed_.resize(hashes_.size());
    }
    const auto [first, last] = std::equal_range(hashes_.begin(), hashes_.end(), hash_of(key));
    const auto end = passed_.begin() + (last - hashes_.begin());
    const auto next = std::partition_point(end - (last - first), end, [](bool passed) { return passed; });
    if (next == end) return true;  // the file has grown
    *next = true;
    return next + 1 == end;
  }

 private:
  using Hash = std::array<std::uint32_t, 3>;

  static Hash hash_of(std::string_view key) {
    const std::uint64_t hash = key_hash(key);
    return {static_cast<std::uint32_t>(hash >> 32U), static_cast<std::uint32_t>(hash),
            static_cast<std::uint32_t>(std::hash<std::string_view>{}(key))};
  }

  std::deque<Hash> hashes_;  // a vector would need three times the memory while it grows
  std::vector<bool> passed_;
};

}  // namespace norikv::cli
