#pragma once

#include <cstdint>
#include <optional>
#include <string>

#include <norikv/error.hpp>
#include <norikv/update.hpp>

namespace norikv::core {

/// A write that reads its key, decides, and then writes, holding its `Place` throughout.
struct Conditional {
  enum class Kind : std::uint8_t {
    absent,     ///< Writes if the key is missing.
    unchanged,  ///< Removes if the key has the version that was asked for; the server would not check it.
    update,     ///< Writes the result of the user's function.
  };
  Kind kind{};
  std::string key;
  UpdateFunction update;         ///< With `update`; empty while the driver runs it.
  std::uint32_t max_rounds = 1;  ///< With `update`.
  std::uint32_t rounds = 0;      ///< Calls of `update` so far.
  bool decided = false;          ///< With `update`: there is a result, valid while the key is unchanged.
  bool allows_ttl = false;       ///< With `update`: `UpdateOptions::unenforced`.
  /// With `update`: the latest conflict after which it has gone on, also in an earlier group of combined writes.
  std::optional<VersionMismatch> conflict{};
};

[[nodiscard]] inline std::optional<Version> version_of(const std::optional<Entry>& entry) {
  return entry ? std::optional{entry->version} : std::nullopt;
}

}  // namespace norikv::core
