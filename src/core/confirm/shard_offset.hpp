#pragma once

#include <chrono>
#include <cstddef>
#include <cstdint>
#include <limits>
#include <map>
#include <optional>

#include <norikv/types.hpp>

#include "core/ids.hpp"

namespace norikv::core {

[[nodiscard]] inline std::int64_t offset_between(Version acknowledged, Version found) {
  return static_cast<std::int64_t>(found.index - acknowledged.index);
}

/// An estimate of a shard's offset. NoriKV 0.1.0 answers a write with its index in the shard's log, and a read with the
/// index in its store. The offset (read minus write) is constant while the server runs, and 0 before its first restart.
/// So an entry with a smaller offset is older than the write, and one with a larger offset is newer. Pure.
///
/// A sample is wrong if another client has stored the same bytes. It is too large if that client came later. It is too
/// small only if the write was also lost, which is rare. So the estimate is the smallest offset that is not rare.
///
/// A restart can go unnoticed if the shard had only very few writes before it, and the first update after it is lost
/// while another client stores the same bytes. The estimate is then too small, and the next update can be applied
/// twice.
class ShardOffset {
 public:
  /// A write whose read-back has found its bytes in a new entry.
  struct Sample {
    std::int64_t offset = 0;
    std::optional<std::int64_t> of_first_read{};  ///< The offset of the entry that preceded the write.
    std::optional<WatchId> stream{};              ///< The topology stream to the node.
    TimePoint sent{};
    TimePoint acknowledged{};
  };
  /// Forgets all earlier samples if the node may have been restarted since.
  void learn(const Sample& sample);

  enum class Certainty : std::uint8_t { unknown, likely, certain };
  [[nodiscard]] Certainty certainty() const;
  /// The offset, if it is certain, the latest samples all agree with it, and a topology stream would show a restart.
  struct Steady {
    std::int64_t value = 0;
    WatchId stream{};
  };
  [[nodiscard]] std::optional<Steady> steady() const;
  /// When the write of the latest sample was acknowledged.
  [[nodiscard]] TimePoint seen() const { return seen_; }

  enum class Owner : std::uint8_t {
    self,  ///< Also if nothing is known yet, because a write that took effect must not be repeated.
    other,
    unknown,  ///< Probably another client, but the evidence is too weak to repeat the write.
  };
  /// Who has stored the entry of a sample that was just learned.
  [[nodiscard]] Owner owner_of(const Sample& sample) const;

  /// The number of commits among which the shard's next conditional write picks one at random: 0 = no delay, 1 = a
  /// random moment before the next commit.
  ///
  /// Only the last of the equal writes of a commit sees the true offset. Clients that write as soon as they are
  /// answered keep their order from commit to commit, so the others would keep mistaking its entries for their own.
  [[nodiscard]] std::uint32_t commits_against_lockstep(TimePoint now) const;

 private:
  static constexpr std::size_t max_offsets = 16;
  static constexpr std::uint32_t enough = 3;           // samples of an offset that rule out a larger one
  static constexpr std::uint32_t enough_in_a_row = 4;  // wrong samples rarely have the same error so often
  // If the order of two clients is random, each is almost surely the last in one of so many commits.
  static constexpr std::uint32_t enough_in_any_order = 12;
  static constexpr Duration contest_lifetime = std::chrono::seconds{4};

  std::map<std::int64_t, std::uint32_t> counts_;  // the number of samples of each offset
  std::int64_t value_ = 0;
  std::uint32_t support_ = 0;   // the samples of `value_`
  std::uint32_t in_a_row_ = 0;  // the latest samples, as far as they agreed with the estimate
  std::int64_t lower_bound_ = std::numeric_limits<std::int64_t>::min();  // from the entries of first reads
  std::optional<WatchId> stream_;
  TimePoint seen_{};
  TimePoint contested_until_{};  // set by a sample above the estimate
  bool waits_for_commits_ = false;
};

}  // namespace norikv::core
