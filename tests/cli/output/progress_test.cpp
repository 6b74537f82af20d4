#include "cli/output/progress.hpp"

#include <chrono>

#include "support/catch.hpp"

namespace norikv::progress_test {

using namespace norikv::cli;
using namespace std::chrono_literals;

TEST_CASE("the progress bar shows share, count, rate and time left") {
  CHECK(progress_line("storing", progress_of(50'000, 200'000), 25s, 60) ==
        "storing [##......]  25%  50,000  2,000/s  1m15s left");
  CHECK(progress_line("storing", progress_of(50'000, std::nullopt), 25s, 60) == "storing 50,000  2,000/s");
}

TEST_CASE("the progress bar never wraps") {
  for (std::size_t columns = 1; columns < 200; ++columns)
    CHECK(progress_line("comparing", progress_of(123'456'789, 999'999'999), 100h, columns).size() < columns);
}

}  // namespace norikv::progress_test
