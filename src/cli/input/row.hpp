#pragma once

#include <cstdint>
#include <string>
#include <vector>

#include "cli/input/text.hpp"

// One row of CSV or TSV (RFC 4180), with any delimiter and any line ends.
namespace norikv::cli {

struct Dialect {
  char delimiter = ',';
  bool has_quotes = true;  ///< Otherwise a quote is a character like any other.
};

struct Row {
  std::vector<std::string> cells;
  std::uint64_t line = 0;
  bool has_quotes = false;  ///< A cell was in quotes.

  /// How many cells hold more than white space.
  [[nodiscard]] std::size_t filled() const;
  /// Whether it is no entry: all cells are empty, or the line has only white space.
  [[nodiscard]] bool is_empty() const;
};

/// Takes a row, up to its line end. A quote that does not begin a cell is an ordinary character.
[[nodiscard]] Row take_row(Text& text, Dialect dialect);

}  // namespace norikv::cli
