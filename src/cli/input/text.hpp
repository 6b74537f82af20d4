#pragma once

#include <cstddef>
#include <cstdint>
#include <functional>
#include <optional>
#include <span>
#include <string>
#include <string_view>

#include "cli/input/input_options.hpp"

namespace norikv::cli {

/// Thrown by everything that reads a file, which can't be read any further then.
struct InputError {
  std::uint64_t line;
  std::string message;  ///< The cause, and what to do.
};

/// Fills the buffer with at least one byte and returns how many; 0 at the end.
using ReadBytes = std::function<std::size_t(std::span<char>)>;
/// A source of the bytes of `text`, which must outlive it, at most `chunk` at a time.
[[nodiscard]] ReadBytes bytes_of(std::string_view text, std::size_t chunk = 65536);

inline constexpr std::string_view byte_order_mark = "\xef\xbb\xbf";

/// The text of a file as a stream of bytes with line numbers. Drops a byte-order mark, and converts UTF-16 and
/// Windows-1252 to UTF-8. Asks for bytes only when it has none left, so that a slow pipe is read line by line.
class Text {
 public:
  static constexpr int end = -1;

  /// Without an encoding the text is UTF-8, or what its byte-order mark says.
  Text(ReadBytes read, std::optional<Encoding> encoding);

  [[nodiscard]] int peek() {
    return at_.offset < text_.size() || fill() ? static_cast<unsigned char>(text_[at_.offset]) : end;
  }
  int take() {
    const int byte = peek();
    if (byte == end) return end;
    const bool is_return = byte == '\r' && !returns_are_text_;
    if (is_return || (byte == '\n' && !at_.follows_return)) ++at_.line;
    at_.follows_return = is_return;
    ++at_.offset;
    return byte;
  }
  /// Takes `prefix` if it comes next.
  bool try_take(std::string_view prefix);
  /// From now on only LF ends a line.
  void take_returns_as_text() { returns_are_text_ = true; }
  /// Whether a line end or the end of the text comes next.
  [[nodiscard]] bool at_line_end() { return peek() == '\n' || peek() == end || (peek() == '\r' && !returns_are_text_); }
  [[nodiscard]] bool follows_return() const { return at_.follows_return; }
  /// Takes line ends, and with them empty lines.
  void skip_line_ends();
  /// Whether the next line that is not empty can be taken without waiting. `has_bytes` tells that for one more read.
  [[nodiscard]] bool has_line(const std::function<bool()>& has_bytes);
  /// The line of the next byte, from 1. A line ends with LF, CRLF or CR.
  [[nodiscard]] std::uint64_t line() const { return at_.line; }

  /// Returns what `look` returns, and gives back the bytes that it has taken, even if it throws. Does not nest.
  template <class Look>
  auto look_ahead(Look look) {
    struct Restore {
      Text& text;
      ~Restore() {
        text.at_ = *text.mark_;
        text.mark_.reset();
      }
    };
    mark_ = at_;
    const Restore restore{*this};
    return look();
  }

 private:
  struct Position {
    std::size_t offset = 0;
    std::uint64_t line = 1;
    bool follows_return = false;
  };

  bool read_more();
  void find_encoding(std::optional<Encoding> given);
  bool fill();
  void decode();
  void decode_utf16();

  ReadBytes read_;
  bool ended_ = false;
  bool returns_are_text_ = false;
  Encoding encoding_ = Encoding::utf8;
  std::string undecoded_;
  std::string text_;
  Position at_;
  std::optional<Position> mark_;
};

[[nodiscard]] constexpr bool ends_line(int byte) noexcept { return byte == '\n' || byte == '\r' || byte == Text::end; }

}  // namespace norikv::cli
