#pragma once

#include <cstdint>
#include <string_view>

#include "util/given_text.hpp"

// The lines of the file of --failed have a field that marks them. So `import` can tell such a file from an input that
// it must not replace, and reads it right whatever the options say about the original input.
namespace norikv::cli {

inline constexpr std::string_view left_entry_start = R"({"key)";
/// Takes the place of the object's closing brace.
inline constexpr std::string_view left_entry_end = R"(,"left_by":"norikv import"})";

/// The same mark as a field, which survives if another program formats the file.
inline constexpr std::string_view left_mark_name = "left_by";
inline constexpr std::string_view left_mark_value = "norikv import";

/// A first line of this form says that the file would not complete its load, so `import` refuses the file. The line
/// begins and ends like an entry, so that the file is still recognised as one of --failed.
inline constexpr std::string_view incomplete_mark = R"({"keys":"incomplete","left_by":"norikv import"})";
inline constexpr std::string_view incomplete_mark_name = "keys";
inline constexpr std::string_view incomplete_mark_value = "incomplete";

/// Options that describe a file apply either to all its objects or to none, so then all must agree in their mark.
enum class LeftMark : std::uint8_t { optional, required, forbidden };

[[nodiscard]] inline bool is_left_entry(std::string_view line) {
  return line.starts_with(left_entry_start) && util::trimmed(line).ends_with(left_entry_end);
}

}  // namespace norikv::cli
