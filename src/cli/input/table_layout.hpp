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
  std::optional<Field> value{};              ///< Unset if only keys are read.
  std::optional<std::size_t> base64_mark{};  ///< The column that says which values are in base64.
  /// Some programs quote the cells of TSV, some escape them, and some do neither. So this is false for any delimiter
  /// but those of CSV, unless the options or the start of the file show the dialect.
  bool dialect_is_known = true;
  std::string note{};  ///< Tells the user what was skipped, if anything.
};

/// Takes what comes before the first entry: a line "sep=;", a title, the header. Returns nothing if the text is empty.
/// Throws if the layout can't be told for certain.
[[nodiscard]] std::optional<TableLayout> take_layout(Text& text, const InputOptions& options);

/// Whether the row is no entry. In the lines of `norikv get`, a row of empty cells is the entry of the empty key.
[[nodiscard]] bool is_skipped(const Row& row, const InputOptions& options);

/// The start of the line that comes next, which is not taken.
[[nodiscard]] std::string next_line(Text& text);

}  // namespace norikv::cli
