// Cases with each outcome, whose summary counting.py checks.
#include <cstdio>

#include "support/catch.hpp"

TEST_CASE("A sum") { CHECK(1 + 1 == 2); }

TEST_CASE("A sum's [odd], \"quoted\" name") {
  const int sum = 1 + 1;
  INFO("a hint");
  CHECK(sum == 3);
  for (int line = 0; line < 100; ++line) std::fputs("noise\n", stderr);
}

TEST_CASE("A skipped case") { norikv::test::skip("the reason"); }
