#pragma once

#include <concepts>
#include <cstddef>
#include <initializer_list>
#include <memory>
#include <ranges>
#include <string>
#include <string_view>
#include <type_traits>
#include <vector>

#include <norikv/detail/ranges.hpp>
#include <norikv/detail/standard.hpp>

namespace norikv {

/// The keys of one call: a braced list, or any range of strings or string views. Meant to be a temporary argument: it
/// borrows the strings of a container, which must live until the call returns.
class Keys {
 public:
  Keys(std::initializer_list<std::string_view> keys) : keys_(keys) {}

  template <class Range, class Element = detail::ranges::Element<Range>>
  requires(!std::same_as<std::remove_cvref_t<Range>, Keys> && std::convertible_to<Element, std::string_view>)
      Keys(Range&& range) {  // NOLINT(google-explicit-constructor)
    if constexpr (std::ranges::sized_range<Range>) keys_.reserve(static_cast<std::size_t>(std::ranges::size(range)));
    // A temporary string ends with its step, and so does the element of a single-pass range.
    constexpr bool can_borrow =
        std::ranges::forward_range<Range> && (std::is_reference_v<Element> || std::same_as<Element, std::string_view>);
    if constexpr (can_borrow) {
      for (const std::string_view key : range) keys_.push_back(key);
    } else {
      const auto copies = std::make_shared<std::vector<std::string>>();
      for (auto&& key : range) copies->emplace_back(std::string_view{key});
      keys_.assign(copies->begin(), copies->end());
      copies_ = copies;
    }
  }

  [[nodiscard]] std::size_t size() const noexcept { return keys_.size(); }
  [[nodiscard]] auto begin() const noexcept { return keys_.begin(); }
  [[nodiscard]] auto end() const noexcept { return keys_.end(); }

 private:
  std::vector<std::string_view> keys_;
  std::shared_ptr<const std::vector<std::string>> copies_;  // null if the strings are borrowed
};

}  // namespace norikv
