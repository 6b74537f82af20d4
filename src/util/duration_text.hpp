#pragma once

#include <algorithm>
#include <array>
#include <charconv>
#include <chrono>
#include <cstdint>
#include <string_view>
#include <system_error>

#include <tl/expected.hpp>

#include <norikv/types.hpp>

// Durations as users write them in URLs and on the command line. Inline, because the command is not linked to this
// layer.
namespace norikv::util {

struct TimeUnit {
  std::string_view name;
  Duration length;
};

/// The longest unit comes first.
inline constexpr std::array<TimeUnit, 5> time_units{{{"d", std::chrono::hours{24}},
                                                     {"h", std::chrono::hours{1}},
                                                     {"m", std::chrono::minutes{1}},
                                                     {"s", std::chrono::seconds{1}},
                                                     {"ms", std::chrono::milliseconds{1}}}};

/// Reads "500ms", "30s", "2m", "12h" or "7d": greater than zero and at most ten years. The error is the rest of a
/// sentence about the text, such as "has no unit".
[[nodiscard]] inline tl::expected<Duration, std::string_view> parse_duration(std::string_view text) {
  const auto wrong = [](std::string_view why) { return tl::make_unexpected(why); };
  const std::size_t digits = std::min(text.find_first_not_of("0123456789"), text.size());
  const auto unit = std::ranges::find(time_units, text.substr(digits), &TimeUnit::name);
  if (digits == 0) return wrong("is not a duration");
  if (digits == text.size()) return wrong("has no unit");
  if (unit == time_units.end()) return wrong("is not a duration");
  std::int64_t count = 0;
  const std::errc error = std::from_chars(text.data(), text.data() + digits, count).ec;
  if (error != std::errc{} || count > max_duration / unit->length) return wrong("is longer than ten years");
  if (count == 0) return wrong("must be greater than zero");
  return count * unit->length;
}

}  // namespace norikv::util
