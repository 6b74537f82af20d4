#pragma once

#include <functional>
#include <memory>
#include <optional>
#include <ranges>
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

template <class Value, class... Outer>
constexpr bool range_borrows();

/// Whether the type shows that a copy of a value still refers to the data of the original. A pointer does not count,
/// because it usually names an object that lives longer than an event. `Outer` are the ranges that contain the value.
template <class Value, class... Outer>
inline constexpr bool borrows = range_borrows<Value, Outer...>();

template <class Value, class... Outer>
inline constexpr bool borrows<const Value, Outer...> = borrows<Value, Outer...>;
template <class Referent, class... Outer>
inline constexpr bool borrows<Referent&, Outer...> = true;
template <class Referent, class... Outer>
inline constexpr bool borrows<Referent&&, Outer...> = true;
template <class Referent, class... Outer>
inline constexpr bool borrows<std::reference_wrapper<Referent>, Outer...> = true;
template <class Part, class... Outer>
inline constexpr bool borrows<std::optional<Part>, Outer...> = borrows<Part, Outer...>;
template <class First, class Second, class... Outer>
inline constexpr bool borrows<std::pair<First, Second>, Outer...> = borrows<std::tuple<First, Second>, Outer...>;
template <class... Parts, class... Outer>
inline constexpr bool borrows<std::tuple<Parts...>, Outer...> = (borrows<Parts, Outer...> || ...);
template <class... Parts, class... Outer>
inline constexpr bool borrows<std::variant<Parts...>, Outer...> = (borrows<Parts, Outer...> || ...);

/// A view borrows, and any other range does if its elements do.
template <class Value, class... Outer>
constexpr bool range_borrows() {
  // A range can contain its own type, as a path, a JSON value or a tree does.
  constexpr bool is_repeated = (std::is_same_v<Value, Outer> || ...);
  if constexpr (std::ranges::range<Value> && !is_repeated) {
    return std::ranges::view<Value> || borrows<std::ranges::range_value_t<Value>, Value, Outer...>;
  } else {
    return false;
  }
}

/// Owns copies of what values refer to. `of` returns an equal value of the same type that refers to those copies.
class Referents {
 public:
  template <class Value>
  Value of(Value value) {
    static_assert(!borrows<Value>,
                  "operators and Subject can't copy the data behind a span or other range view, "
                  "a reference_wrapper, or the views in a container or variant: use a type that owns its data");
    return value;
  }
  template <class Character, class Traits>
  auto of(std::basic_string_view<Character, Traits> value) -> std::basic_string_view<Character, Traits> {
    return keep(std::basic_string<Character, Traits>(value));
  }
  template <class Value>
  std::optional<Value> of(std::optional<Value> value) {
    return value ? std::optional<Value>(std::in_place, of(std::move(*value))) : std::optional<Value>();
  }
  template <class First, class Second>
  std::pair<First, Second> of(std::pair<First, Second> value) {
    return std::pair<First, Second>(of_part<First>(value.first), of_part<Second>(value.second));
  }
  template <class... Parts>
  std::tuple<Parts...> of(std::tuple<Parts...> value) {
    return std::apply([&](Parts&... parts) { return std::tuple<Parts...>(this->of_part<Parts>(parts)...); }, value);
  }

 private:
  /// Moves from a part that is a value, and copies the object behind one that is a reference.
  template <class Part>
  Part of_part(Part& part) {
    using Referent = std::remove_cvref_t<Part>;
    // A copy of a polymorphic object could lose its derived part.
    constexpr bool can_copy =
        std::is_copy_constructible_v<Referent> && (!std::is_polymorphic_v<Referent> || std::is_final_v<Referent>);
    if constexpr (!std::is_reference_v<Part>) {
      return of(std::move(part));
    } else if constexpr (can_copy) {
      return std::forward<Part>(keep(of(part)));
    } else {
      static_assert(can_copy,
                    "operators and Subject can't copy an uncopyable or polymorphic object "
                    "behind a reference: use its address, or a field of it");
      return std::forward<Part>(part);
    }
  }
  template <class Copy>
  Copy& keep(Copy source) {
    const auto copy = std::make_shared<Copy>(std::move(source));
    copies_.push_back(copy);
    return *copy;
  }

  std::vector<std::shared_ptr<const void>> copies_;
};

/// Holds a value, which stays valid even if it is, or has as a part, a string view or a reference.
template <class Value>
class Kept {
 public:
  explicit Kept(Value value) : value_(referents_.of(std::move(value))) {}

  [[nodiscard]] const Value& value() const noexcept { return value_; }

 private:
  Referents referents_;
  Value value_;
};

}  // namespace norikv::detail::operators
