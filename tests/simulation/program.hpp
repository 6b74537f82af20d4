#pragma once

#include <algorithm>
#include <atomic>
#include <charconv>
#include <cstdint>
#include <cstring>
#include <map>
#include <string_view>
#include <thread>
#include <vector>

// Helpers for the programs `simulate` and `mutants`.
namespace norikv::simulation {

/// Parses numeric options and switches. Returns false for any other argument.
inline bool read_arguments(int count, char** words, const std::map<std::string_view, std::uint64_t*>& numbers,
                           const std::map<std::string_view, bool*>& switches) {
  for (int i = 1; i < count; ++i) {
    if (const auto found = switches.find(words[i]); found != switches.end()) {
      *found->second = true;
      continue;
    }
    const auto found = numbers.find(words[i]);
    if (found == numbers.end() || ++i == count) return false;
    if (std::from_chars(words[i], words[i] + std::strlen(words[i]), *found->second).ec != std::errc{}) return false;
  }
  return true;
}

inline std::uint64_t processors() { return std::max(1U, std::thread::hardware_concurrency()); }

/// Calls `work` with each number in [first, end), on `threads` threads.
template <class Work>
void on_threads(std::uint64_t threads, std::uint64_t first, std::uint64_t end, Work work) {
  std::atomic<std::uint64_t> next{first};
  std::vector<std::thread> workers;
  for (std::uint64_t i = 0; i < threads; ++i) {
    workers.emplace_back([&] {
      for (std::uint64_t number = next++; number < end; number = next++) work(number);
    });
  }
  for (std::thread& worker : workers) worker.join();
}

}  // namespace norikv::simulation
