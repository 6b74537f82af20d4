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

template <class Range>
struct IsReadLater;

/// Whether a bulk write keeps an argument of this type, which is a reference for a variable.
template <class Range>
inline constexpr bool is_read_later = IsReadLater<Range>::value;

/// Whether the ranges from which a view takes its elements allow it to be read later. Its own type does not tell: a
/// joined view of a temporary container is move-only and single-pass, like a generator.
template <class Range>
inline constexpr bool has_lazy_base = true;

template <class View>
using Base = decltype(std::declval<View>().base());

template <class View>
requires std::ranges::range<Base<View>>
inline constexpr bool has_lazy_base<View> =
    !std::is_lvalue_reference_v<Base<View>> && is_read_later<std::remove_reference_t<Base<View>>>;

/// Whether a view makes its elements without a container.
template <class View>
inline constexpr bool needs_no_container = is_read_later<View>;
template <class View>
requires std::ranges::view<Base<View>>
inline constexpr bool needs_no_container<View> = needs_no_container<Base<View>>;
template <class Value, class Bound>
inline constexpr bool needs_no_container<std::ranges::iota_view<Value, Bound>> = true;
#ifdef __cpp_lib_ranges_repeat
template <class Value, class Bound>
inline constexpr bool needs_no_container<std::ranges::repeat_view<Value, Bound>> = true;
#endif

// The views of several ranges have no `base()`.
template <class... Views>
inline constexpr bool are_lazy = (is_read_later<Views> || ...) && (needs_no_container<Views> && ...);
#ifdef __cpp_lib_ranges_zip
template <class... Views>
inline constexpr bool has_lazy_base<std::ranges::zip_view<Views...>> = are_lazy<Views...>;
template <class F, class... Views>
inline constexpr bool has_lazy_base<std::ranges::zip_transform_view<F, Views...>> = are_lazy<Views...>;
#endif
#ifdef __cpp_lib_ranges_cartesian_product
template <class... Views>
inline constexpr bool has_lazy_base<std::ranges::cartesian_product_view<Views...>> = are_lazy<Views...>;
#endif
#ifdef __cpp_lib_ranges_concat
template <class... Views>
inline constexpr bool has_lazy_base<std::ranges::concat_view<Views...>> = are_lazy<Views...>;
#endif

/// A view that can be copied usually refers to the caller's data.
template <class Range>
struct IsReadLater : std::bool_constant<!std::is_reference_v<Range> && std::ranges::input_range<Range> &&
                                        !std::ranges::forward_range<Range> && !std::is_copy_constructible_v<Range> &&
                                        !std::ranges::range<const Range> && has_lazy_base<Range>> {};

}  // namespace norikv::detail::ranges
