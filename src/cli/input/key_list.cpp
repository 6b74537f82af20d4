#include "cli/input/key_list.hpp"

#include <algorithm>
#include <string_view>
#include <utility>

#include <fmt/format.h>

#include "cli/arguments/parse.hpp"

namespace norikv::cli {
namespace {

/// What the line looks like, and the options for that; empty for an ordinary key.
std::pair<std::string_view, std::string_view> look_of(const Record& line) {
  std::string_view text = trimmed(line.key);
  if (text.size() > 1 && text.ends_with(',')) text.remove_suffix(1);
  const auto has = [&line](std::string_view part) { return line.key.find(part) != std::string::npos; };
  const bool is_string =
      text.size() > 1 && text.starts_with('"') && text.ends_with('"') && !has("\",\"") && !has("\";\"");
  const bool is_array = text == "[" || (text.starts_with('[') && text.ends_with(']'));
  if (has("\t")) return {"a row of a table", "--format tsv with --no-header or --key-field NAME"};
  if (is_string || is_array) return {"JSON", "--format json"};
  if (has(",") || has(";") || has("|"))
    return {"a row of a table", "--format csv with --no-header or --key-field NAME"};
  return {};
}

}  // namespace

std::optional<InputError> doubt_about_list(const std::vector<Record>& first_lines) {
  const auto is_odd = [](const Record& line) { return !look_of(line).first.empty(); };
  const auto odd = std::ranges::find_if(first_lines, is_odd);
  if (odd == first_lines.end()) return std::nullopt;
  // A table may have a title, and lines that continue a cell.
  if (odd != first_lines.begin() && 2 * std::ranges::count_if(first_lines, is_odd) < std::ssize(first_lines))
    return std::nullopt;
  const auto [look, options] = look_of(*odd);
  return InputError{odd->line, fmt::format("{} looks like {}, and the first lines are no stored keys: pass {}, or "
                                           "--format lines if each line is a key",
                                           in_quotes(odd->key), look, options)};
}

}  // namespace norikv::cli
