#include "cli/arguments/suggestion.hpp"

#include <algorithm>
#include <cstddef>
#include <utility>

namespace norikv::cli {
namespace {

constexpr std::pair<std::string_view, std::string_view> names_elsewhere[] = {
    {"set", "put"},     {"delete", "del"},    {"remove", "del"},   {"rm", "del"},
    {"load", "import"}, {"health", "status"}, {"server", "serve"}, {"version", "--version"}};

/// Whether at most so many missing, surplus, wrong or swapped letters separate the two.
bool is_within(std::size_t errors, std::string_view one, std::string_view other) {
  const auto [stop, other_stop] = std::ranges::mismatch(one, other);
  one = {stop, one.end()};
  other = {other_stop, other.end()};
  if (one.empty() || other.empty()) return one.size() + other.size() <= errors;
  if (errors == 0) return false;
  const bool is_swapped = one.size() > 1 && other.size() > 1 && one[0] == other[1] && one[1] == other[0];
  return is_within(errors - 1, one.substr(1), other) || is_within(errors - 1, one, other.substr(1)) ||
         is_within(errors - 1, one.substr(1), other.substr(1)) ||
         (is_swapped && is_within(errors - 1, one.substr(2), other.substr(2)));
}

}  // namespace

std::optional<std::string> likely_name(std::string_view word, const std::vector<std::string>& names) {
  std::string lower{word};
  for (char& letter : lower) letter = letter >= 'A' && letter <= 'Z' ? static_cast<char>(letter - 'A' + 'a') : letter;
  for (const auto& [theirs, ours] : names_elsewhere) {
    if (lower == theirs) return std::string{ours};
  }
  const std::size_t letters = lower.size() - std::min(lower.find_first_not_of('-'), lower.size());
  if (letters < 2) return std::nullopt;
  auto found = std::ranges::find_if(names, [&](const std::string& name) { return name.starts_with(lower); });
  for (std::size_t errors = 1; found == names.end() && errors <= (letters < 5 ? 1 : 2); ++errors)
    found = std::ranges::find_if(names, [&](const std::string& name) { return is_within(errors, lower, name); });
  return found == names.end() ? std::nullopt : std::optional{*found};
}

}  // namespace norikv::cli
