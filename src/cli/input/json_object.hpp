#pragma once

#include <cstddef>
#include <cstdint>
#include <optional>
#include <span>
#include <string>
#include <string_view>
#include <vector>

#include "cli/input/text.hpp"

namespace norikv::cli {

/// The deepest nesting of JSON. jq, which produces many of these files, has the same limit.
inline constexpr std::size_t max_json_depth = 256;

/// Where an object stands in its file.
enum class Nesting : bool { top_level, in_array };

/// The fields of one JSON object, in their order.
struct JsonFields {
  struct Value {
    std::string text;  ///< The content of a string; the source text of any other value.
    bool is_string = false;
  };
  std::vector<std::string> names;
  std::vector<Value> values;
  std::uint64_t line = 0;
  std::string source;  ///< The text of the whole object.
  Nesting nesting = Nesting::top_level;
};

/// Takes the object that begins at the next byte.
[[nodiscard]] JsonFields take_json_object(Text& text, Nesting nesting);

/// Takes one name and its value from inside an object, which can thus have any size. Returns an object of this field.
[[nodiscard]] JsonFields take_json_member(Text& text, Nesting nesting);
/// Takes the string or number that begins at the next byte. Returns an object that has it as its only field.
[[nodiscard]] JsonFields take_json_scalar(Text& text);

/// How to load the objects in a field, if its source text `value` begins an array of objects. There is no advice
/// for an object inside an array, because the filter for jq would not work there.
[[nodiscard]] std::optional<std::string> advice_for_array(std::string_view name, std::string_view value,
                                                          Nesting nesting);

/// The cells of a row as strings, in an object; in an array if there are no names. Throws if one is not UTF-8.
[[nodiscard]] std::string row_as_json(std::span<const std::string> names, std::span<const std::string> cells,
                                      std::uint64_t line);

}  // namespace norikv::cli
