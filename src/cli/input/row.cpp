#include "cli/input/row.hpp"

#include <algorithm>
#include <utility>

#include <fmt/format.h>

#include "cli/arguments/parse.hpp"
#include "cli/input/fields.hpp"
#include "util/given_text.hpp"

namespace norikv::cli {
namespace {

class RowScanner {
 public:
  RowScanner(Text& text, Dialect dialect) : text_(text), dialect_(dialect) { row_.line = text.line(); }

  Row take() && {
    do {
      if (row_.cells.size() == max_fields)
        throw InputError{row_.line, fmt::format("the row has more than {} columns, which is the limit", max_fields)};
      std::string& cell = row_.cells.emplace_back();
      const bool is_quoted = dialect_.has_quotes && text_.peek() == '"';
      if (is_quoted) take_quoted(cell);
      if (dialect_.has_escapes) take_escaped(cell);
      while (!at_end_of_cell()) append(cell, text_.take(), "");
      row_.has_unquoted_tab |= !is_quoted && cell.contains('\t');
    } while (!text_.at_line_end() && text_.take() != Text::end);
    return std::move(row_);
  }

 private:
  bool at_end_of_cell() { return text_.peek() == dialect_.delimiter || text_.at_line_end(); }

  void append(std::string& cell, int byte, std::string_view hint) {
    if (++bytes_ > max_record_bytes) {
      throw InputError{
          row_.line, fmt::format("the row is longer than {} MiB, which is the limit{}", max_record_bytes >> 20U, hint)};
    }
    cell += static_cast<char>(byte);
  }

  void take_escaped(std::string& cell) {
    while (!at_end_of_cell()) {
      append(cell, text_.take(), "");
      if (cell.back() == '\\' && text_.peek() != Text::end) append(cell, text_.take(), "");
    }
    std::optional<std::string> bytes = unescaped(cell, dialect_.delimiter);
    if (!bytes) {
      throw InputError{row_.line, fmt::format("column {} has a backslash that is no escape: if backslashes are text in "
                                              "this file, pass --format raw-tsv",
                                              row_.cells.size())};
    }
    cell = std::move(*bytes);
  }

  void take_quoted(std::string& cell) {
    const std::uint64_t line = text_.line();
    const auto advice = [this] {
      return is_csv_delimiter(dialect_.delimiter) ? "a quote inside quotes is written twice"
                                                  : format_choices(dialect_.delimiter);
    };
    row_.has_quotes = true;
    text_.take();
    for (int byte = text_.take(); byte != '"' || text_.try_take("\""); byte = text_.take()) {
      if (byte == Text::end) throw InputError{line, fmt::format("a quote is never closed; {}", advice())};
      append(cell, byte, "; a closing quote may be missing");
    }
    if (at_end_of_cell()) return;
    const std::string where = text_.line() == line ? "" : fmt::format(" in line {}", text_.line());
    throw InputError{
        line, fmt::format("column {} continues after its closing quote{}; {}", row_.cells.size(), where, advice())};
  }

  Text& text_;
  const Dialect dialect_;
  Row row_;
  std::size_t bytes_ = 0;
};

}  // namespace

std::size_t Row::filled() const {
  return static_cast<std::size_t>(
      std::ranges::count_if(cells, [](const std::string& cell) { return !util::trimmed(cell).empty(); }));
}

bool Row::is_empty() const {
  return std::ranges::all_of(cells, &std::string::empty) || (cells.size() == 1 && !has_quotes && filled() == 0);
}

Row take_row(Text& text, Dialect dialect) { return RowScanner{text, dialect}.take(); }

std::optional<std::string> unescaped(std::string_view cell, char delimiter) {
  constexpr std::string_view letters = "\\'tnrbfv0\n";
  constexpr std::string_view meanings{"\\'\t\n\r\b\f\v\0\n", letters.size()};
  std::string bytes;
  if (cell == "\\N" || cell == "\\.") return bytes;
  for (std::size_t at = 0; at < cell.size(); ++at) {
    if (cell[at] != '\\') {
      bytes += cell[at];
    } else if (++at == cell.size()) {
      return std::nullopt;
    } else if (const std::size_t index = letters.find(cell[at]); index != std::string_view::npos) {
      bytes += meanings[index];
    } else if (cell[at] == delimiter) {
      bytes += delimiter;
    } else {
      const Parsed<std::string> byte = parse_hex(cell.substr(at + 1, 2));
      if (cell[at] != 'x' || !byte || byte->empty()) return std::nullopt;
      bytes += *byte;
      at += 2;
    }
  }
  return bytes;
}

std::string format_choices(char delimiter) {
  if (delimiter == '\t') {
    return "pass --format escaped-tsv for a file from `norikv get`, PostgreSQL's COPY or jq's @tsv, --format tsv if "
           "quotes enclose cells as in CSV, or --format raw-tsv to keep quotes and backslashes as they are";
  }
  return fmt::format(
      "pass --format escaped-tsv --delimiter '{0}' for a file from PostgreSQL's COPY, --format csv if quotes enclose "
      "cells, or --format raw-tsv --delimiter '{0}' to keep quotes and backslashes, as for a file from sqlite3 or psql "
      "-A",
      delimiter);
}

}  // namespace norikv::cli
