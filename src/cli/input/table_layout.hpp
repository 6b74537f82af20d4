#pragma once

#include <cstddef>
#include <optional>
#include <string>
#include <vector>

#include "cli/input/fields.hpp"
#include "cli/input/row.hpp"

namespace norikv::cli {

/// How the rows of a table hold entries.
struct TableLayout {
  Dialect dialect{};
  std::vector<std::string> header{};  ///< Empty if there is none.
  std::size_t columns = 0;
  /// The columns after these have no name. Text in them is probably the rest of a value that contains the delimiter.
  std::size_t named_columns = 0;
  Field key{};
  std::optional<Field> value{};  ///< Unset if only keys are read.
  /// Some programs quote cells of TSV and others do not, so this is false unless the options or the header show it.
  bool quotes_are_known = true;
  std::string note{};  ///< Tells the user what was skipped, if anything.
};

/// Takes what comes before the first entry: a line "sep=;", a title, the header. Returns nothing if the text is empty.
/// Throws if the layout can't be told for certain.
[[nodiscard]] std::optional<TableLayout> take_layout(Text& text, const InputOptions& options);

/// The start of the line that comes next, which is not taken.
[[nodiscard]] std::string next_line(Text& text);

}  // namespace norikv::cli
