#pragma once

#include <concepts>
#include <utility>

#include <norikv/detail/standard.hpp>

namespace norikv::detail {

/// A parameter that matches `{"left", "right"}` as well as a string view does, so that such a call is ambiguous.
struct TwoTexts {
  TwoTexts(const char* first, const char* second);
};

/// An element of a braced list of keys or entries. It converts like `Text`, a string or a string view, except from two
/// pointers: `Text` would take `{"left", "right"}` for the beginning and the end of one text.
template <class Text>
struct Listed : Text {
  using Text::Text;

  template <std::convertible_to<Text> Other>
  Listed(Other&& text) : Text(std::forward<Other>(text)) {}  // NOLINT(google-explicit-constructor)

  template <class First, class Second>
  Listed(First* /*first*/, Second* /*second*/) {
    static_assert(!std::same_as<First, First>,
                  "two texts in braces would be read as the two ends of one text: remove a pair of braces");
  }
};

template <class Key, class Value>
struct Listed<std::pair<Key, Value>> : std::pair<Key, Value> {
  using Pair = std::pair<Key, Value>;

  template <std::convertible_to<Pair> Other>
  Listed(Other&& entry) : Pair(std::forward<Other>(entry)) {}  // NOLINT(google-explicit-constructor)

  Listed(Listed<Key> key, Listed<Value> value) : Pair(std::move(key), std::move(value)) {}
};

}  // namespace norikv::detail
