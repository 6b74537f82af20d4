#include "cli/input/text.hpp"

#include <algorithm>
#include <array>
#include <utility>

namespace norikv::cli {
namespace {

using namespace std::string_view_literals;

constexpr std::size_t chunk_bytes = 65536;

void append_utf8(std::string& text, char32_t code) {
  const unsigned tail = code < 0x80 ? 0 : code < 0x800 ? 1 : code < 0x10000 ? 2 : 3;
  text += static_cast<char>(std::array{0x00U, 0xc0U, 0xe0U, 0xf0U}[tail] | code >> (6 * tail));
  for (unsigned left = tail; left > 0; --left) text += static_cast<char>(0x80U | (code >> (6 * (left - 1)) & 0x3fU));
}

/// Only the bytes 0x80 to 0x9f differ from their code points.
char32_t from_windows1252(unsigned char byte) {
  constexpr std::array<char16_t, 32> codes{0x20ac, 0x0081, 0x201a, 0x0192, 0x201e, 0x2026, 0x2020, 0x2021,
                                           0x02c6, 0x2030, 0x0160, 0x2039, 0x0152, 0x008d, 0x017d, 0x008f,
                                           0x0090, 0x2018, 0x2019, 0x201c, 0x201d, 0x2022, 0x2013, 0x2014,
                                           0x02dc, 0x2122, 0x0161, 0x203a, 0x0153, 0x009d, 0x017e, 0x0178};
  return byte >= 0x80 && byte < 0xa0 ? codes[byte - 0x80U] : byte;
}

/// The first bytes of files that people take for tables or JSON, and what to do about each.
constexpr std::array<std::pair<std::string_view, std::string_view>, 12> unreadable_starts{
    {{"\xff\xfe\0\0"sv, "the file is in UTF-32: save it as UTF-8"},
     {"\0\0\xfe\xff"sv, "the file is in UTF-32: save it as UTF-8"},
     {"\x1f\x8b", "the file is compressed: pipe it through zcat"},
     {"\x1f\x9d", "the file is compressed: pipe it through zcat"},
     {"\x28\xb5\x2f\xfd", "the file is compressed with Zstandard: pipe it through zstdcat"},
     {"\xfd\x37zX", "the file is compressed with XZ: pipe it through xzcat"},
     {"\x04\x22\x4d\x18", "the file is compressed with LZ4: pipe it through lz4cat"},
     {"7z\xbc\xaf", "the file is a compressed 7-Zip archive: unpack it"},
     {"SQLite format 3\0"sv, "the file is an SQLite database: export its table with sqlite3 -json"},
     {"PGDMP\x01", "the file is a compressed dump of PostgreSQL: export its table with COPY"},
     {"PK\x03\x04", "the file is a workbook or a ZIP archive: save the table as CSV"},
     {"\xd0\xcf\x11\xe0", "the file is a workbook: save the table as CSV"}}};

/// The signature of bzip2 is text, so the number that begins its first block counts too.
bool is_bzip2(std::string_view start) { return start.starts_with("BZh") && start.find("1AY&SY") == 4; }

/// Whether more bytes could show that the file is unreadable.
bool is_too_short(std::string_view start) {
  if (start.size() < 4 || (start.starts_with("BZh") && start.size() < 10)) return true;
  return std::ranges::any_of(unreadable_starts, [start](const auto& each) {
    return start.size() < each.first.size() && each.first.starts_with(start);
  });
}

}  // namespace

ReadBytes bytes_of(std::string_view text, std::size_t chunk) {
  return [text, chunk](std::span<char> buffer) mutable {
    const std::size_t count = text.copy(buffer.data(), std::min(buffer.size(), chunk));
    text.remove_prefix(count);
    return count;
  };
}

Text::Text(ReadBytes read, std::optional<Encoding> encoding) : read_(std::move(read)) {
  while (is_too_short(undecoded_) && read_more()) {
  }
  find_encoding(encoding);
}

void Text::find_encoding(std::optional<Encoding> given) {
  encoding_ = given.value_or(Encoding::utf8);
  if (given == Encoding::bytes) return;
  for (const auto& [start, advice] : unreadable_starts) {
    if (undecoded_.starts_with(start)) throw InputError{1, std::string{advice}};
  }
  if (is_bzip2(undecoded_)) throw InputError{1, "the file is compressed with bzip2: pipe it through bzcat"};
  for (const auto& [mark, marked] : {std::pair{byte_order_mark, Encoding::utf8},
                                     {"\xff\xfe"sv, Encoding::utf16le},
                                     {"\xfe\xff"sv, Encoding::utf16be}}) {
    if (!undecoded_.starts_with(mark)) continue;
    encoding_ = marked;
    undecoded_.erase(0, mark.size());
    return;
  }
  if (const std::size_t zero = undecoded_.find('\0'); !given && zero < 4) {
    throw InputError{1,
                     std::string{"the file begins like UTF-16 without a byte-order mark: if it is, pass --encoding "} +
                         (zero % 2 == 0 ? "utf-16be" : "utf-16le")};
  }
}

bool Text::try_take(std::string_view prefix) {
  for (std::size_t index = 0; index < prefix.size(); ++index) {
    if (at_.offset + index == text_.size() && !fill()) return false;
    if (text_[at_.offset + index] != prefix[index]) return false;
  }
  for (std::size_t index = 0; index < prefix.size(); ++index) take();
  return true;
}

void Text::skip_line_ends() {
  while (peek() != end && at_line_end()) take();
}

bool Text::has_line(const std::function<bool()>& has_bytes) {
  return look_ahead([&] {
    bool has_text = false;
    for (std::size_t taken = 0; taken < chunk_bytes; ++taken, take()) {
      if (at_.offset == text_.size() && !ended_ && !has_bytes()) return false;
      if (peek() == end || (has_text && at_line_end())) return true;
      has_text = !at_line_end();
    }
    return false;
  });
}

bool Text::read_more() {
  if (ended_) return false;
  std::array<char, chunk_bytes> chunk;
  const std::size_t count = read_(chunk);
  undecoded_.append(chunk.data(), count);
  ended_ = count == 0;
  return !ended_;
}

/// Appends at least one byte to the text, unless the file has ended.
bool Text::fill() {
  const std::size_t used = mark_.value_or(at_).offset;
  text_.erase(0, used);
  at_.offset -= used;
  if (mark_) mark_->offset = 0;
  const std::size_t before = text_.size();
  for (decode(); text_.size() == before; decode()) {
    // Four bytes hold any character. The error comes only now, so that it has the right line.
    if (undecoded_.size() < 4 && read_more()) continue;
    if (undecoded_.empty()) return false;
    throw InputError{line(), "this is not valid UTF-16: half of a character is missing"};
  }
  return true;
}

void Text::decode() {
  if (encoding_ == Encoding::utf16le || encoding_ == Encoding::utf16be) return decode_utf16();
  if (encoding_ == Encoding::windows1252) {
    for (const char byte : undecoded_) append_utf8(text_, from_windows1252(static_cast<unsigned char>(byte)));
  } else {
    text_ += undecoded_;
  }
  undecoded_.clear();
}

/// Stops before an incomplete or invalid character.
void Text::decode_utf16() {
  const std::size_t high = encoding_ == Encoding::utf16le ? 1 : 0;
  const auto unit = [&](std::size_t at) -> char32_t {
    return static_cast<unsigned char>(undecoded_[at + high]) * 256U +
           static_cast<unsigned char>(undecoded_[at + 1 - high]);
  };
  std::size_t at = 0;
  for (; at + 2 <= undecoded_.size(); at += 2) {
    char32_t code = unit(at);
    if (code >= 0xd800 && code < 0xe000) {
      if (code >= 0xdc00 || at + 4 > undecoded_.size() || (unit(at + 2) & 0xfc00U) != 0xdc00) break;
      at += 2;
      code = 0x10000 + ((code & 0x3ffU) << 10U | (unit(at) & 0x3ffU));
    }
    append_utf8(text_, code);
  }
  undecoded_.erase(0, at);
}

}  // namespace norikv::cli
