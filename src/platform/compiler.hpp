#pragma once

#include <cstdint>

// What g++ and Clang have built in, and its counterpart for MSVC.
#if defined(_MSC_VER) && !defined(__clang__)

#include <intrin.h>

#define NORIKV_ALWAYS_INLINE __forceinline
#define NORIKV_UNROLL_8
#define NORIKV_PREFETCH(address) _mm_prefetch(address, _MM_HINT_T0)
#define NORIKV_BEFORE_STATIC_OBJECTS(function)                                \
  __pragma(warning(suppress : 4073)) __pragma(init_seg(lib)) void function(); \
  const bool function##_has_run = (function(), true);                         \
  void function()

namespace norikv::platform {

NORIKV_ALWAYS_INLINE bool multiply_overflows(std::int64_t one, std::int64_t other, std::int64_t& product) noexcept {
  std::int64_t high = 0;
  product = _mul128(one, other, &high);
  return high != product >> 63;
}

}  // namespace norikv::platform

#else

#define NORIKV_ALWAYS_INLINE [[gnu::always_inline]] inline
/// Stands before a loop.
#define NORIKV_UNROLL_8 _Pragma("GCC unroll 8")
#define NORIKV_PREFETCH(address) __builtin_prefetch(address)
/// Begins the definition of a function that runs when the library is loaded, before ordinary static constructors.
#define NORIKV_BEFORE_STATIC_OBJECTS(function) [[gnu::constructor(101)]] void function()

namespace norikv::platform {

NORIKV_ALWAYS_INLINE bool multiply_overflows(std::int64_t one, std::int64_t other, std::int64_t& product) noexcept {
  return __builtin_mul_overflow(one, other, &product);
}

}  // namespace norikv::platform

#endif
