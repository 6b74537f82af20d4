#pragma once

#include <cstdint>
#include <optional>
#include <string>
#include <vector>

#include "cli/arguments/invocation.hpp"
#include "cli/commands/commands.hpp"

namespace norikv::cli {

struct BenchKeys {
  std::vector<std::string> keys;
  /// Set if keys were skipped: what to tell the user.
  std::string note{};
  /// Set if the shards were counted.
  std::optional<std::uint32_t> proven_shards{};
};

/// The prefix with the numbers from 0 on. Without --allow-many, numbers are skipped so that at most
/// `max_shards_unasked` shards are open, or only those that were and those that counting opens. This may ask the server
/// for some seconds, and does not fail. The target must be a result of `with_reusable_token`.
[[nodiscard]] BenchKeys choose_keys(const Bench& bench, Format format);

}  // namespace norikv::cli
