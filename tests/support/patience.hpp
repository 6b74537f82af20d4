#pragma once

#include <algorithm>
#include <cstdlib>

namespace norikv::test {

/// The factor for timeouts that guard against hangs. `./dev sanitize` applies the same factor to Meson's timeouts.
[[nodiscard]] inline double patience() {
  const char* const factor = std::getenv("NORIKV_TEST_TIMEOUT_FACTOR");
  return factor == nullptr ? 1 : std::max(1.0, std::atof(factor));
}

}  // namespace norikv::test
