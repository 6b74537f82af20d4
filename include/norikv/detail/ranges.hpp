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

// The views of several ranges have no `base()`.
#ifdef __cpp_lib_ranges_zip
template <class... Views>
inline constexpr bool has_lazy_base<std::ranges::zip_view<Views...>> = (is_read_later<Views> || ...);
template <class F, class... Views>
inline constexpr bool has_lazy_base<std::ranges::zip_transform_view<F, Views...>> = (is_read_later<Views> || ...);
#endif
#ifdef __cpp_lib_ranges_cartesian_product
template <class First, class... Others>
inline constexpr bool has_lazy_base<std::ranges::cartesian_product_view<First, Others...>> = is_read_later<First>;
#endif
#ifdef __cpp_lib_ranges_concat
template <class... Views>
inline constexpr bool has_lazy_base<std::ranges::concat_view<Views...>> = (is_read_later<Views> || ...);
#endif

/// A view that can be copied usually refers to the caller's data.
template <class Range>
struct IsReadLater : std::bool_constant<!std::is_reference_v<Range> && std::ranges::input_range<Range> &&
                                        !std::ranges::forward_range<Range> && !std::is_copy_constructible_v<Range> &&
                                        !std::ranges::range<const Range> && has_lazy_base<Range>> {};

}  // namespace norikv::detail::ranges
