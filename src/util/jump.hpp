#pragma once

#include <cfloat>
#include <cstdint>
#include <limits>

#if defined(__FAST_MATH__)
#error "The shard of a key depends on exact IEEE arithmetic: build without -ffast-math"
#endif

namespace norikv::util {

static_assert(std::numeric_limits<double>::is_iec559 && FLT_EVAL_METHOD == 0,
              "the shard of a key depends on IEEE doubles without excess precision");

/// The jump as the paper and the server have it: divided first, then multiplied. The other order rounds differently for
/// rare hashes. Can't overflow: bucket + 1 < 2^32 and the quotient is at most 2^31.
inline std::int64_t jump_from(std::int64_t bucket, double divisor) noexcept {
  return static_cast<std::int64_t>(static_cast<double>(bucket + 1) * (2147483648.0 / divisor));
}

/// Visits the ascending sequence of buckets that jump hash gives a key, as far as they are below `buckets`.
///
/// Each jump depends on the previous one, so the latency of that chain dominates. Here it is one integer
/// multiplication; doubles would add two conversions. The divisions depend only on the hash, so the CPU runs them
/// ahead.
template <class Visit>
void for_each_jump(std::uint64_t hash, std::uint32_t buckets, Visit visit) {
  constexpr std::int64_t one = std::int64_t{1} << 31;
  std::int64_t next = 0;
  do {
    const std::int64_t bucket = next;
    visit(static_cast<std::uint32_t>(bucket));
    hash = hash * 2862933555777941757u + 1;
    const auto divisor = static_cast<double>(static_cast<std::int64_t>(hash >> 33) + 1);
    // The server's quotient in fixed point, truncated to units of 2^-31.
    const auto quotient = static_cast<std::int64_t>(4611686018427387904.0 / divisor);
    std::int64_t product = 0;
    if (__builtin_mul_overflow(bucket + 1, quotient, &product)) break;  // beyond 2^32 buckets
    next = product >> 31;
    // Truncation makes the product too small by less than bucket + 1 units, and the server's rounding adds at most
    // 2^10. In the rare case that this could reach the next bucket, use the server's floating-point formula.
    if ((product & (one - 1)) + bucket + 1 + 1024 >= one) [[unlikely]]
      next = jump_from(bucket, divisor);
  } while (next < static_cast<std::int64_t>(buckets));
}

}  // namespace norikv::util
