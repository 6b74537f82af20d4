#include "loop/repeat_budget.hpp"

#include <chrono>

#include "support/catch.hpp"

namespace norikv::repeat_budget_test {

using loop::RepeatBudget;
using namespace std::chrono_literals;

namespace {

constexpr TimePoint start{1h};

Duration budget_after(Duration absence) {
  RepeatBudget budget;
  budget.on_work_left(start);
  return budget.take(start + absence);
}

}  // namespace

TEST_CASE("The budget is half of the loop's absence, and at most 25 ms", "[repeat]") {
  CHECK(budget_after(5ms) == 2500us);
  CHECK(budget_after(40ms) == 20ms);
  CHECK(budget_after(1h) == 25ms);
}

TEST_CASE("An absence of less than 5 ms gives no budget", "[repeat]") {
  CHECK(budget_after(4999us) == 0ms);
  CHECK(budget_after(-1s) == 0ms);  // The loop has moved to a thread with another host time.
}

TEST_CASE("Only the wake-up that follows left work has a budget", "[repeat]") {
  RepeatBudget budget;
  CHECK(budget.take(start) == 0ms);
  budget.on_work_left(start);
  CHECK(budget.take(start + 1s) == 25ms);
  CHECK(budget.take(start + 2s) == 0ms);
}

TEST_CASE("A turn between two wake-ups does not shorten the absence", "[repeat]") {
  RepeatBudget budget;
  budget.on_work_left(start);
  budget.on_work_left(start + 39ms);
  CHECK(budget.take(start + 40ms) == 20ms);
}

}  // namespace norikv::repeat_budget_test
