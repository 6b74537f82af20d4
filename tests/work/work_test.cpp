#include <algorithm>
#include <chrono>
#include <cstddef>
#include <cstdint>

#include "support/catch.hpp"
#include "work/counter.hpp"
#include "work/full_client.hpp"

// An event that touches all operations must cost a constant amount for each, or it would block the loop of a full
// client.
namespace norikv::work_test {
namespace {

using namespace std::chrono_literals;

using Step = void (FullClient::*)();
struct Load {
  const char* name;
  Step start;
};

/// From the event until all timeouts have passed.
struct Work {
  double total = 0;
  double longest_turn = 0;  ///< The total can hide a quadratic part behind the many retries that follow the event.
};

Work work_of(const Load& load, Step event, bool fails_fast, std::size_t size) {
  FullClient client{size, fails_fast};
  (client.*load.start)();
  client.run_for(300ms);
  REQUIRE(client.pending() >= size / 2);
  static_cast<void>(client.take_longest_turn());
  const std::uint64_t before = work_so_far();
  (client.*event)();
  const std::uint64_t of_call = work_so_far() - before;
  client.run_for(6s);
  return {static_cast<double>(work_so_far() - before),
          static_cast<double>(std::max(of_call, client.take_longest_turn()))};
}

void check_growth(Step event, bool fails_fast = false) {
  const Load load =
      GENERATE(Load{"gets", &FullClient::start_gets}, Load{"puts", &FullClient::start_puts},
               Load{"bulk calls", &FullClient::start_bulk_calls}, Load{"watches", &FullClient::start_watches});
  CAPTURE(load.name);
  const Work full = work_of(load, event, fails_fast, LimitOptions{}.operations);
  const Work tenth = work_of(load, event, fails_fast, LimitOptions{}.operations / 10);
  constexpr double most = 15;  // Heaps and sorted sets add a logarithm.
  CHECK(full.total > tenth.total);
  CHECK(full.total / tenth.total < most);
  CHECK(full.longest_turn / tenth.longest_turn < most);
}

}  // namespace

TEST_CASE("Work is linear at a broken connection") { check_growth(&FullClient::break_connection); }
TEST_CASE("Work is linear at an outage with fail_fast") { check_growth(&FullClient::break_connection, true); }
TEST_CASE("Work is linear at a restart") { check_growth(&FullClient::restart); }
TEST_CASE("Work is linear at timeouts") { check_growth(&FullClient::stay_frozen); }
TEST_CASE("Work is linear when a frozen server continues") { check_growth(&FullClient::thaw); }
TEST_CASE("Work is linear at the end of a scope") { check_growth(&FullClient::end_scope); }
TEST_CASE("Work is linear at a close") { check_growth(&FullClient::close); }
TEST_CASE("Work is linear at set_nodes") { check_growth(&FullClient::replace_node); }
TEST_CASE("Work is linear at a new token") { check_growth(&FullClient::refuse_token); }
TEST_CASE("Work is linear at a changed number of shards") { check_growth(&FullClient::restart_with_more_shards); }

}  // namespace norikv::work_test
