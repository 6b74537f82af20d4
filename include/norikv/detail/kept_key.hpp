#pragma once

#include <cstddef>
#include <memory>
#include <optional>
#include <string>
#include <string_view>
#include <tuple>
#include <type_traits>
#include <utility>
#include <variant>
#include <vector>

#include <norikv/detail/standard.hpp>

// How `distinct_until_changed` keeps a key after the event that the key refers to has gone.
namespace norikv::detail::operators {

/// Whether a copy is sure to compile. A standard container claims that it does even if its elements can't be copied,
/// and so does a class that has such a container. So a class whose parts are hidden does not count. `depth` ends the
/// search in types that contain themselves. With `trusts`, a class that can't be inspected counts as copyable.
template <class Value, int depth = 8, bool trusts = false>
constexpr bool can_copy();

template <class Value, int depth, bool trusts>
inline constexpr bool can_copy_parts = trusts;
template <class... Parts, int depth, bool trusts>
inline constexpr bool can_copy_parts<std::tuple<Parts...>, depth, trusts> = (can_copy<Parts, depth, trusts>() && ...);
template <class... Parts, int depth, bool trusts>
inline constexpr bool can_copy_parts<std::variant<Parts...>, depth, trusts> = (can_copy<Parts, depth, trusts>() && ...);
template <class First, class Second, int depth, bool trusts>
inline constexpr bool can_copy_parts<std::pair<First, Second>, depth, trusts> =
    can_copy_parts<std::tuple<First, Second>, depth, trusts>;

// The fields of an aggregate can't be listed, but they can be initialised from these two types, which are never
// created. NOLINTBEGIN(google-explicit-constructor)
struct AnyField {
  template <class Field>
  operator Field() const;
};
template <int depth, bool trusts>
struct UncopyableField {
  UncopyableField(UncopyableField&&) = delete;  // so that no `std::any` takes it
  template <class Field, std::enable_if_t<!can_copy<Field, depth, trusts>(), int> = 0>
  operator Field() const;
};
// NOLINTEND(google-explicit-constructor)

template <class Aggregate, class Next, class... Before>
concept takes_next = requires(Before... before, Next& next) {
  Aggregate{before..., next};
};

/// Whether the field after those in `Before`, or a later one, can't be copied. Each element of an array is a field.
template <class Aggregate, int depth, bool trusts, class... Before>
constexpr bool has_uncopyable_field() {
  constexpr std::size_t most_fields = 128;
  // Released programs rely on the copy of a struct that has a class with hidden parts after its first 32 fields. That
  // includes a class which takes any argument, as `boost::any` does. No other copyable field takes the type with
  // depth 0.
  constexpr bool is_trusted = trusts || sizeof...(Before) >= 32;
  constexpr bool is_exempt = is_trusted && takes_next<Aggregate, UncopyableField<0, true>, Before...>;
  if constexpr (takes_next<Aggregate, UncopyableField<depth, is_trusted>, Before...> && !is_exempt) {
    return true;
  } else if constexpr (sizeof...(Before) + 1 < most_fields) {
    return has_uncopyable_field<Aggregate, depth, trusts, Before..., AnyField>();
  } else {
    return false;
  }
}

template <class Value, int depth, bool trusts>
constexpr bool can_copy() {
  if constexpr (!requires { sizeof(Value); }) {
    return std::is_void_v<Value>;  // the value of a `Result<void>`
  } else if constexpr (depth == 0 || !std::is_copy_constructible_v<Value> ||
                       std::is_nothrow_copy_constructible_v<Value>) {
    return std::is_copy_constructible_v<Value>;
  } else if constexpr (requires { typename Value::value_type; }) {
    return can_copy<typename Value::value_type, depth - 1, trusts>();
  } else if constexpr (std::is_aggregate_v<Value>) {
    constexpr bool may_count = trusts || std::is_default_constructible_v<Value>;
    return may_count && !has_uncopyable_field<Value, depth - 1, trusts>();
  } else {
    return can_copy_parts<std::remove_cv_t<Value>, depth - 1, trusts>;
  }
}

/// A reference stays as it is if a copy may not compile, or could lose the derived part of the object.
template <class Referent>
constexpr bool may_copy_referent() {
  if constexpr (can_copy<Referent>()) return !std::is_polymorphic_v<Referent> || std::is_final_v<Referent>;
  return false;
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
  template <class Part>
  decltype(auto) of_part(const Part& part) {
    using Referent = std::remove_cvref_t<Part>;
    if constexpr (!std::is_reference_v<Part>) {
      return of(part);
    } else if constexpr (may_copy_referent<Referent>()) {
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

/// Whether `Referents::of` leaves a reference in a key, or in a part of one, without copying what it refers to.
template <class Part>
struct KeepsReference : std::false_type {};
template <class Part>
struct KeepsReference<const Part> : KeepsReference<Part> {};
template <class Value>
struct KeepsReference<std::optional<Value>> : KeepsReference<Value> {};
template <class First, class Second>
struct KeepsReference<std::pair<First, Second>> : KeepsReference<std::tuple<First, Second>> {};
template <class... Parts>
struct KeepsReference<std::tuple<Parts...>> : std::disjunction<KeepsReference<Parts>...> {};
template <class Referent>
struct KeepsReference<Referent&&> : KeepsReference<Referent&> {};
template <class Referent>
struct KeepsReference<Referent&>
    : std::conditional_t<may_copy_referent<std::remove_cv_t<Referent>>(), KeepsReference<Referent>, std::true_type> {};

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
