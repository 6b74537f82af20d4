#include "url/mistakes.hpp"

#include <algorithm>
#include <array>
#include <span>
#include <string>

#include "util/given_text.hpp"

namespace norikv::url {
namespace {

// The escapes in these two lists are the typographic quotes in UTF-8.
constexpr std::array quotes{"\"", "`", "\xe2\x80\x9c", "\xe2\x80\x9d"};
constexpr std::array apostrophes{"'", "\xe2\x80\x98", "\xe2\x80\x99"};

bool has_any(std::string_view text, std::span<const char* const> parts) {
  return std::ranges::any_of(parts, [text](const char* part) { return text.contains(part); });
}

Problem find_variable_or_quote(std::string_view text) {
  if (text.contains("${")) return "it contains ${, so a variable was not replaced";
  if (has_any(text, quotes)) return "it contains a quote";
  return std::nullopt;
}

/// Whether the text has the URL of a node. Other URLs are usual in the keys of a cache.
bool has_node_url(std::string_view text) {
  const std::string lower = util::lower_case(text);
  for (std::size_t end = lower.find("://"); end != lower.npos; end = lower.find("://", end + 1)) {
    const std::string_view before{lower.data(), end};
    const std::string_view scheme =
        before.substr(before.find_last_not_of("abcdefghijklmnopqrstuvwxyz0123456789+-.") + 1);
    if (scheme == "norikv" || scheme == "norikvs" || before.ends_with(",unix")) return true;
  }
  return false;
}

}  // namespace

Problem find_leftover(std::string_view text) {
  if (Problem problem = find_variable_or_quote(text)) return problem;
  if (has_any(text, apostrophes)) return "it contains a quote";
  if (text.contains("\\")) return "it contains a backslash";
  return std::nullopt;
}

Problem find_unseparated_parameter(std::string_view text) {
  const std::string lower = util::lower_case(text);
  for (const Parameter& parameter : parameters()) {
    // Not `:` or `/`, which are usual in keys, as in `logs/shards=4/`.
    for (const char separator : {';', ',', ' ', '|', '&'}) {
      if (lower.contains(separator + std::string{parameter.name} + "="))
        return "it contains the parameter " + std::string{parameter.name} +
               ": write ? before the first parameter, and & between them";
    }
  }
  return std::nullopt;
}

Problem find_mistake_in_value(std::string_view text) {
  if (Problem problem = find_variable_or_quote(text)) return problem;
  if (Problem problem = find_unseparated_parameter(text)) return problem;
  if (has_node_url(text)) return "it contains the :// of a node, but all nodes come before the ?";
  constexpr std::string_view no_break_space = "\xc2\xa0";
  if (text.ends_with(' ') || text.ends_with(no_break_space)) return "it ends with white space";
  return std::nullopt;
}

Problem find_mistake_in_node(std::string_view text) {
  if (Problem problem = find_leftover(text)) return problem;
  if (text.contains("=")) return "write ? before the first parameter, and & between them";
  if (const std::size_t scheme_end = text.find("://"); scheme_end != text.npos) {
    if (text.find(':') < scheme_end)
      return "the port is a URL, such as Kubernetes puts into variables that end in _PORT; write a number";
    return "only the first node has a scheme, and only one scheme; write norikv://a:7447,b:7447";
  }
  if (text.find_first_of("; ") != text.npos) return "write a comma between nodes";
  return std::nullopt;
}

}  // namespace norikv::url
