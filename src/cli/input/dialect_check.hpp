#pragma once

#include <cstdint>
#include <optional>

#include "cli/input/table_layout.hpp"

namespace norikv::cli {

/// Watches the rows of a table whose dialect is only guessed, for signs that its writer meant other values. These give
/// a warning. Only a file with the marks of a database export is refused, and only while nothing of it has been used.
///
/// Such a file has a cell `\N` or a line `\.`, and each of its backslashes could be an escape. The check reads up to
/// `max_record_bytes` ahead to decide that. A pipe is stored as it arrives, so it is refused for `\N` only in its first
/// row. A later `\N` stays text, with the warning.
class DialectCheck {
 public:
  DialectCheck(Text& text, const TableLayout& table, const InputOptions& options)
      : text_(text), table_(table), options_(options) {}

  /// Takes each row that is not empty. Throws an `InputError` to refuse the file.
  void on_row(const Row& row);
  /// For the rows so far. A later backslash that is no escape withdraws a warning about escapes.
  [[nodiscard]] std::optional<InputError> warning() const;

 private:
  void explain_wrong_columns(const Row& row) const;
  void check_quotes(const Row& row);
  void check_key(const Row& row);
  void check_escapes(const Row& row);
  [[nodiscard]] bool entry_has_backslash(const Row& row) const;

  Text& text_;
  const TableLayout& table_;
  const InputOptions& options_;
  std::optional<InputError> warning_;
  std::optional<std::uint64_t> first_escape_line_;
  bool backslashes_are_text_ = false;
  bool has_export_mark_ = false;
  bool may_refuse_ = true;
};

}  // namespace norikv::cli
