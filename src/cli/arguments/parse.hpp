#pragma once

#include <cstdint>
#include <string>
#include <string_view>
#include <vector>

#include <tl/expected.hpp>

#include <norikv/testing/cluster.hpp>
#include <norikv/types.hpp>

#include "cli/arguments/invocation.hpp"
#include "util/given_text.hpp"

// Parsing and formatting of command-line values. Pure functions.
namespace norikv::cli {

/// A value, or an error message that says what is wrong and which forms are accepted. The message does not
/// repeat an option's value, which may be a secret in the wrong place.
template <class T>
using Parsed = tl::expected<T, std::string>;

/// "500ms", "30s", "2m", "12h", "7d": greater than zero and at most ten years.
[[nodiscard]] Parsed<Duration> parse_duration(std::string_view text);

/// "T:I", two decimal numbers, as `put` prints it.
[[nodiscard]] Parsed<Version> parse_version(std::string_view text);

/// A decimal number in [least, most].
[[nodiscard]] Parsed<std::uint32_t> parse_number(std::string_view text, std::uint32_t least, std::uint32_t most);

/// The bytes that an even number of hex digits stands for.
[[nodiscard]] Parsed<std::string> parse_hex(std::string_view digits);

[[nodiscard]] Parsed<Consistency> parse_consistency(std::string_view text);
[[nodiscard]] Parsed<testing::Profile> parse_profile(std::string_view text);
[[nodiscard]] Parsed<Verb> parse_verb(std::string_view text);
[[nodiscard]] Parsed<TransportKind> parse_transport(std::string_view text);
[[nodiscard]] Parsed<FileFormat> parse_file_format(std::string_view text);
[[nodiscard]] Parsed<Encoding> parse_encoding(std::string_view text);
[[nodiscard]] Parsed<Base64> parse_base64_parts(std::string_view text);
/// One ASCII character other than a quote or a line end, or "tab".
[[nodiscard]] Parsed<char> parse_delimiter(std::string_view text);

using util::trimmed;

/// Returns the trimmed text if it is a valid token. An error names the invalid character, never the token.
[[nodiscard]] Parsed<std::string> parse_token(std::string_view text);

/// Splits a list such as "a:1, b:2" at commas, semicolons and white space. A path after "unix:" may contain spaces and
/// semicolons. The client validates the addresses.
[[nodiscard]] std::vector<std::string> split_nodes(std::string_view list);

/// "T:I".
[[nodiscard]] std::string to_text(Version version);
/// The shortest text that `parse_duration` reads as `duration`, which is at least a millisecond.
[[nodiscard]] std::string to_text(Duration duration);
/// The text in quotes, shortened, and safe to show in one line.
[[nodiscard]] std::string in_quotes(std::string_view text);
/// The path of a file that can't be opened, if it is one short line that ends with an extension such as ".csv". Any
/// other text may be a secret in the wrong place, and gives "the given file".
[[nodiscard]] std::string shown_path(std::string_view path);
/// Replaces line breaks and tabs with spaces, and escapes other control characters and bytes that are not UTF-8.
[[nodiscard]] std::string one_line(std::string_view text);
/// The whole text, with \xNN for each byte of a control character, of a backslash, or that is not UTF-8.
[[nodiscard]] std::string printable(std::string_view text);

}  // namespace norikv::cli
