#pragma once

#include <iterator>
#include <utility>

#include <norikv/detail/standard.hpp>

namespace norikv::detail::ranges {

using std::begin;

/// What a range-based `for` gets from a range. Unlike `std::ranges`, that also accepts the simplest iterators.
template <class Range>
using Element = decltype(*begin(std::declval<Range&>()));

}  // namespace norikv::detail::ranges
