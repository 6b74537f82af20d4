#pragma once

#include <chrono>
#include <cstddef>
#include <cstdint>
#include <limits>
#include <map>
#include <optional>
#include <unordered_map>

#include <norikv/types.hpp>

#include "core/ids.hpp"

namespace norikv::core {

/// Decides whether an entry with a conditional write's bytes came from that write, or from another client that wrote
/// the same bytes concurrently, as happens when both increment a counter.
///
/// NoriKV 0.1.0 answers a write with its index in the shard's log, and a read with the index in its store. The
/// difference (read minus write) is constant for a shard while the server runs, so a larger one means that a later
/// write made the entry. A smaller one means that the write was lost and an earlier one stored the same bytes; that is
/// rare, so differences that are seen much less often than another are ignored. The first read's entry precedes the
/// write in the log, which gives a lower bound. A restart changes the difference, so it is kept only while the same
/// topology stream is open, or without a stream for less time than a restart takes.
class EntryOwners {
 public:
  enum class Owner : std::uint8_t {
    self,  ///< Also if nothing is known yet, because a write that took effect must not be repeated.
    other,
    unknown,  ///< Probably another client, but the evidence is too weak to repeat the write.
  };
  /// `before`, `found`: the versions from the first read and the read-back. `at`: when the write was acknowledged.
  /// `stream`: the topology stream to the leader at that time.
  [[nodiscard]] Owner owner_of(std::uint32_t shard, const std::optional<Version>& before, Version acknowledged,
                               Version found, std::optional<WatchId> stream, TimePoint sent, TimePoint at);
  /// Whether the shard was just written while its difference is still unknown. Clients that write in lockstep would
  /// then keep mistaking each other's entries for their own.
  [[nodiscard]] bool may_be_in_lockstep(std::uint32_t shard, TimePoint now) const;
  /// Each node has its own difference, so it does not outlast a leader.
  void forget(std::uint32_t shard) { shards_.erase(shard); }

 private:
  struct Shard {
    std::map<std::int64_t, std::uint32_t> differences{};                  // and how often each was seen
    std::int64_t lower_bound = std::numeric_limits<std::int64_t>::min();  // of the difference
    std::optional<WatchId> stream{};
    TimePoint seen{};
    bool is_known = false;
  };
  static constexpr Duration lockstep_window = std::chrono::milliseconds{100};  // maximum gap between writes
  static constexpr std::size_t most_differences = 16;                          // per shard
  static constexpr std::uint32_t enough = 3;  // samples of a difference that rule out a larger one
  std::unordered_map<std::uint32_t, Shard> shards_;
};

}  // namespace norikv::core
