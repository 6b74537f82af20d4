#include "cli/input/table_layout.hpp"

#include <algorithm>
#include <map>
#include <utility>

#include <fmt/format.h>

#include "cli/arguments/parse.hpp"

namespace norikv::cli {
namespace {

/// How far down the header is searched. Titles of reports have a few lines.
constexpr int max_title_lines = 20;

/// The rows that the next line begins, by delimiter.
using Readings = std::map<char, Row>;

Dialect dialect_of(char delimiter, const InputOptions& options) {
  const bool has_escapes = options.format == FileFormat::escaped_tsv;
  return {delimiter, !has_escapes && options.format != FileFormat::raw_tsv, has_escapes};
}

/// The delimiters that are possible. Takes the line in which a spreadsheet names one.
std::string take_delimiters(Text& text, const InputOptions& options) {
  std::string delimiters = ",;\t|";
  const std::string line = next_line(text);
  const bool may_be_spreadsheet = options.format != FileFormat::escaped_tsv && options.format != FileFormat::raw_tsv;
  for (const char delimiter : may_be_spreadsheet ? delimiters : "") {
    const std::string named = std::string{"sep="} + delimiter;
    if (!equal_but_for_case(line, named) && !equal_but_for_case(line, '"' + named + '"')) continue;
    if (delimiter == '\t' && !options.has_header && !options.format)
      throw InputError{text.line(), "the line may name the delimiter, or be an entry: " + format_choices('\t')};
    text.try_take(line);
    delimiters = delimiter;
  }
  if (options.delimiter) return {*options.delimiter};
  return options.format && options.format != FileFormat::csv ? "\t" : delimiters;
}

/// Leaves out the delimiters with which the line is no valid row, and stores the error of the likeliest one.
Readings read_ahead(Text& text, const std::string& delimiters, const InputOptions& options,
                    std::optional<InputError>& error) {
  Readings readings;
  for (const char delimiter : delimiters) {
    try {
      readings.emplace(delimiter, text.look_ahead([&] { return take_row(text, dialect_of(delimiter, options)); }));
    } catch (InputError& wrong) {
      const std::string line = next_line(text);
      const bool is_likelier =
          line.contains(delimiter) && (delimiter == '\t' || line.find_first_of(",;\t") == std::string::npos);
      if (!error || is_likelier) error = std::move(wrong);
    }
  }
  return readings;
}

bool is_blank(const Readings& readings) {
  return std::ranges::any_of(readings, [](const auto& reading) { return reading.second.filled() == 0; });
}

void skip_line(Text& text) {
  const std::uint64_t line = text.line();
  for (std::size_t bytes = 0; !text.at_line_end(); text.take()) {
    if (++bytes <= max_record_bytes) continue;
    throw InputError{line, fmt::format("the line is longer than {} MiB, which is the limit", max_record_bytes >> 20U)};
  }
}

std::optional<Field> find_column(Part part, const Row& row, const InputOptions& options) {
  if (auto field = find_field(part, row.cells, options, row.line)) return field;
  for (const std::string& name : row.cells) {
    if (!equal_but_for_case(trimmed(name), field_name(part, options))) continue;
    throw InputError{row.line, fmt::format("the column {0} has white space around its name, and cells are never "
                                           "trimmed: remove it from all rows, or keep it with --{1}-field {0}",
                                           in_quotes(name), to_string(part))};
  }
  return std::nullopt;
}

/// The layout, if the row is the header.
std::optional<TableLayout> layout_of_header(const Row& row, Dialect dialect, const InputOptions& options) {
  const std::optional<Field> key = find_column(Part::key, row, options);
  if (!key) return std::nullopt;
  TableLayout layout{dialect, row.cells, row.cells.size(), row.cells.size(), *key};
  if (options.reads_value_field()) layout.value = find_column(Part::value, row, options);
  if (options.reads_value_field() && !layout.value) return std::nullopt;
  if (layout.value) layout.base64_mark = find_base64_mark(row.cells, *layout.value, options);
  if (layout.base64_mark == key->index) layout.base64_mark.reset();
  while (layout.named_columns > 0 && row.cells[layout.named_columns - 1].empty()) --layout.named_columns;
  layout.dialect_is_known = row.has_quotes;
  return layout;
}

/// What is wrong if the search ends without a header, as far as the next line shows it.
std::optional<InputError> explain_line(Text& text, const Readings& readings, const InputOptions& options) {
  const std::string line = next_line(text);
  if (text.line() > 1 && (line.starts_with("{\"") || line.starts_with("[{") || line == "[" || line == "{")) {
    return InputError{
        text.line(),
        fmt::format("JSON begins here, after other text: remove that, or pass --skip-lines {}", text.line() - 1)};
  }
  for (const auto& [delimiter, row] : readings) {
    if (row.cells.size() == 1 || !find_column(Part::key, row, options)) continue;
    return InputError{
        row.line,
        fmt::format(
            "the header {} has no column {}: name that of the values with --value-field, or pass --whole-record",
            in_quotes(line), shown_field(Part::value, options))};
  }
  return std::nullopt;
}

InputError no_header(std::uint64_t line, const std::string& text, const InputOptions& options) {
  const std::string value = !options.reads_value_field() ? "" : " and a column " + shown_field(Part::value, options);
  const bool may_have_escapes = !options.format && text.contains('\t');
  const char* const format = may_have_escapes ? " (for PostgreSQL's COPY or jq's @tsv, with --format escaped-tsv)" : "";
  return {line,
          fmt::format("no header has a column {}{}; the table begins with {}: if that is an entry, pass --no-header{}; "
                      "otherwise name the columns with --key-field{}",
                      shown_field(Part::key, options), value, in_quotes(text), format,
                      !options.reads_value_field() ? "" : " and --value-field")};
}

std::optional<TableLayout> take_header(Text& text, const std::string& delimiters, const InputOptions& options) {
  std::optional<InputError> missing;
  std::optional<InputError> explained;
  std::string note;
  std::map<char, std::uint64_t> like_entry;  // by delimiter, the first line that has several cells
  for (int titles = 0; titles <= max_title_lines; skip_line(text)) {
    text.skip_line_ends();
    if (text.peek() == Text::end) break;
    std::optional<InputError> ignored;
    const Readings readings = read_ahead(text, delimiters, options, ignored);
    if (is_blank(readings)) continue;
    for (const auto& [delimiter, row] : readings) {
      std::optional<TableLayout> layout = layout_of_header(row, dialect_of(delimiter, options), options);
      if (layout && like_entry.contains(delimiter)) {
        throw InputError{like_entry[delimiter],
                         fmt::format("this line could be an entry, but line {} looks like the header: pass "
                                     "--skip-lines {} to begin there, or --no-header if all lines are entries",
                                     row.line, row.line - 1)};
      }
      if (row.filled() > 1) like_entry.try_emplace(delimiter, row.line);
      if (!layout) continue;
      if (titles > 0) layout->note = fmt::format("the header is in line {}; skipped the title {}", row.line, note);
      (void)take_row(text, layout->dialect);
      return layout;
    }
    if (!explained && options.reads_value_field()) explained = explain_line(text, readings, options);
    if (titles++ > 0) continue;
    note = in_quotes(next_line(text));
    missing = no_header(text.line(), next_line(text), options);
  }
  if (missing) throw explained.value_or(*missing);
  return std::nullopt;
}

Field numbered_column(Part part, const Row& row, const InputOptions& options) {
  const std::string number = given_field(part, options).value_or(part == Part::key ? "1" : "2");
  const Parsed<std::uint32_t> column = parse_number(number, 1, static_cast<std::uint32_t>(row.cells.size()));
  if (column) return {*column - 1, is_given_in_base64(part, options)};
  throw InputError{row.line, fmt::format("the row has no column for the {}: without a header its columns are "
                                         "numbered 1 to {}; see --{}-field and --delimiter",
                                         to_string(part), row.cells.size(), to_string(part))};
}

/// A row with a tab can be valid TSV without quoting, even if its quotes rule out TSV with quoting.
void refuse_tab_as_text(const Readings& readings, const std::string& delimiters) {
  if (!delimiters.contains('\t') || readings.contains('\t')) return;
  for (const auto& [delimiter, row] : readings) {
    if (row.cells.size() == 1 || !row.has_unquoted_tab) continue;
    throw InputError{row.line,
                     fmt::format("the delimiter could be '{0}' or tab: for '{0}' use --delimiter; otherwise {1}",
                                 delimiter, format_choices('\t'))};
  }
}

/// The delimiter is the only one that splits the first row.
TableLayout layout_of_first_row(const Readings& readings, const InputOptions& options) {
  const auto splits = [](const auto& reading) { return reading.second.cells.size() > 1; };
  auto chosen = std::ranges::find_if(readings, splits);
  if (chosen == readings.end()) {
    chosen = readings.contains(',') ? readings.find(',') : readings.begin();
  } else if (const auto other = std::find_if(std::next(chosen), readings.end(), splits); other != readings.end()) {
    const auto name = [](char delimiter) { return delimiter == '\t' ? "tab" : fmt::format("'{}'", delimiter); };
    throw InputError{chosen->second.line, fmt::format("the delimiter could be {} or {}: name it with --delimiter",
                                                      name(chosen->first), name(other->first))};
  }
  const Row& row = chosen->second;
  TableLayout layout{dialect_of(chosen->first, options), {}, row.cells.size(), row.cells.size()};
  layout.key = numbered_column(Part::key, row, options);
  if (options.reads_value_field()) layout.value = numbered_column(Part::value, row, options);
  if (options.reads_value_field() && !options.value_field)
    layout.named_columns = std::max<std::size_t>(2, layout.key.index + 1);
  layout.dialect_is_known = false;
  return layout;
}

/// Whether the line is a row of entries only with a delimiter that gave an error. It is, if the other delimiters split
/// it into too few cells.
bool hides_error(const Readings& readings, const InputOptions& options) {
  return std::ranges::all_of(readings, [&options](const auto& reading) {
    const Row& row = reading.second;
    return row.cells.size() == 1 && !row.is_empty() && options.reads_value_field() && !options.value_field;
  });
}

std::optional<TableLayout> find_first_row(Text& text, const std::string& delimiters, const InputOptions& options) {
  for (text.skip_line_ends(); text.peek() != Text::end; text.skip_line_ends()) {
    std::optional<InputError> error;
    const Readings readings = read_ahead(text, delimiters, options, error);
    if (error && hides_error(readings, options)) throw std::move(*error);
    if (!options.format) refuse_tab_as_text(readings, delimiters);
    const auto is_empty = [&options](const auto& reading) { return is_skipped(reading.second, options); };
    if (std::ranges::none_of(readings, is_empty)) return layout_of_first_row(readings, options);
    skip_line(text);
  }
  return std::nullopt;
}

}  // namespace

bool is_skipped(const Row& row, const InputOptions& options) {
  const bool may_be_from_get =
      options.format == FileFormat::escaped_tsv && !options.has_header && row.cells.size() == 2;
  return row.is_empty() && !may_be_from_get;
}

std::string next_line(Text& text) {
  return text.look_ahead([&text] {
    constexpr std::size_t max_bytes = 256;  // more than a message shows
    std::string line;
    while (line.size() < max_bytes && !text.at_line_end()) line += static_cast<char>(text.take());
    return line;
  });
}

std::optional<TableLayout> take_layout(Text& text, const InputOptions& options) {
  text.skip_line_ends();
  const std::string delimiters = take_delimiters(text, options);
  std::optional<TableLayout> layout =
      options.has_header ? take_header(text, delimiters, options) : find_first_row(text, delimiters, options);
  if (!layout) return layout;
  const bool is_from_spreadsheet = delimiters.size() == 1 && !options.delimiter;  // it has a line "sep="
  layout->dialect_is_known |= options.format || is_from_spreadsheet || is_csv_delimiter(layout->dialect.delimiter);
  if (layout->value && layout->value->index == layout->key.index && !(options.key_field && options.value_field))
    throw InputError{text.line(), "key and value would be the same column: give both --key-field and --value-field"};
  return layout;
}

}  // namespace norikv::cli
