#pragma once

#include <cstddef>
#include <cstdint>
#include <string>
#include <string_view>

// Inline, because the command uses them too.
namespace norikv::util {

/// The length of the well-formed UTF-8 sequence that `bytes` starts with, 0 if there is none (Unicode 15, table 3-7).
[[nodiscard]] inline std::size_t utf8_length(std::string_view bytes) noexcept {
  const auto at = [bytes](std::size_t index) {
    return index < bytes.size() ? static_cast<unsigned char>(bytes[index]) : 0U;
  };
  const auto in = [](unsigned value, unsigned least, unsigned most) { return value >= least && value <= most; };
  const auto tail = [&](std::size_t index) { return in(at(index), 0x80, 0xbf); };
  const unsigned lead = at(0);
  if (lead < 0x80) return 1;
  if (in(lead, 0xc2, 0xdf)) return tail(1) ? 2 : 0;
  if (in(lead, 0xe0, 0xef)) {
    const unsigned least = lead == 0xe0 ? 0xa0 : 0x80;
    const unsigned most = lead == 0xed ? 0x9f : 0xbf;
    return in(at(1), least, most) && tail(2) ? 3 : 0;
  }
  if (in(lead, 0xf0, 0xf4)) {
    const unsigned least = lead == 0xf0 ? 0x90 : 0x80;
    const unsigned most = lead == 0xf4 ? 0x8f : 0xbf;
    return in(at(1), least, most) && tail(2) && tail(3) ? 4 : 0;
  }
  return 0;
}

/// Whether the bytes are well-formed UTF-8 (RFC 3629), as protobuf's `string` fields have to be.
[[nodiscard]] inline bool is_utf8(std::string_view bytes) noexcept {
  while (!bytes.empty()) {
    const std::size_t length = utf8_length(bytes);
    if (length == 0) return false;
    bytes.remove_prefix(length);
  }
  return true;
}

enum class Padding : std::uint8_t { with, without };

/// RFC 4648.
[[nodiscard]] inline std::string base64(std::string_view bytes, Padding padding = Padding::with) {
  constexpr std::string_view alphabet = "ABCDEFGHIJKLMNOPQRSTUVWXYZabcdefghijklmnopqrstuvwxyz0123456789+/";
  std::string text;
  text.reserve((bytes.size() + 2) / 3 * 4);
  for (std::size_t at = 0; at < bytes.size(); at += 3) {
    const std::string_view group = bytes.substr(at, 3);
    unsigned bits = 0;
    for (std::size_t index = 0; index < 3; ++index) {
      bits = bits << 8U | (index < group.size() ? static_cast<unsigned char>(group[index]) : 0U);
    }
    for (std::size_t index = 0; index <= group.size(); ++index) text += alphabet[bits >> (18U - 6U * index) & 0x3fU];
    if (padding == Padding::with) text.append(3 - group.size(), '=');
  }
  return text;
}

}  // namespace norikv::util
