#pragma once

#include <concepts>
#include <cstddef>
#include <initializer_list>
#include <memory>
#include <string>
#include <string_view>
#include <type_traits>
#include <utility>
#include <vector>

#include <norikv/detail/listed.hpp>
#include <norikv/detail/ranges.hpp>
#include <norikv/detail/standard.hpp>

namespace norikv {

/// The keys of one call: a braced list, or any range of strings or string views. Meant to be a temporary argument: it
/// borrows the strings of a braced list, which must live until the call returns. A range is copied.
class Keys {
 public:
  Keys(std::initializer_list<detail::Listed<std::string_view>> keys) : keys_(keys.begin(), keys.end()) {}

  template <class Range, class Element = detail::ranges::Element<Range>>
  requires(!std::same_as<std::remove_cvref_t<Range>, Keys> && std::convertible_to<Element, std::string_view>)
      Keys(Range&& range) {  // NOLINT(google-explicit-constructor)
    // No type tells whether a key outlives its step: even a reference can refer to a buffer that the next key reuses.
    std::string bytes;
    std::vector<std::size_t> sizes;
    for (auto&& element : range) {
      const std::string_view key = std::forward<decltype(element)>(element);
      bytes += key;
      sizes.push_back(key.size());
    }
    bytes_ = std::make_shared<const std::string>(std::move(bytes));
    keys_.reserve(sizes.size());
    std::string_view rest = *bytes_;
    for (const std::size_t size : sizes) {
      keys_.push_back(rest.substr(0, size));
      rest.remove_prefix(size);
    }
  }

  [[nodiscard]] std::size_t size() const noexcept { return keys_.size(); }
  [[nodiscard]] auto begin() const noexcept { return keys_.begin(); }
  [[nodiscard]] auto end() const noexcept { return keys_.end(); }

 private:
  std::vector<std::string_view> keys_;
  std::shared_ptr<const std::string> bytes_;  // the keys of a range, one after the other
};

}  // namespace norikv
