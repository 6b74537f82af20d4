#pragma once

#include <algorithm>
#include <cstdint>
#include <optional>
#include <unordered_map>

#include <norikv/types.hpp>

#include "core/ids.hpp"
#include "core/server_assumptions.hpp"

namespace norikv::core {

/// The index under which a shard stores a write, less the index with which it has acknowledged that write. With NoriKV
/// 0.1.0 it is constant while the server runs. It is smaller for an older entry and larger for a newer one.
struct IndexOffset {
  std::int64_t value = 0;
  WatchId stream{};  ///< The topology stream to the node. While it stays open, the node has not been restarted.
  friend bool operator==(const IndexOffset&, const IndexOffset&) = default;
};

[[nodiscard]] inline std::int64_t offset_between(Version acknowledged, Version found) {
  return static_cast<std::int64_t>(found.index - acknowledged.index);
}

/// Learns the offset of each shard from confirmed puts, so that a repeatable write needs no first read. Unlike
/// `EntryOwners`, which has to decide each case, it knows an offset only while all evidence agrees.
class IndexOffsets {
 public:
  /// A put that was acknowledged `at` has found its own bytes in a new entry.
  void learn(std::uint32_t shard, IndexOffset offset, TimePoint at) {
    Shard& state = shards_[shard];
    if (state.offset != offset) state = {offset};
    state.agreeing = std::min(state.agreeing + 1, enough);
    state.seen = std::max(state.seen, at);
  }
  /// None also if the node may have been restarted since the last put, because a stream can end unnoticed.
  [[nodiscard]] std::optional<IndexOffset> known(std::uint32_t shard, TimePoint now) const {
    const auto found = shards_.find(shard);
    if (found == shards_.end()) return std::nullopt;
    const Shard& state = found->second;
    if (state.agreeing < enough || now - state.seen > server::shortest_restart) return std::nullopt;
    return state.offset;
  }
  void forget(std::uint32_t shard) { shards_.erase(shard); }

 private:
  struct Shard {
    IndexOffset offset{};
    std::uint32_t agreeing = 0;  // the latest puts in a row
    TimePoint seen{};
  };
  // A put shows a wrong offset if another client stores the same bytes at the same time. The error is the distance of
  // the two writes in the log, which is rarely the same so often.
  static constexpr std::uint32_t enough = 4;
  std::unordered_map<std::uint32_t, Shard> shards_;
};

}  // namespace norikv::core
