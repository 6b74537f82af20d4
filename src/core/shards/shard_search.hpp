#pragma once

#include <cstdint>
#include <optional>
#include <set>
#include <string>
#include <string_view>

namespace norikv::core {

/// This key is in shard 0 for any number of shards up to 2^20, so a read of it opens no shard.
inline constexpr std::string_view key_of_shard_0 = "vectors 266448";

/// The largest number of shards, up to `most`, with which the key is in one of the first `listed` shards.
[[nodiscard]] std::uint32_t most_shards_for(std::uint64_t key, std::uint32_t listed, std::uint32_t most);

/// Chooses the keys whose reads reveal the server's number of shards. Pure.
///
/// As the number of shards grows, jump hash moves a key through a fixed ascending sequence of shards; the key is in the
/// last one that exists. A read creates that shard, and the server's views list it. So if n - 1 is still the highest
/// listed shard after the read of a key whose sequence contains n, there are exactly n shards. Only such a read ends
/// the search. The other reads serve to reach the highest shard with few reads, since each new shard costs 256 MiB of
/// disk.
///
/// For example, a new server has 4 shards, and its first view lists only shard 0.
///
/// 1. The client reads `user:123`, whose sequence is 0, 3, 37, 59, ... The next view lists shard 3, so there are at
///    least 4 shards.
/// 2. The second view after that read still lists no higher shard, so there are at most 37. The client waits for two
///    views, because the first may have been on its way before the read.
/// 3. It reads `world`, whose sequence is 0, 1, 4, 333, ... Two views later shard 1 is listed, and still none above
///    shard 3. With 5 or more shards the read would have opened shard 4, so there are exactly 4.
///
/// A busy program soon uses a key like `world` by chance (`NodeEvidence`). This class makes one up if it does not.
class ShardSearch {
 public:
  /// The limit of `ClientOptions::total_shards`.
  static constexpr std::uint32_t max_shards = 1U << 20U;

  /// In this class `highest` is the highest shard of a view, below `max_shards`. The server has at most `most` shards.
  /// `hint` is a number of shards to try first, or 0. A right hint opens at most shard `hint - 1` and one other.
  explicit ShardSearch(std::uint32_t highest, std::uint32_t most = max_shards, std::uint32_t hint = 0);

  /// The key to read next.
  [[nodiscard]] const std::string& key() const { return key_; }
  /// Whether `highest` is a new shard that the read of `key` may have created. The search can then go on without
  /// waiting for a later view.
  [[nodiscard]] bool is_progress(std::uint32_t highest) const;
  /// Takes a view that `is_progress`, or was made after the read. Returns the number of shards once it is proven.
  [[nodiscard]] std::optional<std::uint32_t> on_read(std::uint32_t highest);

 private:
  [[nodiscard]] std::string key_through(std::uint32_t shard) const;

  std::uint32_t at_least_;
  std::uint32_t hint_;
  std::optional<std::uint32_t>
      at_most_;  // It can be wrong, if `is_progress` has seen a shard that another program opened.
  std::set<std::uint32_t> existing_{0};
  std::string key_;
};

}  // namespace norikv::core
