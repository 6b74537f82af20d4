#pragma once

#include <cstddef>
#include <cstdint>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

#include "cli/input/text.hpp"

// What tables and JSON have in common: records, their limits, and the fields that hold key and value.
namespace norikv::cli {

/// One entry of a file.
struct Record {
  std::string key;
  std::string value;
  std::uint64_t line = 0;  ///< Where it begins.
};

/// The longest row or object. The largest value fits, even if JSON escapes each of its bytes with six.
inline constexpr std::size_t max_record_bytes = std::size_t{8} << 20U;
/// The most columns that spreadsheets have.
inline constexpr std::size_t max_fields = 16'384;

enum class Part : std::uint8_t { key, value };

[[nodiscard]] constexpr std::string_view to_string(Part part) noexcept { return part == Part::key ? "key" : "value"; }

/// Where a record has its key or its value.
struct Field {
  std::size_t index = 0;
  bool is_base64 = false;
};

/// What the options say about the field of a part.
[[nodiscard]] const std::optional<std::string>& given_field(Part part, const InputOptions& options);
[[nodiscard]] std::string field_name(Part part, const InputOptions& options);
/// The name for a message. One that an option has given is not repeated, because it may be a secret in the wrong place.
[[nodiscard]] std::string shown_field(Part part, const InputOptions& options);
[[nodiscard]] bool is_given_in_base64(Part part, const InputOptions& options);

[[nodiscard]] bool equal_but_for_case(std::string_view one, std::string_view other);

/// Looks for the part's name, or for that name with "_base64"; first as it is spelled, then in any letter case.
/// Throws if several fields match.
[[nodiscard]] std::optional<Field> find_field(Part part, const std::vector<std::string>& names,
                                              const InputOptions& options, std::uint64_t line);

/// The field named "base64", as in bulk files of Cloudflare's Workers KV, if it can be a mark for the field `value`.
[[nodiscard]] std::optional<std::size_t> find_base64_mark(const std::vector<std::string>& names, Field value,
                                                          const InputOptions& options);
/// The field of the value, which is in base64 if the text of its mark says so. Throws if that contradicts --base64.
[[nodiscard]] Field with_base64_mark(Field value, std::string_view mark, const InputOptions& options,
                                     std::uint64_t line);

/// The bytes that the text of a field stands for. Throws if it is not valid base64 or UTF-8.
[[nodiscard]] std::string field_bytes(std::string text, Part part, Field field, const InputOptions& options,
                                      std::uint64_t line);

/// RFC 4648, with or without padding. Line breaks are ignored, because several tools add them.
[[nodiscard]] std::optional<std::string> from_base64(std::string_view text);

inline constexpr std::string_view encoding_advice =
    "save the file as UTF-8, or name its encoding, as in --encoding windows-1252";

}  // namespace norikv::cli
