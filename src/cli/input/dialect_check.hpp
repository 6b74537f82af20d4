#pragma once

#include <cstdint>
#include <optional>
#include <string_view>

#include "cli/input/table_layout.hpp"

namespace norikv::cli {

/// Refuses a table whose dialect is not known if its writer may have meant other values: one with a cell in quotes, or
/// with a backslash in an entry while each backslash of the table could be an escape.
///
/// A file is read to its end before it is used, so any of its rows can show that backslashes are text. A pipe is stored
/// as it arrives, so the check looks for such a row at once, up to `max_record_bytes` ahead.
class DialectCheck {
 public:
  DialectCheck(Text& text, const TableLayout& table, const InputOptions& options)
      : text_(text), table_(table), options_(options) {}

  /// Takes each row that is not empty. Throws an `InputError` to refuse the file.
  void on_row(const Row& row);
  /// Throws likewise.
  void on_end() const;

 private:
  void explain_wrong_columns(const Row& row) const;
  void check_key(const Row& row) const;
  void check_escapes(const Row& row);
  [[nodiscard]] bool entry_has_backslash(const Row& row) const;
  [[nodiscard]] InputError ambiguity(std::uint64_t line, std::string_view finding) const;

  Text& text_;
  const TableLayout& table_;
  const InputOptions& options_;
  std::optional<std::uint64_t> first_escape_line_;
  bool backslashes_are_text_ = false;
};

}  // namespace norikv::cli
