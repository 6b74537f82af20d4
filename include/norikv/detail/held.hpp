#pragma once

#include <concepts>
#include <cstddef>
#include <initializer_list>
#include <ranges>
#include <span>
#include <string>
#include <string_view>
#include <type_traits>
#include <utility>
#include <vector>

#include <norikv/keys.hpp>

// How coro.hpp takes keys, values and vectors. An operation starts when it is awaited, which may be after the end of
// the expression that created it. So it owns temporaries, and borrows only variables and views.
// NOLINTBEGIN(google-explicit-constructor, bugprone-forwarding-reference-overload)
namespace norikv::coro::detail {

template <class View, class Owner>
class Held {
 public:
  Held() = default;
  template <std::convertible_to<View> T>
  Held(T&& given) {
    if constexpr (std::is_lvalue_reference_v<T> || std::is_pointer_v<T> || std::ranges::borrowed_range<T>) {
      borrowed_ = std::forward<T>(given);
    } else if constexpr (std::same_as<T, Owner>) {
      owned_ = std::forward<T>(given);
    } else {
      const View all = std::forward<T>(given);
      owned_.assign(all.begin(), all.end());
    }
  }
  /// `{{1.0F, 2.0F}}`.
  template <std::size_t size>
  requires std::same_as<View, std::span<const float>> Held(float (&&given)[size]) : owned_(given, given + size) {}
  /// `{data, size}` and `{begin, end}`.
  template <class Begin, class End>
  requires std::constructible_from<View, Begin, End> Held(Begin begin, End end) : borrowed_(begin, end) {}

  [[nodiscard]] View view() const noexcept { return owned_.empty() ? borrowed_ : View(owned_); }

 private:
  View borrowed_;
  Owner owned_;
};

using Text = Held<std::string_view, std::string>;
using Floats = Held<std::span<const float>, std::vector<float>>;

class HeldKeys {
 public:
  HeldKeys(std::initializer_list<std::string_view> keys) : owned_(keys.begin(), keys.end()), keys_(owned_) {}
  template <std::convertible_to<Keys> T>
  HeldKeys(T&& given) : keys_(std::forward<T>(given)) {
    if constexpr (!std::ranges::borrowed_range<T> && !std::is_lvalue_reference_v<T>) {
      owned_ = std::vector<std::string>(keys_.begin(), keys_.end());
      keys_ = Keys(owned_);
    }
  }
  HeldKeys(HeldKeys&&) noexcept = default;  // the strings keep their addresses

  [[nodiscard]] const Keys& view() const noexcept { return keys_; }

 private:
  std::vector<std::string> owned_;
  Keys keys_;
};

}  // namespace norikv::coro::detail
// NOLINTEND(google-explicit-constructor, bugprone-forwarding-reference-overload)
