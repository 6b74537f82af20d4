#include "cli/input/dialect_check.hpp"

#include <algorithm>
#include <string>
#include <string_view>

#include <fmt/format.h>

#include "cli/arguments/parse.hpp"

namespace norikv::cli {
namespace {

constexpr std::string_view may_be_escapes = R"(every backslash may be an escape, such as \n)";

bool has_backslash(std::string_view cell) { return cell.contains('\\'); }

bool has_backslash_as_text(const Row& row) {
  return std::ranges::any_of(row.cells,
                             [](const std::string& cell) { return has_backslash(cell) && !unescaped(cell); });
}

/// Whether a later row rules out a refusal. Looks no further than a row may be long, so that the memory stays bounded.
bool has_backslash_as_text_ahead(Text& text, const TableLayout& table) {
  return text.look_ahead([&text, &table] {
    for (std::size_t bytes = 0; bytes < max_record_bytes && text.peek() != Text::end; text.take()) {
      const Row row = take_row(text, {table.dialect.delimiter, false});
      // A row with more columns may have an escaped delimiter.
      if (row.cells.size() == table.columns && has_backslash_as_text(row)) return true;
      for (const std::string& cell : row.cells) bytes += cell.size() + 1;
    }
    return false;
  });
}

bool is_end_of_dump(const Row& row) { return row.cells.size() == 1 && row.cells.front() == "\\."; }

}  // namespace

void DialectCheck::on_row(const Row& row) {
  if (row.cells.size() != table_.columns) {
    explain_wrong_columns(row);
    return;
  }
  if (row.has_quotes) throw ambiguity(row.line, "a cell is in quotes, which may be part of its text");
  check_key(row);
  check_escapes(row);
}

void DialectCheck::on_end() const {
  if (first_escape_line_ && !backslashes_are_text_) throw ambiguity(*first_escape_line_, may_be_escapes);
}

/// The reader refuses such a row in any case. If escapes are the likely cause, this gives the better message.
void DialectCheck::explain_wrong_columns(const Row& row) const {
  if (is_end_of_dump(row)) throw ambiguity(row.line, "the line \\. is no entry, but the end of a dump");
  const auto ends_with_backslash = [](const std::string& cell) { return cell.ends_with('\\'); };
  if (row.cells.size() > table_.columns && std::any_of(row.cells.begin(), row.cells.end() - 1, ends_with_backslash))
    throw ambiguity(row.line, "the row has too many columns, and a backslash may escape a delimiter");
}

/// Such a key is ambiguous even if the values show that their backslashes are text.
void DialectCheck::check_key(const Row& row) const {
  if (table_.dialect.delimiter != '\t' || !table_.header.empty()) return;
  const std::string& key = row.cells[table_.key.index];
  if (has_backslash(key) && printable(unescaped(key).value_or("")) == key)
    throw ambiguity(row.line, "the key may have an escape, as `norikv get` writes it");
}

/// One backslash that is no escape shows that the program which wrote the file does not escape.
void DialectCheck::check_escapes(const Row& row) {
  backslashes_are_text_ = backslashes_are_text_ || has_backslash_as_text(row);
  if (backslashes_are_text_ || first_escape_line_ || !entry_has_backslash(row)) return;
  first_escape_line_ = row.line;
  if (!options_.is_pipe) return;
  backslashes_are_text_ = has_backslash_as_text_ahead(text_, table_);
  if (!backslashes_are_text_) throw ambiguity(row.line, may_be_escapes);
}

bool DialectCheck::entry_has_backslash(const Row& row) const {
  if (options_.whole_record) return std::ranges::any_of(row.cells, has_backslash);
  return has_backslash(row.cells[table_.key.index]) || (table_.value && has_backslash(row.cells[table_.value->index]));
}

InputError DialectCheck::ambiguity(std::uint64_t line, std::string_view finding) const {
  return {line, fmt::format("{}: {}", finding, format_choices(table_.dialect.delimiter))};
}

}  // namespace norikv::cli
