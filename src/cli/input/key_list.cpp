#include "cli/input/key_list.hpp"

#include <algorithm>
#include <array>
#include <span>
#include <string_view>
#include <utility>

#include <fmt/format.h>
#include <nlohmann/json.hpp>

#include "cli/arguments/parse.hpp"
#include "cli/input/row.hpp"

namespace norikv::cli {
namespace {

/// What the line looks like, and what to do then; empty for an ordinary key.
std::pair<std::string_view, std::string_view> look_of(const Record& line) {
  std::string_view text = trimmed(line.key);
  if (text.size() > 1 && text.ends_with(',')) text.remove_suffix(1);
  const auto has = [&line](std::string_view part) { return line.key.contains(part); };
  const bool is_string =
      text.size() > 1 && text.starts_with('"') && text.ends_with('"') && !has("\",\"") && !has("\";\"");
  const bool is_array = text == "[" || (text.starts_with('[') && text.ends_with(']'));
  if (has("\t")) return {"a row of a table", "pass --format tsv with --no-header or --key-field NAME"};
  if (is_string || is_array) return {"JSON", "pass --format json"};
  if (has(",") || has(";") || has("|"))
    return {"a row of a table", "pass --format csv with --no-header or --key-field NAME"};
  return {};
}

/// Whether it is the line that psql and similar programs draw below a header.
bool is_rule(const Record& line) {
  return line.key.contains("---") && line.key.find_first_not_of("-+| ") == std::string::npos;
}

bool has_space(const Record& line) { return line.key.contains(' '); }

/// Returns no cells if the line is not a valid row.
std::vector<std::string> split_row(const std::string& line, Dialect dialect) {
  try {
    Text text{bytes_of(line), Encoding::bytes};
    return take_row(text, dialect).cells;
  } catch (const InputError&) {
    return {};
  }
}

/// The strings and numbers of a line of JSON, which may be an element of a longer array.
std::vector<std::string> json_scalars(std::string_view line) {
  if (line.ends_with(',')) line.remove_suffix(1);
  std::vector<std::string> scalars;
  for (const nlohmann::json& value : nlohmann::json::parse(line, nullptr, false)) {
    if (value.is_string()) scalars.push_back(value.get<std::string>());
    if (value.is_number()) scalars.push_back(value.dump());
  }
  return scalars;
}

/// Spreadsheets and web pages add no-break spaces.
constexpr std::array<std::string_view, 5> spaces{" ", "\t", "\r", "\n", "\xc2\xa0"};

bool begins_with_space(std::string_view key) {
  return std::ranges::any_of(spaces, [key](std::string_view space) { return key.starts_with(space); });
}

bool ends_with_space(std::string_view key) {
  return std::ranges::any_of(spaces, [key](std::string_view space) { return key.ends_with(space); });
}

}  // namespace

std::set<std::string> cells_of(const std::string& line) {
  std::set<std::string> cells;
  const auto add = [&cells](const std::vector<std::string>& found) {
    for (const std::string& cell : found) cells.emplace(trimmed(cell));
  };
  add({line});
  add(json_scalars(trimmed(line)));
  constexpr std::string_view usual_delimiters = ",;|\t";
  const std::string_view delimiters = line.find_first_of(usual_delimiters) == line.npos ? " " : usual_delimiters;
  for (const char delimiter : delimiters) {
    const std::vector<std::string> row = split_row(line, {.delimiter = delimiter});
    // A quote may be text, or may be closed in a later line.
    add(row.empty() ? split_row(line, {.delimiter = delimiter, .has_quotes = false}) : row);
  }
  cells.erase(line);
  cells.erase("");
  return cells;
}

std::optional<InputError> doubt_about_list(const std::vector<Record>& first_lines, std::string_view finding) {
  const auto doubt = [finding](const Record& line, std::string_view look, std::string_view advice) {
    return InputError{line.line,
                      fmt::format("{} looks like {}, and {}: {}, or pass --format lines if each line is a key",
                                  in_quotes(line.key), look, finding, advice)};
  };
  if (const auto rule = std::ranges::find_if(first_lines, is_rule); rule != first_lines.end())
    return doubt(*rule, "part of a drawn table", "print only the keys, as with psql -At");
  const auto is_odd = [](const Record& line) { return !look_of(line).first.empty(); };
  const auto odd = std::ranges::find_if(first_lines, is_odd);
  // A table may have a title, and lines that continue a cell.
  if (odd != first_lines.end() &&
      (odd == first_lines.begin() || 2 * std::ranges::count_if(first_lines, is_odd) >= std::ssize(first_lines))) {
    const auto [look, advice] = look_of(*odd);
    return doubt(*odd, look, advice);
  }
  // Spaces are common in a title, so the first line counts only if there is no other.
  const auto rows = std::span{first_lines}.subspan(first_lines.size() > 1 ? 1 : 0);
  if (rows.empty() || 2 * std::ranges::count_if(rows, has_space) < std::ssize(rows)) return std::nullopt;
  const auto has_inner_space = [](const Record& line) { return trimmed(line.key).contains(' '); };
  if (const auto row = std::ranges::find_if(rows, has_inner_space); row != rows.end())
    return doubt(*row, "a row of a table with spaces", "keep only the keys, as with awk '{print $1}'");
  return doubt(*std::ranges::find_if(rows, has_space), "a key with white space around it", "remove the white space");
}

void PaddedKeys::add(const Record& record) {
  if (!begins_with_space(record.key) && !ends_with_space(record.key)) return;
  if (count_++ == 0) first_ = record;
}

std::optional<InputError> PaddedKeys::note(std::string_view consequence) const {
  if (count_ == 0) return std::nullopt;
  const std::string others = count_ == 1 ? "" : fmt::format(" ({} keys have white space around them)", count_);
  return InputError{
      first_.line,
      fmt::format("{} {} with white space, which is part of the key, so the key without it {}{}", in_quotes(first_.key),
                  ends_with_space(first_.key) ? "ends" : "begins", consequence, others)};
}

}  // namespace norikv::cli
