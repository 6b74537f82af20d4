#pragma once

#include <atomic>
#include <cstddef>

// Counts of the library's libuv calls, system calls and allocations, kept by seams.cpp.
namespace norikv::test::seams {

inline std::atomic<int> async_sends{0};
inline std::atomic<int> timer_starts{0};
inline std::atomic<int> joins{0};
inline std::atomic<bool> refuse_threads{false};

inline std::atomic<std::size_t> allocations{0};
inline std::atomic<std::size_t> bytes_allocated{0};  // currently allocated

}  // namespace norikv::test::seams
