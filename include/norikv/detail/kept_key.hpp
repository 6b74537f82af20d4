#pragma once

#include <cstddef>
#include <memory>
#include <optional>
#include <string>
#include <string_view>
#include <tuple>
#include <type_traits>
#include <utility>
#include <vector>

// How `distinct_until_changed` keeps a key after the event that the key refers to has gone.
namespace norikv::detail::operators {

template <class Value>
inline constexpr bool is_tuple = false;
template <class... Parts>
inline constexpr bool is_tuple<std::tuple<Parts...>> = true;
template <class First, class Second>
inline constexpr bool is_tuple<std::pair<First, Second>> = true;

/// Whether a copy compiles. A standard container claims that it does even if its elements can't be copied. `depth` ends
/// the search in types that contain themselves.
template <class Value, int depth = 4>
constexpr bool can_copy() {
  if constexpr (!requires { sizeof(Value); }) {
    return false;
  } else if constexpr (depth == 0 || !std::is_copy_constructible_v<Value> ||
                       std::is_trivially_copy_constructible_v<Value>) {
    return std::is_copy_constructible_v<Value>;
  } else if constexpr (is_tuple<Value>) {
    return []<std::size_t... index>(std::index_sequence<index...>) {
      return (can_copy<std::remove_cv_t<std::tuple_element_t<index, Value>>, depth - 1>() && ...);
    }
    (std::make_index_sequence<std::tuple_size_v<Value>>{});
  } else if constexpr (requires { typename Value::value_type; }) {
    return can_copy<std::remove_cv_t<typename Value::value_type>, depth - 1>();
  } else {
    return true;
  }
}

/// Owns copies of what keys refer to. `of` returns an equal key of the same type that refers to those copies, so that
/// two keys are always compared with the `==` of that type.
class Referents {
 public:
  template <class Value>
  const Value& of(const Value& key) {
    return key;
  }
  template <class Character, class Traits>
  auto of(const std::basic_string_view<Character, Traits>& key) -> std::basic_string_view<Character, Traits> {
    return keep<std::basic_string<Character, Traits>>(key);
  }
  template <class Value>
  std::optional<Value> of(const std::optional<Value>& key) {
    return key ? std::optional<Value>(std::in_place, of(*key)) : std::optional<Value>();
  }
  template <class First, class Second>
  std::pair<First, Second> of(const std::pair<First, Second>& key) {
    return std::pair<First, Second>(of_part<First>(key.first), of_part<Second>(key.second));
  }
  template <class... Parts>
  std::tuple<Parts...> of(const std::tuple<Parts...>& key) {
    return std::apply([&](const Parts&... parts) { return std::tuple<Parts...>(this->of_part<Parts>(parts)...); }, key);
  }

 private:
  /// A reference to something that can't be copied stays as it is.
  template <class Part>
  decltype(auto) of_part(const Part& part) {
    using Referent = std::remove_cvref_t<Part>;
    if constexpr (!std::is_reference_v<Part>) {
      return of(part);
    } else if constexpr (can_copy<Referent>()) {
      return keep<Referent>(of(part));
    } else {
      return part;
    }
  }
  template <class Copy, class Source>
  Copy& keep(const Source& source) {
    const auto copy = std::make_shared<Copy>(source);
    copies_.push_back(copy);
    return *copy;
  }

  std::vector<std::shared_ptr<const void>> copies_;
};

/// A copy of a key that stays valid if the key is, or has as a part, a string view or a reference.
template <class Key>
class KeptKey {
 public:
  explicit KeptKey(const Key& key) : key_(referents_.of(key)) {}

  [[nodiscard]] bool equals(const Key& other) { return static_cast<bool>(key_ == other); }

 private:
  Referents referents_;
  Key key_;
};

}  // namespace norikv::detail::operators
