#pragma once

#include <cstddef>
#include <cstdint>
#include <vector>

namespace norikv::core {

/// The keys to which this client has given a time to live, by their hashes. Its size is fixed, so the more keys it has,
/// the more others it seems to contain too.
class ExpiringKeys {
 public:
  void add(std::uint64_t key) {
    bits_.resize(size);
    bits_[key % size] = true;
  }
  [[nodiscard]] bool may_contain(std::uint64_t key) const { return !bits_.empty() && bits_[key % size]; }

 private:
  static constexpr std::size_t size = std::size_t{1} << 20;  // 128 KiB, for clients that use a time to live

  std::vector<bool> bits_;
};

}  // namespace norikv::core
