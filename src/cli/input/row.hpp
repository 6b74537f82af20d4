#pragma once

#include <cstdint>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

#include "cli/input/text.hpp"

// One row of CSV or TSV (RFC 4180, or with escapes), with any delimiter and any line ends.
namespace norikv::cli {

struct Dialect {
  char delimiter = ',';
  bool has_quotes = true;    ///< Otherwise a quote is a character like any other.
  bool has_escapes = false;  ///< A backslash begins an escape; see `unescaped`.
};

struct Row {
  std::vector<std::string> cells;
  std::uint64_t line = 0;
  bool has_quotes = false;        ///< A cell was in quotes.
  bool has_unquoted_tab = false;  ///< A cell that was not in quotes contains a tab.

  /// How many cells hold more than white space.
  [[nodiscard]] std::size_t filled() const;
  /// Whether it is no entry: all cells are empty, or the line has only white space.
  [[nodiscard]] bool is_empty() const;
};

/// Takes a row, up to its line end. A quote that does not begin a cell is an ordinary character.
[[nodiscard]] Row take_row(Text& text, Dialect dialect);

/// The bytes of a cell that PostgreSQL, MySQL, ClickHouse, jq or `norikv get` has escaped: \\ \' \t \n \r \b \f \v \0
/// \xNN, and a backslash before the delimiter or a line break. The cells \N (NULL) and \. (the end of a dump) are
/// empty. Returns nothing if a backslash is no such escape.
[[nodiscard]] std::optional<std::string> unescaped(std::string_view cell, char delimiter = '\t');

/// Whether all programs that write this delimiter quote as RFC 4180 does. Spreadsheets of many countries write ';'.
[[nodiscard]] constexpr bool is_csv_delimiter(char delimiter) noexcept { return delimiter == ',' || delimiter == ';'; }
/// The options for each meaning that quotes and backslashes can have beside any other delimiter.
[[nodiscard]] std::string format_choices(char delimiter);

}  // namespace norikv::cli
