#pragma once

#include <array>
#include <cstddef>
#include <functional>
#include <memory>
#include <optional>
#include <span>
#include <string>
#include <string_view>
#include <tuple>
#include <type_traits>
#include <utility>
#include <variant>
#include <vector>

#include <norikv/detail/standard.hpp>

// How a value that refers to an event is kept after that event has gone.
namespace norikv::detail::operators {

/// Whether the type shows that a copy of a value still refers to the data of the original. A pointer does not count,
/// because it usually names an object that lives longer than an event.
template <class Value>
inline constexpr bool borrows = std::is_reference_v<Value>;
template <class... Parts>
inline constexpr bool any_borrows = (borrows<std::remove_cv_t<Parts>> || ...);

template <class Character, class Traits>
inline constexpr bool borrows<std::basic_string_view<Character, Traits>> = true;
template <class Element, std::size_t size>
inline constexpr bool borrows<std::span<Element, size>> = true;
template <class Referent>
inline constexpr bool borrows<std::reference_wrapper<Referent>> = true;
template <class Part>
inline constexpr bool borrows<std::optional<Part>> = any_borrows<Part>;
template <class First, class Second>
inline constexpr bool borrows<std::pair<First, Second>> = any_borrows<First, Second>;
template <class... Parts>
inline constexpr bool borrows<std::tuple<Parts...>> = any_borrows<Parts...>;
template <class... Parts>
inline constexpr bool borrows<std::variant<Parts...>> = any_borrows<Parts...>;
template <class Element, class Allocator>
inline constexpr bool borrows<std::vector<Element, Allocator>> = any_borrows<Element>;
template <class Element, std::size_t size>
inline constexpr bool borrows<std::array<Element, size>> = any_borrows<Element>;

/// Owns copies of what values refer to. `of` returns an equal value of the same type that refers to those copies.
class Referents {
 public:
  template <class Value>
  const Value& of(const Value& value) {
    static_assert(!borrows<Value>,
                  "debounce and distinct_until_changed can't copy the data behind a span, a reference_wrapper, or the "
                  "views in a vector, array or variant: use a type that owns its data");
    return value;
  }
  template <class Character, class Traits>
  auto of(const std::basic_string_view<Character, Traits>& value) -> std::basic_string_view<Character, Traits> {
    return keep<std::basic_string<Character, Traits>>(value);
  }
  template <class Value>
  std::optional<Value> of(const std::optional<Value>& value) {
    return value ? std::optional<Value>(std::in_place, of(*value)) : std::optional<Value>();
  }
  template <class First, class Second>
  std::pair<First, Second> of(const std::pair<First, Second>& value) {
    return std::pair<First, Second>(of_part<First>(value.first), of_part<Second>(value.second));
  }
  template <class... Parts>
  std::tuple<Parts...> of(const std::tuple<Parts...>& value) {
    return std::apply([&](const Parts&... parts) { return std::tuple<Parts...>(this->of_part<Parts>(parts)...); },
                      value);
  }

 private:
  template <class Part>
  decltype(auto) of_part(const Part& part) {
    using Referent = std::remove_cvref_t<Part>;
    // A copy of a polymorphic object could lose its derived part.
    constexpr bool can_copy =
        std::is_copy_constructible_v<Referent> && (!std::is_polymorphic_v<Referent> || std::is_final_v<Referent>);
    static_assert(!std::is_reference_v<Part> || can_copy,
                  "debounce and distinct_until_changed can't copy an uncopyable or polymorphic object behind a "
                  "reference: use its address, or a field of it");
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

/// A copy of a value that stays valid if the value is, or has as a part, a string view or a reference.
template <class Value>
class Kept {
 public:
  explicit Kept(const Value& value) : value_(referents_.of(value)) {}

  [[nodiscard]] const Value& value() const noexcept { return value_; }

 private:
  Referents referents_;
  Value value_;
};

}  // namespace norikv::detail::operators
