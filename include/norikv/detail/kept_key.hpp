#pragma once

#include <memory>
#include <optional>
#include <string>
#include <string_view>
#include <tuple>
#include <type_traits>
#include <utility>
#include <vector>

#include <norikv/detail/standard.hpp>

// How `distinct_until_changed` keeps a key after the event that the key refers to has gone.
namespace norikv::detail::operators {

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
  template <class Part>
  decltype(auto) of_part(const Part& part) {
    using Referent = std::remove_cvref_t<Part>;
    // A copy of a polymorphic object could lose its derived part.
    constexpr bool can_copy =
        std::is_copy_constructible_v<Referent> && (!std::is_polymorphic_v<Referent> || std::is_final_v<Referent>);
    static_assert(!std::is_reference_v<Part> || can_copy,
                  "distinct_until_changed can't copy an uncopyable or polymorphic object that its key refers to: put "
                  "its address, or a field of it, into the key");
    if constexpr (std::is_reference_v<Part> && can_copy) {
      return keep<Referent>(of(part));
    } else {
      return of(part);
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
