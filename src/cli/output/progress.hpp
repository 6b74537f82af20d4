#pragma once

#include <cstddef>
#include <cstdint>
#include <optional>
#include <string>
#include <string_view>

#include <norikv/types.hpp>

// The progress bar and the summary of long work. Pure functions.
namespace norikv::cli {

struct Progress {
  std::uint64_t done = 0;
  std::optional<double> share{};  ///< From 0 to 1; unset if the total is not known.
};

/// The progress of `done` items of `total`.
[[nodiscard]] Progress progress_of(std::uint64_t done, std::optional<std::uint64_t> total);

/// "storing [#####.....]  50%  5,000  1,000/s  5s left". It is narrower than `columns`, so that it never wraps.
[[nodiscard]] std::string progress_line(std::string_view label, Progress progress, Duration passed,
                                        std::size_t columns);

/// "1 key", "1,000 keys", "2 entries".
[[nodiscard]] std::string counted(std::uint64_t number, std::string_view noun);
/// "in 2.5 s (400 per second)".
[[nodiscard]] std::string pace_text(std::uint64_t done, Duration passed);
/// The number of seconds, for JSON.
[[nodiscard]] std::string seconds_text(Duration passed);

}  // namespace norikv::cli
