#pragma once

#include <algorithm>
#include <array>
#include <cstddef>
#include <string>
#include <string_view>
#include <utility>

#include "util/encoding.hpp"

// Keeps the bytes of users and servers from acting on a terminal or a log. Inline, because the command uses it too.
namespace norikv::util {

/// Whether a terminal, or a program that reads lines, may act on this UTF-8 character instead of showing it.
[[nodiscard]] inline bool is_control(std::string_view character) noexcept {
  if (character.size() == 1) return character < " " || character == "\x7f";
  // In UTF-8 the order of the bytes is that of the code points.
  static constexpr std::array<std::pair<std::string_view, std::string_view>, 6> ranges{{
      {"\xc2\x80", "\xc2\x9f"},          // C1
      {"\xd8\x9c", "\xd8\x9c"},          // U+061C, a mark of the writing direction
      {"\xe2\x80\x8e", "\xe2\x80\x8f"},  // U+200E and U+200F, the other two
      // NOLINTNEXTLINE(misc-misleading-bidirectional): the characters are written as escapes
      {"\xe2\x80\xa8", "\xe2\x80\xae"},  // U+2028 to U+202E: line and paragraph separators, embeddings and overrides
      // NOLINTNEXTLINE(misc-misleading-bidirectional)
      {"\xe2\x81\xa6", "\xe2\x81\xa9"},  // U+2066 to U+2069: isolates
      {"\xef\xbb\xbf", "\xef\xbb\xbf"},  // the byte-order mark, which readers drop
  }};
  return std::ranges::any_of(
      ranges, [character](const auto& range) { return character >= range.first && character <= range.second; });
}

/// The ASCII characters that `escaped` treats differently from its rule.
struct EscapeExceptions {
  std::string_view also{};  ///< These are escaped, although they are no control characters.
  std::string_view kept{};  ///< These control characters stay.
};

/// The text with \xNN for each byte that belongs to a control character or is not UTF-8.
[[nodiscard]] inline std::string escaped(std::string_view text, EscapeExceptions exceptions = {}) {
  constexpr std::string_view digits = "0123456789abcdef";
  std::string shown;
  shown.reserve(text.size());
  while (!text.empty()) {
    const std::size_t length = utf8_length(text);
    const std::string_view character = text.substr(0, std::max<std::size_t>(length, 1));
    text.remove_prefix(character.size());
    const auto is_in = [character](std::string_view list) { return list.contains(character.front()); };
    if (length != 0 && (is_control(character) ? is_in(exceptions.kept) : !is_in(exceptions.also))) {
      shown += character;
      continue;
    }
    for (const char byte : character) {
      const auto code = static_cast<unsigned char>(byte);
      shown += {'\\', 'x', digits[code >> 4U], digits[code & 15U]};
    }
  }
  return shown;
}

}  // namespace norikv::util
