#pragma once

#include <cstdio>
#include <exception>

namespace norikv::detail {

/// Ends the process for a mistake of the program that no result can report.
[[noreturn]] inline void terminate_for(const char* mistake) noexcept {
  static_cast<void>(std::fprintf(stderr, "norikv: %s\n", mistake));
  std::terminate();
}

}  // namespace norikv::detail
