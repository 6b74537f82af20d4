#pragma once

#include <cstddef>
#include <cstdint>
#include <string>
#include <vector>

#include "cli/input/text.hpp"

namespace norikv::cli {

/// The deepest nesting of JSON. jq, which produces many of these files, has the same limit.
inline constexpr std::size_t most_json_depth = 256;

/// The fields of one JSON object, in their order.
struct JsonFields {
  struct Value {
    std::string text;  ///< The content of a string; the source text of any other value.
    bool is_string = false;
  };
  std::vector<std::string> names;
  std::vector<Value> values;
  std::uint64_t line = 0;
};

/// Takes the object that begins at the next byte.
[[nodiscard]] JsonFields take_json_object(Text& text);

}  // namespace norikv::cli
