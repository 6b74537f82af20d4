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
  /// The number of commits among which the shard's next conditional write picks one at random: 0 = no delay, 1 = a
  /// random moment before the next commit.
  ///
  /// Only the last of the equal writes of a commit sees the true difference. Clients that write as soon as they are
  /// answered keep their order from commit to commit, so the others would keep mistaking its entries for their own.
  [[nodiscard]] std::uint32_t commits_against_lockstep(std::uint32_t shard, TimePoint now) const;
  /// Each node has its own difference, so it does not outlast a leader.
  void forget(std::uint32_t shard) { shards_.erase(shard); }

 private:
  struct Shard {
    std::map<std::int64_t, std::uint32_t> differences{};                  // and how often each was seen
    std::int64_t lower_bound = std::numeric_limits<std::int64_t>::min();  // of the difference
    std::optional<WatchId> stream{};
    TimePoint seen{};
    TimePoint contested_until{};  // set by a difference above the usual one
    bool is_known = false;
    bool may_be_too_large = false;  // the known difference, if another client has followed each write so far
  };
  static constexpr Duration lockstep_window = std::chrono::milliseconds{100};  // maximum gap between writes
  static constexpr Duration contest_lifetime = std::chrono::seconds{4};
  static constexpr std::size_t most_differences = 16;  // per shard
  static constexpr std::uint32_t enough = 3;           // samples of a difference that rule out a larger one
  // If the order of two clients is random, each is almost surely the last in one of so many commits.
  static constexpr std::uint32_t enough_in_any_order = 12;
  std::unordered_map<std::uint32_t, Shard> shards_;
};

}  // namespace norikv::core
