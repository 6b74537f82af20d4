#pragma once

#include <functional>
#include <optional>
#include <string>

#include "cli/input/dialect_check.hpp"
#include "cli/input/fields.hpp"
#include "cli/input/json_reader.hpp"
#include "cli/input/table_layout.hpp"

namespace norikv::cli {

/// Reads the entries of a file in any format, and checks them against the limits of the client. Holds one entry at a
/// time, and does no I/O of its own. The constructor and `next` throw `InputError`, and what `read` throws.
class EntryReader {
 public:
  EntryReader(ReadBytes read, InputOptions options);
  EntryReader(const EntryReader&) = delete;
  EntryReader& operator=(const EntryReader&) = delete;

  [[nodiscard]] std::optional<Record> next();
  /// What was skipped above the header, or that options were ignored; empty if neither.
  [[nodiscard]] const std::string& note() const { return note_; }
  /// Whether each line is taken for a key only because no option says otherwise.
  [[nodiscard]] bool is_guessed_list() const { return has_key_per_line_ && !options_.format && !options_.base64; }
  /// As in `Text`.
  [[nodiscard]] bool has_line(const std::function<bool()>& has_bytes) { return text_.has_line(has_bytes); }

 private:
  struct Source;
  EntryReader(Source source, InputOptions options);
  static Source read_first_line(ReadBytes read);

  std::optional<Record> next_row();
  std::optional<Record> next_key();

  const LeftMark left_mark_;
  std::string note_;
  const InputOptions options_;
  Text text_;
  bool has_key_per_line_ = false;
  std::optional<JsonReader> json_;
  std::optional<TableLayout> table_;
  std::optional<DialectCheck> dialect_check_;
};

}  // namespace norikv::cli
