#include <algorithm>
#include <string>
#include <vector>

#include "cli/arguments/parse.hpp"
#include "fuzz/property.hpp"

// Command-line values: an accepted value is within its range, and survives formatting and parsing again.
namespace {

using namespace norikv;
using namespace norikv::cli;
using norikv::fuzz::require;

void check_numbers(std::string_view text) {
  if (const auto duration = parse_duration(text)) {
    require(*duration > Duration{0} && *duration <= max_duration);
    require(parse_duration(to_text(*duration)) == *duration);
  }
  if (const auto version = parse_version(text)) require(parse_version(to_text(*version)) == *version);
  if (const auto number = parse_number(text, 3, 1'000'000)) {
    require(*number >= 3 && *number <= 1'000'000);
    require(parse_number(std::to_string(*number), *number, *number) == *number);
  }
}

void check_hex(std::string_view text) {
  const auto bytes = parse_hex(text);
  if (!bytes) return;
  std::string digits;
  for (const char byte : *bytes) {
    digits += "0123456789abcdef"[static_cast<unsigned char>(byte) >> 4];
    digits += "0123456789abcdef"[static_cast<unsigned char>(byte) & 15];
  }
  const auto lower = [](char c) { return c >= 'A' && c <= 'F' ? static_cast<char>(c - 'A' + 'a') : c; };
  require(std::ranges::equal(digits, text, {}, {}, lower));
}

void check_nodes(std::string_view text) {
  const std::vector<std::string> nodes = split_nodes(text);
  std::string list;
  for (const std::string& node : nodes) {
    require(!node.empty() && trimmed(node) == node && node.find_first_of(",\r\n") == std::string::npos);
    list += node + ",";
  }
  require(list.size() <= text.size() + 1);
  require(split_nodes(list) == nodes);
}

void check_message(std::string_view text) {
  const std::string quoted = in_quotes(text);
  require(quoted.size() <= 60 * 4 + 5);
  require(std::ranges::none_of(quoted, [](char c) { return (c >= 0 && c < ' ') || c == 0x7f; }));
}

}  // namespace

extern "C" int LLVMFuzzerTestOneInput(const std::uint8_t* data, std::size_t size) {
  const std::string_view text = fuzz::text_of(data, size);
  check_numbers(text);
  check_hex(text);
  check_nodes(text);
  check_message(text);
  if (const auto level = parse_consistency(text)) require(to_string(*level) == text);
  if (const auto profile = parse_profile(text)) require(to_string(*profile) == text);
  if (const auto verb = parse_verb(text)) require(to_string(*verb) == text);
  if (const auto transport = parse_transport(text)) require(to_string(*transport) == text);
  return 0;
}
