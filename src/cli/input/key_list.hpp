#pragma once

#include <cstddef>
#include <cstdint>
#include <optional>
#include <set>
#include <string>
#include <string_view>
#include <vector>

#include "cli/input/fields.hpp"

namespace norikv::cli {

/// How many lines show what a list of keys is.
inline constexpr std::size_t first_lines_of_list = 16;

/// If the first lines of a list of keys look like a table or like JSON: a message with the options for that. Keys may
/// have any form, so the look alone proves nothing, and `finding` adds what the server has said about these keys.
[[nodiscard]] std::optional<InputError> doubt_about_list(
    const std::vector<Record>& first_lines, std::string_view finding = "the first lines are no stored keys");

/// What would be the key if the line were a row of a table or JSON: its cells for each delimiter, and its strings.
[[nodiscard]] std::set<std::string> cells_of(const std::string& line);

/// Finds the keys that begin or end with white space. It is hard to see, and it makes them other keys.
class PaddedKeys {
 public:
  void add(const Record& record);
  /// Names the first such key and counts the others. `consequence` is about the key without its white space.
  [[nodiscard]] std::optional<InputError> note(std::string_view consequence) const;

 private:
  Record first_;
  std::uint64_t count_ = 0;
};

}  // namespace norikv::cli
