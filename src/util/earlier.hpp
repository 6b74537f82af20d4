#pragma once

#include <optional>

#include <norikv/types.hpp>

namespace norikv::util {

/// The earlier of two times; unset means never.
[[nodiscard]] inline std::optional<TimePoint> earlier(std::optional<TimePoint> one,
                                                      std::optional<TimePoint> other) noexcept {
  if (!one || !other) return one ? one : other;
  return *one < *other ? one : other;
}

}  // namespace norikv::util
