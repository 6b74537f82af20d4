#pragma once

#include <string>
#include <string_view>

#include <norikv/types.hpp>

// Formatting for errors and log lines.
namespace norikv::util {

/// A duration in the unit that suits it, with at most three digits after the point: "250 ns", "1.5 ms", "5 s", "-20
/// ms".
[[nodiscard]] std::string to_text(Duration duration);

/// Sanitises text from the network for one line: the control characters of ASCII become spaces, the rest is `escaped`,
/// and what is then beyond `limit` bytes is replaced by "...".
[[nodiscard]] std::string one_line(std::string_view text, std::size_t limit = 200);

/// A key or a value in quotes, with escapes for control characters and for bytes that are not UTF-8.
[[nodiscard]] std::string in_quotes(std::string_view bytes);

}  // namespace norikv::util
