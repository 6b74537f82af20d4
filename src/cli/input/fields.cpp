#include "cli/input/fields.hpp"

#include <algorithm>
#include <initializer_list>
#include <utility>

#include <fmt/format.h>

#include "cli/arguments/parse.hpp"
#include "util/encoding.hpp"

namespace norikv::cli {

const std::optional<std::string>& given_field(Part part, const InputOptions& options) {
  return part == Part::key ? options.key_field : options.value_field;
}

std::string field_name(Part part, const InputOptions& options) {
  return given_field(part, options).value_or(std::string{to_string(part)});
}

std::string shown_field(Part part, const InputOptions& options) {
  return given_field(part, options) ? fmt::format("as named by --{}-field", to_string(part))
                                    : in_quotes(to_string(part));
}

bool is_given_in_base64(Part part, const InputOptions& options) {
  return options.base64 == Base64::both || options.base64 == (part == Part::key ? Base64::key : Base64::value);
}

bool equal_but_for_case(std::string_view one, std::string_view other) {
  const auto lower = [](char letter) { return letter >= 'A' && letter <= 'Z' ? letter - 'A' + 'a' : letter; };
  return std::ranges::equal(one, other, {}, lower, lower);
}

std::optional<Field> find_field(Part part, const std::vector<std::string>& names, const InputOptions& options,
                                std::uint64_t line) {
  const std::string plain = field_name(part, options);
  const std::string encoded = plain + "_base64";
  std::optional<Field> found;
  for (const bool exactly : {true, false}) {
    for (std::size_t index = 0; index < names.size(); ++index) {
      const auto is = [&](const std::string& name) {
        return exactly ? names[index] == name : equal_but_for_case(names[index], name);
      };
      if (!is(plain) && !is(encoded)) continue;
      if (found) {
        throw InputError{line, fmt::format("both {} and {} could hold the {}: remove or rename one of them",
                                           in_quotes(names[found->index]), in_quotes(names[index]), to_string(part))};
      }
      found = Field{index, is(encoded) || is_given_in_base64(part, options)};
    }
    if (found) break;
  }
  return found;
}

std::optional<std::size_t> find_base64_mark(const std::vector<std::string>& names, Field value,
                                            const InputOptions& options) {
  const auto index_of = [&names](std::string_view wanted) -> std::optional<std::size_t> {
    const auto found =
        std::ranges::find_if(names, [wanted](const auto& name) { return equal_but_for_case(name, wanted); });
    return found == names.end() ? std::nullopt : std::optional{static_cast<std::size_t>(found - names.begin())};
  };
  const std::optional<std::size_t> mark = index_of("base64");
  if (!mark || *mark == value.index || options.base64 == Base64::none) return std::nullopt;
  const bool means_other_field = index_of("value") && !equal_but_for_case(names[value.index], "value");
  return means_other_field ? std::nullopt : mark;
}

Field with_base64_mark(Field value, std::string_view mark, const InputOptions& options, std::uint64_t line) {
  const auto is_one_of = [mark](std::initializer_list<std::string_view> words) {
    return std::ranges::any_of(words,
                               [mark](std::string_view word) { return equal_but_for_case(trimmed(mark), word); });
  };
  if (is_one_of({"true", "t", "yes", "1"})) value.is_base64 = true;
  if (is_one_of({"false", "f", "no", "0"}) && is_given_in_base64(Part::value, options)) {
    throw InputError{line,
                     "the entry says that its value is not in base64, but --base64 says that it is: without that "
                     "option for values, only marked values are decoded"};
  }
  return value;
}

std::string field_bytes(std::string text, Part part, Field field, const InputOptions& options, std::uint64_t line) {
  if (field.is_base64) {
    if (std::optional<std::string> bytes = from_base64(text)) return std::move(*bytes);
    throw InputError{line, fmt::format("the {} is not valid base64", to_string(part))};
  }
  if (options.encoding == Encoding::bytes || util::is_utf8(text)) return text;
  throw InputError{line, fmt::format("the {} is not UTF-8: {}; --encoding bytes takes it as it is", to_string(part),
                                     encoding_advice)};
}

std::optional<std::string> from_base64(std::string_view text) {
  constexpr std::string_view alphabet = "ABCDEFGHIJKLMNOPQRSTUVWXYZabcdefghijklmnopqrstuvwxyz0123456789+/";
  std::string bytes;
  unsigned bits = 0;
  unsigned count = 0;  // of the bits that are not in `bytes` yet
  unsigned padding = 0;
  for (const char letter : text) {
    if (letter == '\n' || letter == '\r') continue;
    if (letter == '=') {
      ++padding;
      continue;
    }
    const std::size_t digit = alphabet.find(letter);
    if (digit == std::string_view::npos || padding > 0) return std::nullopt;
    bits = bits << 6U | static_cast<unsigned>(digit);
    count += 6;
    if (count < 8) continue;
    count -= 8;
    bytes += static_cast<char>(bits >> count);
    bits &= (1U << count) - 1;
  }
  if (count == 6 || bits != 0 || (padding != 0 && padding != count / 2)) return std::nullopt;
  return bytes;
}

}  // namespace norikv::cli
