#pragma once

#include <cstddef>

namespace norikv::util {

/// Asks the processor to load these bytes into its cache, without waiting for them.
/// It is always inlined, because g++ drops the calls of a function that has no other effect.
[[gnu::always_inline]] inline void prefetch(const void* address, std::size_t size) noexcept {
  constexpr std::size_t cache_line = 64;
#pragma GCC unroll 8
  for (std::size_t at = 0; at < size; at += cache_line) __builtin_prefetch(static_cast<const char*>(address) + at);
}

}  // namespace norikv::util
