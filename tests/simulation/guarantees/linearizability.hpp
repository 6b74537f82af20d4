#pragma once

#include <cstddef>
#include <cstdint>
#include <vector>

// Linearizability checker for the history of one key, modelled as a register.
namespace norikv::simulation {

/// Each write has a unique value. 0 = the key is missing.
using Value = std::uint64_t;
inline constexpr Value missing = 0;

/// One operation on one key, as its user saw it. `begin` and `end` are sequence numbers: an operation that ended before
/// another one began took effect before it.
struct Access {
  enum class Kind : std::uint8_t {
    put,        ///< `value` was written.
    remove,     ///< The key was removed.
    get,        ///< `value` was seen, or `missing`.
    replace,    ///< `value` was written over `expected`.
    insert,     ///< `value` was written where the key was missing.
    remove_if,  ///< The key was removed while it held `expected`.
    mismatch,   ///< A comparison found that the key did not hold `expected`.
    revive,     ///< An expired value that was not overwritten reappears.
    expire,     ///< Internal to the search: `expected` expires if the key still holds it.
  };
  static constexpr std::uint64_t never = UINT64_MAX;

  Kind kind = Kind::get;
  Value value = missing;
  Value expected = missing;
  std::uint64_t begin = 0;
  std::uint64_t end = never;  ///< `never`: the outcome is unknown; it may take effect at any later time, or not at all.
  std::uint64_t place = 0;    ///< A write's position in the order in which servers applied writes. 0 = unknown.
  std::uint64_t expires = never;  ///< When the written value expires. If set, the write took effect before then.
};

enum class Linearizability : std::uint8_t {
  yes,
  no,
  undecided,  ///< The search exceeded its limits: the history is too large.
};

/// Searches for a linearization (Wing and Gong 1993, with Lowe's memoisation of dead ends). The key is initially
/// missing. The history may have at most `max_accesses` entries.
[[nodiscard]] Linearizability check_register(std::vector<Access> history);
inline constexpr std::size_t max_accesses = 512;

}  // namespace norikv::simulation
