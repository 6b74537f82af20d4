#include "cli/arguments/parse.hpp"

#include <algorithm>
#include <array>
#include <charconv>
#include <chrono>
#include <limits>
#include <optional>
#include <system_error>
#include <utility>

#include <fmt/format.h>

#include "util/duration_text.hpp"
#include "util/encoding.hpp"
#include "util/escapes.hpp"

namespace norikv::cli {
namespace {

constexpr std::string_view node_separators = ",; \t\r\n\v\f";

/// Digits and nothing else: no sign, no blank, no overflow.
template <class Number>
std::optional<Number> parse_digits(std::string_view text) {
  Number number{};
  const char* const end = text.data() + text.size();
  const auto [stop, error] = std::from_chars(text.data(), end, number);
  if (error != std::errc{} || stop != end) return std::nullopt;
  return number;
}

std::optional<unsigned> hex_digit(char digit) {
  if (digit >= '0' && digit <= '9') return static_cast<unsigned>(digit - '0');
  if (digit >= 'a' && digit <= 'f') return static_cast<unsigned>(digit - 'a') + 10;
  if (digit >= 'A' && digit <= 'F') return static_cast<unsigned>(digit - 'A') + 10;
  return std::nullopt;
}

template <class Choice, std::size_t count>
Parsed<Choice> parse_choice(std::string_view text, std::string_view what, const std::array<Choice, count>& choices) {
  std::string names;
  for (const Choice choice : choices) {
    if (text == to_string(choice)) return choice;
    names += fmt::format("{}{}", names.empty() ? "" : ", ", to_string(choice));
  }
  return tl::unexpected(fmt::format("the value is not {}: use one of {}", what, names));
}

}  // namespace

Parsed<Duration> parse_duration(std::string_view text) {
  return util::parse_duration(text).map_error([](std::string_view why) {
    return fmt::format("the value {}: write a number and its unit, such as 500ms, 30s, 2m, 12h or 7d", why);
  });
}

Parsed<Version> parse_version(std::string_view text) {
  const std::size_t colon = text.find(':');
  if (colon != std::string_view::npos) {
    const auto term = parse_digits<std::uint64_t>(text.substr(0, colon));
    const auto index = parse_digits<std::uint64_t>(text.substr(colon + 1));
    if (term && index) return Version{*term, *index};
  }
  return tl::unexpected<std::string>("the value is not a version: write TERM:INDEX, two numbers such as 0:7");
}

Parsed<std::uint32_t> parse_number(std::string_view text, std::uint32_t least, std::uint32_t most) {
  const auto number = parse_digits<std::uint32_t>(text);
  if (number && *number >= least && *number <= most) return *number;
  return tl::unexpected(fmt::format("the value is not a number from {} to {}", least, most));
}

Parsed<std::string> parse_hex(std::string_view digits) {
  const auto wrong = [digits](std::string_view why) {
    return tl::unexpected(fmt::format("{} {}: write two hex digits per byte, such as 00ff", in_quotes(digits), why));
  };
  if (digits.size() % 2 != 0) return wrong("has an odd number of digits");
  std::string bytes;
  bytes.reserve(digits.size() / 2);
  for (std::size_t at = 0; at < digits.size(); at += 2) {
    const auto high = hex_digit(digits[at]);
    const auto low = hex_digit(digits[at + 1]);
    if (!high || !low) return wrong("is not hex");
    bytes.push_back(static_cast<char>(*high * 16 + *low));
  }
  return bytes;
}

Parsed<Consistency> parse_consistency(std::string_view text) {
  return parse_choice(
      text, "a consistency level",
      std::array{Consistency::lease, Consistency::linearizable, Consistency::stale, Consistency::bounded});
}

Parsed<testing::Profile> parse_profile(std::string_view text) {
  return parse_choice(text, "a profile", std::array{testing::Profile::norikv, testing::Profile::replicated});
}

Parsed<Verb> parse_verb(std::string_view text) {
  return parse_choice(text, "an operation", std::array{Verb::get, Verb::put});
}

Parsed<TransportKind> parse_transport(std::string_view text) {
  return parse_choice(text, "a transport", std::array{TransportKind::grpc, TransportKind::h2});
}

Parsed<FileFormat> parse_file_format(std::string_view text) {
  return parse_choice(text, "a format",
                      std::array{FileFormat::csv, FileFormat::tsv, FileFormat::raw_tsv, FileFormat::escaped_tsv,
                                 FileFormat::json, FileFormat::json_map, FileFormat::lines});
}

Parsed<Encoding> parse_encoding(std::string_view text) {
  return parse_choice(
      text, "a known encoding",
      std::array{Encoding::utf8, Encoding::utf16le, Encoding::utf16be, Encoding::windows1252, Encoding::bytes});
}

Parsed<Base64> parse_base64_parts(std::string_view text) {
  return parse_choice(text, "a part of an entry", std::array{Base64::key, Base64::value, Base64::both, Base64::none});
}

Parsed<char> parse_delimiter(std::string_view text) {
  if (text == "tab" || text == "\\t") return '\t';
  if (text.size() == 1 && util::is_utf8(text) && text.find_first_of("\"\r\n") != 0) return text.front();
  return tl::unexpected<std::string>("the value is not a delimiter: write one character, such as ';', or tab");
}

Parsed<std::string> parse_token(std::string_view text) {
  const std::string_view token = trimmed(text);
  if (token.empty()) return tl::unexpected<std::string>("there is nothing but white space");
  if (auto wrong = util::wrong_in_token(token, "the token")) return tl::unexpected(std::move(*wrong));
  return std::string{token};
}

std::vector<std::string> split_nodes(std::string_view list) {
  std::vector<std::string> nodes;
  const auto skip = [&list](std::string_view letters) {
    list.remove_prefix(std::min(list.find_first_not_of(letters), list.size()));
  };
  list = trimmed(list);
  for (skip(node_separators); !list.empty(); skip(node_separators)) {
    const std::size_t end = list.find_first_of(list.starts_with("unix:") ? ",\r\n" : node_separators);
    const std::string_view node = trimmed(list.substr(0, end));
    if (!node.empty()) nodes.emplace_back(node);  // empty if it was only a byte-order mark
    list.remove_prefix(std::min(end, list.size()));
  }
  return nodes;
}

std::string to_text(Version version) { return fmt::format("{}:{}", version.term, version.index); }

std::string to_text(Duration duration) {
  for (const util::TimeUnit& unit : util::time_units) {
    if (duration % unit.length == Duration{0}) return fmt::format("{}{}", duration / unit.length, unit.name);
  }
  return fmt::format("{}ms", std::chrono::ceil<std::chrono::milliseconds>(duration).count());
}

std::string in_quotes(std::string_view text) {
  std::size_t shown = 60;
  if (text.size() <= shown) return fmt::format("\"{}\"", one_line(text));
  while (shown > 0 && (static_cast<unsigned char>(text[shown]) & 0xc0U) == 0x80U) --shown;  // not inside a character
  return fmt::format("\"{}...\"", one_line(text.substr(0, shown)));
}

std::string shown_path(std::string_view path) {
  constexpr std::size_t longest_path = 200;
  constexpr std::size_t longest_extension = 6;  // ndjson
  const std::size_t dot = path.rfind('.');
  const bool has_extension = dot != path.npos && path.size() - dot - 1 <= longest_extension;
  // The signs are those of a URL with a password or with parameters.
  const bool is_plain = path.size() <= longest_path && path.find_first_of("\r\n@?=") == path.npos;
  return std::string{has_extension && is_plain ? path : "the given file"};
}

std::string one_line(std::string_view text) {
  std::string line{text};
  std::ranges::replace_if(
      line, [](char letter) { return letter == '\n' || letter == '\r' || letter == '\t'; }, ' ');
  return util::escaped(line);
}

std::string printable(std::string_view text) { return util::escaped(text, {.also = "\\"}); }

}  // namespace norikv::cli
