#pragma once

/// Formatters for `std::format`, and for fmt if it is available. They print what `operator<<` prints, and
/// take the format specifications of a string, such as `{:>20}`. A program's own formatter for one type takes
/// precedence. No other header includes this one.
///
/// `operator<<` prints errors, results, entries, versions, events, statistics, enumerators and `ClientOptions`, and a
/// `std::optional` of them. The output is meant for people, and its format may change. Options are printed without
/// their secrets, but entries and key events print their keys and values.
///
/// If you use spdlog with its bundled fmt, include spdlog first. Otherwise this header includes the system's fmt, and
/// the program does not link.
#include <norikv/detail/printable.hpp>

#include <concepts>
#include <format>
#include <string>
#include <string_view>

// A program that has included another copy of fmt, such as that of spdlog, keeps it.
#if !defined(FMT_VERSION) && __has_include(<fmt/format.h>)
#include <fmt/format.h>
#endif

/// \cond
// Only constraints narrow these, so that any formatter for `std::optional`, such as that of fmt/std.h, takes
// precedence.
template <norikv::detail::printable T, std::same_as<char> Char>
struct std::formatter<T, Char> : std::formatter<std::string_view, char> {
  template <class Context>
  auto format(const T& value, Context& context) const {
    return std::formatter<std::string_view, char>::format(norikv::detail::Printable{value}.text, context);
  }
};

#ifdef FMT_VERSION
template <norikv::detail::printable T, std::same_as<char> Char, class Enable>
struct fmt::formatter<T, Char, Enable> : fmt::formatter<fmt::string_view, char> {
  template <class Context>
  auto format(const T& value, Context& context) const {
    return fmt::formatter<fmt::string_view, char>::format(norikv::detail::Printable{value}.text, context);
  }
};
#endif
/// \endcond
