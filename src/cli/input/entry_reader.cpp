#include "cli/input/entry_reader.hpp"

#include <algorithm>
#include <array>
#include <utility>

#include <fmt/format.h>

#include "cli/arguments/parse.hpp"
#include "cli/input/left_entries.hpp"
#include "util/given_text.hpp"

namespace norikv::cli {
namespace {

bool has_table_options(const InputOptions& options) { return options.delimiter || !options.has_header; }

/// Whether the text begins with an array, or with an object and not with a key such as "{user}:1".
bool begins_like_json(Text& text) {
  return text.look_ahead([&text] {
    constexpr int max_white_space = 4096;
    std::string start;
    for (int taken = 0; taken < max_white_space && start.size() < 2 && text.peek() != Text::end; ++taken) {
      const auto byte = static_cast<char>(text.take());
      if (!util::white_space.contains(byte)) start += byte;
    }
    return start.find_first_of("{[") == 0 && (start.size() == 1 || start.find_first_of("{}[]\"'", 1) == 1);
  });
}

/// Read as a list of keys, a table or JSON would make `del` succeed without removing anything.
void refuse_entries_as_keys(Text& text) {
  text.skip_line_ends();
  const std::string line = next_line(text);
  bool names_key = false;
  for (std::size_t begin = 0, end = 0; begin < line.size(); begin = end + 1) {
    end = std::min(line.find_first_of(",;\t|\"", begin), line.size());
    names_key |= equal_but_for_case(line.substr(begin, end - begin), "key");
  }
  if (!names_key && !begins_like_json(text)) return;
  throw InputError{text.line(), fmt::format("{} may not be a key: pass --format csv, tsv or json to read the file's "
                                            "keys, or --format lines if each line is a key",
                                            in_quotes(line))};
}

void refuse_inner_mark(std::string_view start, std::uint64_t line, const InputOptions& options) {
  if (!start.starts_with(byte_order_mark) || options.encoding == Encoding::bytes) return;
  throw InputError{line, "the line begins with a byte-order mark, as if files had been joined: read them one by one"};
}

/// Whether two names of columns mean the same.
bool is_same_name(std::string_view one, std::string_view other) {
  const auto stem = [](std::string_view name) {
    constexpr std::string_view suffix = "_base64";
    const std::size_t length = name.size() - std::min(name.size(), suffix.size());
    return equal_but_for_case(name.substr(length), suffix) ? name.substr(0, length) : name;
  };
  return equal_but_for_case(stem(util::trimmed(one)), stem(util::trimmed(other)));
}

/// Whether the row names the columns of key and value, in any order. One name alone could be data, so if only one
/// column is read, the row must have all names.
bool is_like_header(const Row& row, const TableLayout& table) {
  if (table.header.empty()) return false;
  const auto names = [&](Field field) {
    return std::ranges::any_of(row.cells,
                               [&](const std::string& cell) { return is_same_name(cell, table.header[field.index]); });
  };
  if (!names(table.key)) return false;
  if (table.value && table.value->index != table.key.index) return names(*table.value);
  return std::ranges::is_permutation(row.cells, table.header, is_same_name);
}

/// Recognises the count below a table: "(2 rows)" from psql in any language, or "(2 rows affected)" from sqlcmd.
void refuse_footer(const Row& row, const TableLayout& table, const InputOptions& options) {
  if (row.cells.size() != 1) return;
  const std::string_view line = util::trimmed(row.cells.front());
  if (!line.starts_with('(') || !line.ends_with(')') || line.find_first_of("0123456789") != 1) return;
  // In a table of one column the line is a valid row. psql writes a footer only below a header, and without quotes.
  const bool may_be_key = options.keys_only || table.header.empty() || row.has_quotes || !line.contains(' ');
  if (table.columns == 1 && may_be_key) return;
  throw InputError{row.line, fmt::format("{} looks like a footer, and is no entry: remove that line, which psql omits "
                                         "with -P footer=off",
                                         in_quotes(line))};
}

std::string advice_for_wrong_columns(const Row& row, const TableLayout& table) {
  const char* const rule = table.dialect.has_quotes    ? "must be in quotes"
                           : table.dialect.has_escapes ? "needs an escape"
                                                       : "needs another format, such as CSV";
  return fmt::format("{}a cell that contains {} {}", row.cells.size() == 1 ? "remove a footer or a comment; " : "",
                     row.cells.size() < table.columns ? "a line break" : "the delimiter", rule);
}

void check_row(const Row& row, const TableLayout& table) {
  const auto wrong = [&row](std::string message) { return InputError{row.line, std::move(message)}; };
  if (row.cells.size() != table.columns) {
    throw wrong(fmt::format("the row has {} column{}, but {} has {}: {}", row.cells.size(),
                            row.cells.size() == 1 ? "" : "s", table.header.empty() ? "the first row" : "the header",
                            table.columns, advice_for_wrong_columns(row, table)));
  }
  for (std::size_t column = table.named_columns; column < table.columns; ++column) {
    if (row.cells[column].empty()) continue;
    throw wrong(fmt::format("column {} is not empty: put a value that contains the delimiter in quotes, or {}",
                            column + 1,
                            table.header.empty() ? "choose its column with --value-field" : "give the column a name"));
  }
  if (is_like_header(row, table)) {
    throw wrong(
        "the row repeats the header, as if files had been joined: read them one by one, or pass --no-header and "
        "--skip-lines if it is an entry");
  }
}

bool is_at_lone_return(Text& text) {
  return text.peek() == '\r' && !text.look_ahead([&text] { return text.try_take("\r\n"); });
}

void check_sizes(const Record& record, const InputOptions& options) {
  const std::size_t key = options.prefix_bytes + record.key.size();
  const auto check = [&record](std::string_view what, std::size_t size, std::size_t limit, std::string_view advice) {
    if (size <= limit) return;
    throw InputError{record.line, fmt::format("{} {} bytes, and the limit is {}{}", what, size, limit, advice)};
  };
  check(options.prefix_bytes == 0 ? "the key has" : "the key and its prefix have", key, max_key_size, "");
  check("the value has", record.value.size(), max_value_size, "");
  check("key and value have", key + record.value.size(), options.entry_bytes,
        ", because NoriKV 0.1.0 can't read more after a restart: pass --allow-large if your server can");
}

/// The options for a file of --failed: only those that do not describe the file are kept.
InputOptions for_left_entries(const InputOptions& given) {
  return {.format = FileFormat::json,
          .keys_only = given.keys_only,
          .prefix_bytes = given.prefix_bytes,
          .entry_bytes = given.entry_bytes};
}

bool describes_file(const InputOptions& options) {
  return options.format.value_or(FileFormat::json) != FileFormat::json || options.encoding || options.key_field ||
         options.value_field || options.base64 || options.skip_lines > 0 || options.whole_record ||
         has_table_options(options);
}

}  // namespace

struct EntryReader::Source {
  ReadBytes read;  ///< From the first byte on.
  bool has_left_entries = false;
};

/// Looks at the bytes before they are decoded, because the encoding is among the options that may be wrong.
EntryReader::Source EntryReader::read_first_line(ReadBytes read) {
  std::string start;
  const auto may_be_left_entry = [&start] {
    return left_entry_start.starts_with(std::string_view{start}.substr(0, left_entry_start.size()));
  };
  std::size_t line_end = std::string::npos;
  while (line_end == std::string::npos && start.size() < max_record_bytes && may_be_left_entry()) {
    std::array<char, 4096> chunk{};
    const std::size_t count = read(chunk);
    if (count == 0) {
      read = bytes_of("");
      break;
    }
    start.append(chunk.data(), count);
    line_end = start.find('\n', start.size() - count);
  }
  const bool has_left_entries = is_left_entry(std::string_view{start}.substr(0, line_end));
  auto again = [start = std::move(start), offset = std::size_t{0},
                read = std::move(read)](std::span<char> buffer) mutable {
    if (offset == start.size()) return read(buffer);
    const std::size_t count = start.copy(buffer.data(), buffer.size(), offset);
    offset += count;
    return count;
  };
  return {std::move(again), has_left_entries};
}

EntryReader::EntryReader(ReadBytes read, InputOptions options)
    : EntryReader(read_first_line(std::move(read)), std::move(options)) {}

EntryReader::EntryReader(Source source, InputOptions options)
    : left_mark_(!describes_file(options)  ? LeftMark::optional
                 : source.has_left_entries ? LeftMark::required
                                           : LeftMark::forbidden),
      note_(left_mark_ == LeftMark::required
                ? "this is a file of --failed, so the options that describe a file are ignored"
                : ""),
      options_(source.has_left_entries ? for_left_entries(options) : std::move(options)),
      text_(std::move(source.read), options_.encoding) {
  if (options_.only_lf) text_.take_returns_as_text();
  while (text_.line() <= options_.skip_lines && text_.take() != Text::end) {
  }
  const bool is_open = !options_.format && !has_table_options(options_);
  const bool is_list = is_open && options_.keys_only && !options_.key_field;
  if (is_list) refuse_entries_as_keys(text_);
  if (is_list || options_.format == FileFormat::lines) {
    has_key_per_line_ = true;
  } else if (options_.format == FileFormat::json || options_.format == FileFormat::json_map ||
             (!options_.format && begins_like_json(text_))) {
    if (!options_.format && !options_.has_header) {
      throw InputError{text_.line(),
                       "the file begins like JSON, but --no-header is for tables: leave it out, or name the table's "
                       "format, which is --format escaped-tsv for a file from `norikv get`"};
    }
    json_.emplace(text_, options_, left_mark_);
  } else {
    table_ = take_layout(text_, options_);
    if (table_) note_ = table_->note;
    if (table_ && !table_->dialect_is_known) dialect_check_.emplace(text_, *table_, options_);
  }
}

std::optional<Record> EntryReader::next() {
  std::optional<Record> record = json_ ? json_->next() : has_key_per_line_ ? next_key() : next_row();
  if (record) check_sizes(*record, options_);
  return record;
}

std::optional<Record> EntryReader::next_row() {
  if (!table_) return std::nullopt;
  for (text_.skip_line_ends(); text_.peek() != Text::end; text_.skip_line_ends()) {
    const bool follows_return = text_.follows_return();
    const Row row = take_row(text_, table_->dialect);
    if (is_skipped(row, options_)) continue;
    refuse_footer(row, *table_, options_);
    if (row.cells.size() != table_->columns && (follows_return || is_at_lone_return(text_))) {
      throw InputError{row.line, fmt::format("the row has {} of {} columns, beside a carriage return: if that is part "
                                             "of a cell, as pandas may write it, pass --line-end lf",
                                             row.cells.size(), table_->columns)};
    }
    refuse_inner_mark(row.cells.front(), row.line, options_);
    if (dialect_check_) dialect_check_->on_row(row);
    check_row(row, *table_);
    const auto bytes = [&](Part part, Field field) {
      return field_bytes(row.cells[field.index], part, field, options_, row.line);
    };
    Record record{bytes(Part::key, table_->key), {}, row.line};
    if (record.key.empty()) throw InputError{row.line, "the cell of the key is empty"};
    if (std::optional<Field> field = table_->value) {
      if (const auto mark = table_->base64_mark) field = with_base64_mark(*field, row.cells[*mark], options_, row.line);
      record.value = bytes(Part::value, *field);
    }
    if (options_.whole_record)
      record.value = row_as_json(table_->header, std::span{row.cells}.first(table_->named_columns), row.line);
    return record;
  }
  if (dialect_check_) dialect_check_->on_end();
  return std::nullopt;
}

std::optional<Record> EntryReader::next_key() {
  text_.skip_line_ends();
  if (text_.peek() == Text::end) return std::nullopt;
  const std::uint64_t line = text_.line();
  std::string key;
  while (!text_.at_line_end()) {
    key += static_cast<char>(text_.take());
    if (key.size() > max_record_bytes)
      throw InputError{line, fmt::format("the line is longer than a key, which has at most {} bytes", max_key_size)};
  }
  refuse_inner_mark(key, line, options_);
  const Field field{0, is_given_in_base64(Part::key, options_)};
  return Record{field_bytes(std::move(key), Part::key, field, options_, line), {}, line};
}

}  // namespace norikv::cli
