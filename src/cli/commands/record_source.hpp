#pragma once

#include <cstdint>
#include <functional>
#include <optional>

#include "cli/input/fields.hpp"

namespace norikv::cli {

/// Where a bulk operation takes its entries or keys from, on the main thread.
struct RecordSource {
  /// Returns nothing after the last. May block, and may throw a `Failure`.
  std::function<std::optional<Record>()> next;
  std::optional<std::uint64_t> total{};
  /// Set by the operation; `next` calls it repeatedly while it is blocked.
  std::function<void()> on_idle{};
};

}  // namespace norikv::cli
