#pragma once

#include <string>
#include <string_view>

#include <fmt/format.h>

namespace norikv::cli {

/// The texts or numbers of a range, with the separator between them. Use it in place of `fmt::join`, for which g++ 12
/// gives a false -Wstringop-overflow inside fmt 9 at -O3.
template <class Range>
[[nodiscard]] std::string joined(const Range& items, std::string_view separator) {
  std::string text;
  std::string_view before_item;
  for (const auto& item : items) {
    text += before_item;
    text += fmt::to_string(item);
    before_item = separator;
  }
  return text;
}

}  // namespace norikv::cli
