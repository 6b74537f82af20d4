#pragma once

#include <algorithm>
#include <cstddef>
#include <optional>
#include <string>
#include <string_view>

// Helpers for user-supplied text. Inline, because the command uses them too and is not linked to this layer.
namespace norikv::util {

inline constexpr std::string_view white_space = " \t\r\n\v\f";

/// The text without the white space around it and without byte-order marks in front, which editors and shells add.
[[nodiscard]] constexpr std::string_view trimmed(std::string_view text) noexcept {
  constexpr std::string_view byte_order_mark = "\xef\xbb\xbf";
  while (true) {
    text.remove_prefix(std::min(text.find_first_not_of(white_space), text.size()));
    if (!text.starts_with(byte_order_mark)) break;
    text.remove_prefix(byte_order_mark.size());
  }
  return text.substr(0, text.find_last_not_of(white_space) + 1);
}

/// Changes only the letters of ASCII, whatever the locale.
[[nodiscard]] inline std::string lower_case(std::string_view text) {
  std::string lower{text};
  for (char& c : lower) c = c >= 'A' && c <= 'Z' ? static_cast<char>(c - 'A' + 'a') : c;
  return lower;
}

/// Returns an error message if `text` can't be sent as a token. The message calls the token `name`, and reveals only
/// the first invalid character and its position.
[[nodiscard]] inline std::optional<std::string> wrong_in_token(std::string_view text, std::string_view name) {
  const auto wrong = std::ranges::find_if(text, [](char c) { return c < ' ' || c > '~'; });
  if (wrong == text.end()) return std::nullopt;
  constexpr std::string_view digits = "0123456789abcdef";
  const auto code = static_cast<unsigned char>(*wrong);
  const std::string what =
      *wrong == '\n' || *wrong == '\r' ? "a line break" : std::string{"0x"} + digits[code >> 4] + digits[code & 15];
  return "character " + std::to_string(wrong - text.begin() + 1) + " of " + std::string{name} + " is " + what +
         "; it must be one line of printable ASCII";
}

}  // namespace norikv::util
