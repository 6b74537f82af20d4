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

/// Tells a conditional write's own bytes from the same bytes that somebody else has written at the same moment, as
/// programs do that raise a counter.
///
/// NoriKV 0.1.0 answers a write with its number in the shard's log and a read with the number in its store. Their
/// difference is the same for all writes of a shard as long as the server runs, and larger if the entry belongs to a
/// later write. It can be smaller, if the write is lost and an earlier one has stored the same bytes, but that is rare:
/// what is seen much less often than another difference does not count. What a key had before a write is earlier in the
/// log than the write, which tells how small the difference can be at least. A restart changes it: it is known as long
/// as the same topology stream is open, or without one for less than a restart takes.
class EntryOwners {
 public:
  enum class Owner : std::uint8_t {
    self,  ///< Also if nothing is known yet, because a write that took effect must not be repeated.
    other,
    unknown,  ///< Probably another one, but the evidence is too weak to repeat the write.
  };
  /// Who made an entry that has the bytes of a write. `before`: what the first read found. `stream`: that to the
  /// shard's leader when the write was acknowledged, `at`.
  [[nodiscard]] Owner owner_of(std::uint32_t shard, const std::optional<Version>& before, Version acknowledged,
                               Version found, std::optional<WatchId> stream, TimePoint sent, TimePoint at);
  /// Whether the difference is not known, and the shard's last write, a moment ago, may have been somebody
  /// else's. Clients that go on in step would take each other's writes for their own again and again.
  [[nodiscard]] bool may_be_in_lockstep(std::uint32_t shard, TimePoint now) const;

 private:
  struct Shard {
    std::map<std::int64_t, std::uint32_t> differences{};                  // and how often each was seen
    std::int64_t lower_bound = std::numeric_limits<std::int64_t>::min();  // of the difference
    std::optional<WatchId> stream{};
    TimePoint seen{};
    bool is_known = false;
  };
  static constexpr Duration restart = std::chrono::milliseconds{500};
  static constexpr Duration lockstep_window = std::chrono::milliseconds{100};  // who is in step writes again at once
  static constexpr std::size_t most_differences = 16;                          // of a shard
  static constexpr std::uint32_t enough = 3;  // sightings of a difference rule out a larger one
  std::unordered_map<std::uint32_t, Shard> shards_;
};

}  // namespace norikv::core
