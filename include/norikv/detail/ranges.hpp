#pragma once

#include <iterator>
#include <ranges>
#include <type_traits>
#include <utility>

#include <norikv/detail/standard.hpp>

namespace norikv::detail::ranges {

using std::begin;

/// What a range-based `for` gets from a range. Unlike `std::ranges`, that also accepts the simplest iterators.
template <class Range>
using Element = decltype(*begin(std::declval<Range&>()));

/// Whether a bulk write keeps an argument of this type. A view that can be copied usually refers to the caller's data.
template <class Range>
inline constexpr bool is_read_later =
    !std::is_reference_v<Range> && std::ranges::input_range<Range> && !std::ranges::forward_range<Range> &&
    !std::is_copy_constructible_v<Range> && !std::ranges::range<const Range>;

}  // namespace norikv::detail::ranges
