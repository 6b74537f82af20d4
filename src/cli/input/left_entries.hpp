#pragma once

#include <string_view>

#include "util/given_text.hpp"

// The lines of the file of --failed have a field that marks them. So `import` can tell such a file from an input that
// it must not replace, and reads it right whatever the options say about the original input.
namespace norikv::cli {

inline constexpr std::string_view left_entry_start = R"({"key)";
/// Takes the place of the object's closing brace.
inline constexpr std::string_view left_entry_end = R"(,"left_by":"norikv import"})";

[[nodiscard]] inline bool is_left_entry(std::string_view line) {
  return line.starts_with(left_entry_start) && util::trimmed(line).ends_with(left_entry_end);
}

}  // namespace norikv::cli
