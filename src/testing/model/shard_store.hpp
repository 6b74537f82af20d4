#pragma once

#include <functional>
#include <optional>
#include <string>
#include <string_view>
#include <unordered_map>

#include <norikv/types.hpp>

namespace norikv::testing {

/// Lets a map with string keys be searched with a view, without a copy.
struct StringHash {
  using is_transparent = void;
  std::size_t operator()(std::string_view text) const noexcept { return std::hash<std::string_view>{}(text); }
};

template <class T>
using StringMap = std::unordered_map<std::string, T, StringHash, std::equal_to<>>;

/// The applied state of one shard. Owned by a model, which passes in the time.
class ShardStore {
 public:
  struct Stored {
    Entry entry;
    std::optional<TimePoint> expires;  ///< None = never.
  };

  /// Returns null if the key is missing or expired. The pointer is valid until the store is modified.
  [[nodiscard]] const Entry* find(std::string_view key, TimePoint now) const;

  void put(std::string key, Stored stored);
  /// Removes and returns the entry, even if it has expired.
  std::optional<Stored> take(std::string_view key);

  /// Imitates the server's log replay: all entries lose their TTL, and expired ones reappear.
  void forget_expiries();

 private:
  StringMap<Stored> entries_;
};

}  // namespace norikv::testing
