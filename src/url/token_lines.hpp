#pragma once

#include <algorithm>
#include <string>
#include <string_view>
#include <utility>

#include <tl/expected.hpp>

#include "util/given_text.hpp"

namespace norikv::url {

/// The content of a token file.
struct TokenLines {
  std::string token;  ///< The first line that is not blank.
  bool has_more = false;
};

/// An error names the invalid character, never the token.
[[nodiscard]] inline tl::expected<TokenLines, std::string> parse_token_lines(std::string_view text) {
  const std::string_view lines = util::trimmed(text);
  if (lines.empty()) return tl::unexpected<std::string>("there is nothing but white space");
  const std::size_t end = std::min(lines.find_first_of("\r\n"), lines.size());
  const std::string_view token = util::trimmed(lines.substr(0, end));
  if (auto wrong = util::wrong_in_token(token, "the token")) return tl::unexpected(std::move(*wrong));
  return TokenLines{std::string{token}, end < lines.size()};
}

}  // namespace norikv::url
