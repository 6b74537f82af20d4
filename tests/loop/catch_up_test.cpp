#include <chrono>
#include <optional>

#include "loop/catch_up.hpp"
#include "support/catch.hpp"

namespace norikv::catch_up_test {

using namespace std::chrono_literals;
using loop::CatchUp;

TEST_CASE("A loop that is on time fires time-outs at once") {
  CatchUp catch_up;
  const TimePoint due{};
  CHECK(catch_up.may_time_out(std::nullopt, due, 0));
  CHECK(catch_up.may_time_out(due, due - 1s, 0));
  CHECK(catch_up.may_time_out(due, due + CatchUp::usual, 0));
}

TEST_CASE("After a delay time-outs wait for two rounds, once") {
  CatchUp catch_up;
  const TimePoint due{}, late = due + 1s;
  CHECK_FALSE(catch_up.may_time_out(due, late, 7));
  CHECK_FALSE(catch_up.may_time_out(due, late, 7));
  CHECK_FALSE(catch_up.may_time_out(due, late, 8));
  CHECK(catch_up.may_time_out(due, late, 9));
  // A new delay starts a new wait.
  CHECK_FALSE(catch_up.may_time_out(due, late, 9));
  CHECK(catch_up.may_time_out(std::nullopt, late, 10));
  CHECK_FALSE(catch_up.may_time_out(due, late, 11));
}

TEST_CASE("It has caught up only if time-outs have waited, and their rounds are over") {
  CatchUp catch_up;
  const TimePoint due{}, late = due + 1s;
  CHECK_FALSE(catch_up.has_caught_up(7));
  REQUIRE_FALSE(catch_up.may_time_out(due, late, 7));
  CHECK_FALSE(catch_up.has_caught_up(8));
  CHECK(catch_up.has_caught_up(9));
  REQUIRE(catch_up.may_time_out(due, late, 9));
  CHECK_FALSE(catch_up.has_caught_up(9));
}

}  // namespace norikv::catch_up_test
