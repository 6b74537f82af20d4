#include "cli/input/dialect_check.hpp"

#include <algorithm>
#include <string>
#include <string_view>

#include "cli/arguments/parse.hpp"

namespace norikv::cli {
namespace {

bool has_backslash(std::string_view cell) { return cell.find('\\') != std::string_view::npos; }

bool has_backslash_as_text(const Row& row) {
  return std::ranges::any_of(row.cells,
                             [](const std::string& cell) { return has_backslash(cell) && !unescaped(cell); });
}

/// Whether a later row rules out a refusal. Looks no further than a row may be long, so that the memory stays bounded.
bool has_backslash_as_text_ahead(Text& text, char delimiter) {
  return text.look_ahead([&text, delimiter] {
    for (std::size_t bytes = 0; bytes < max_record_bytes && text.peek() != Text::end; text.take()) {
      const Row row = take_row(text, {delimiter, false});
      if (has_backslash_as_text(row)) return true;
      for (const std::string& cell : row.cells) bytes += cell.size() + 1;
    }
    return false;
  });
}

bool is_end_of_dump(const Row& row) { return row.cells.size() == 1 && row.cells.front() == "\\."; }

bool has_null(const Row& row) { return std::ranges::count(row.cells, "\\N") > 0; }

}  // namespace

void DialectCheck::on_row(const Row& row) {
  if (row.cells.size() != table_.columns) {
    explain_wrong_columns(row);
    return;
  }
  check_quotes(row);
  check_key(row);
  check_escapes(row);
  if (options_.is_pipe) may_refuse_ = false;
}

std::optional<InputError> DialectCheck::warning() const {
  if (warning_ || !first_escape_line_ || backslashes_are_text_) return warning_;
  return InputError{*first_escape_line_, "backslashes are kept as text, but they may be escapes, such as \\n: " +
                                             format_choices(table_.dialect.delimiter)};
}

/// The reader refuses such a row in any case. If escapes are the likely cause, this gives the better message.
void DialectCheck::explain_wrong_columns(const Row& row) const {
  const std::string choices = format_choices(table_.dialect.delimiter);
  if (is_end_of_dump(row)) throw InputError{row.line, "the line \\. is no entry, but the end of a dump: " + choices};
  const auto ends_with_backslash = [](const std::string& cell) { return cell.ends_with('\\'); };
  if (row.cells.size() > table_.columns && std::any_of(row.cells.begin(), row.cells.end() - 1, ends_with_backslash))
    throw InputError{row.line, "the row has too many columns, and a backslash may escape a delimiter: " + choices};
}

void DialectCheck::check_quotes(const Row& row) {
  if (!row.has_quotes) return;
  const char delimiter = table_.dialect.delimiter;
  // Most programs that write tabs do not quote, so dropping these quotes would usually be wrong.
  if (delimiter == '\t')
    throw InputError{row.line, "a cell is in quotes, which may be part of its text: " + format_choices(delimiter)};
  if (warning_) return;
  warning_ = {row.line,
              "the quotes around a cell are dropped, but they may be part of its text: " + format_choices(delimiter)};
}

void DialectCheck::check_key(const Row& row) {
  if (warning_ || table_.dialect.delimiter != '\t' || !table_.header.empty()) return;
  const std::string& key = row.cells[table_.key.index];
  if (!has_backslash(key) || printable(unescaped(key).value_or("")) != key) return;
  warning_ = {row.line,
              "the key is kept as it is, but may have an escape, as `norikv get` writes it in keys but not in values: "
              "export with get --json, or " +
                  format_choices('\t')};
}

/// One backslash that is no escape shows that the program which wrote the file does not escape.
void DialectCheck::check_escapes(const Row& row) {
  backslashes_are_text_ = backslashes_are_text_ || has_backslash_as_text(row);
  if (backslashes_are_text_) return;
  if (!first_escape_line_ && entry_has_backslash(row)) first_escape_line_ = row.line;
  has_export_mark_ = has_export_mark_ || has_null(row) || is_end_of_dump(row);
  if (!first_escape_line_ || !has_export_mark_ || !may_refuse_) return;
  if (!has_backslash_as_text_ahead(text_, table_.dialect.delimiter)) {
    throw InputError{*first_escape_line_,
                     "every backslash may be an escape, such as \\n: " + format_choices(table_.dialect.delimiter)};
  }
  backslashes_are_text_ = true;
}

bool DialectCheck::entry_has_backslash(const Row& row) const {
  if (options_.whole_record) return std::ranges::any_of(row.cells, has_backslash);
  return has_backslash(row.cells[table_.key.index]) || (table_.value && has_backslash(row.cells[table_.value->index]));
}

}  // namespace norikv::cli
