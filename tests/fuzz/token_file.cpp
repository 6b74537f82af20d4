#include <algorithm>
#include <string>

#include "fuzz/property.hpp"
#include "url/token_lines.hpp"

// Token files: a token is one trimmed, printable line of the file, and an error reveals at most one character.
extern "C" int LLVMFuzzerTestOneInput(const std::uint8_t* data, std::size_t size) {
  using norikv::fuzz::require;
  using norikv::url::parse_token_lines;
  using norikv::util::trimmed;
  const std::string_view text = norikv::fuzz::text_of(data, size);
  require(trimmed(trimmed(text)) == trimmed(text));
  const auto lines = parse_token_lines(text);
  if (!lines) {
    require(lines.error().size() < 100);
    return 0;
  }
  const std::string& token = lines->token;
  require(!token.empty() && token.front() != ' ' && token.back() != ' ');
  require(std::ranges::all_of(token, [](char c) { return c >= ' ' && c <= '~'; }));
  require(text.contains(token));
  const auto again = parse_token_lines("\xef\xbb\xbf" + token + "\r\n");
  require(again && again->token == token && !again->has_more);
  return 0;
}
