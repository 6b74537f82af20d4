#pragma once

#include <cstdint>

// Wraps the C library's malloc to count allocations on demand. This also covers `operator new` and the allocators of
// other libraries.
namespace norikv::bench {

void start_counting_allocations();
/// Returns the number of allocations in all threads since counting started.
[[nodiscard]] std::uint64_t stop_counting_allocations();

/// Starts tracking live heap bytes for `bytes_held`. Call it at program start, so that no uncounted memory is freed.
void start_summing_memory();
[[nodiscard]] std::int64_t bytes_held();

}  // namespace norikv::bench
