#include "core/routing/leader_search.hpp"

#include "support/catch.hpp"
#include "support/core_parts.hpp"

namespace norikv::core_leader_search_test {

using namespace norikv::core;
using namespace std::chrono_literals;

struct Part : test::CoreParts {
  LeaderSearch search;
};

TEST_CASE_METHOD(Part, "The latest read that waits for a leader becomes the searcher") {
  search.wait(0, {OpId{1}, true}, start);
  search.wait(0, {OpId{2}, true}, start);
  search.wait(0, {OpId{3}, false}, start);
  CHECK(search.take_changed() == 0U);
  CHECK(LeaderSearch::take_searcher(*search.find(0)) == OpId{2});
  search.leave(0, OpId{1});
  CHECK_FALSE(LeaderSearch::take_searcher(*search.find(0)));
}

TEST_CASE_METHOD(Part, "After 16 rounds a search pauses for long, until its shard has had a leader") {
  for (int round = 0; round < 16; ++round) CHECK(search.end_round(0, start, start, 1) == start);
  search.suspend(0);
  CHECK(search.end_round(0, start, start, 1) == start + 2s);
  CHECK(search.end(0).rounds == 17);
  CHECK(search.end_round(0, start, start, 1) == start);
}

TEST_CASE_METHOD(Part, "A timeout behind a search that reached no node is reported as unavailable") {
  const bool reached = GENERATE(false, true);
  search.record_attempt(0, {"a:1", reached ? ErrorCode::not_leader : ErrorCode::unavailable, "", 1ms});
  search.record_attempt(0, {"b:1", ErrorCode::unavailable, "refused", 1ms});
  ErrorFacts facts{Ending::out_of_time, verdict_of(ErrorCode::deadline_exceeded)};
  facts.awaits_search = true;
  search.add_attempts_to(facts);
  const Error error = report_error(facts);
  CHECK(error.code == (reached ? ErrorCode::deadline_exceeded : ErrorCode::unavailable));
  CHECK(error.node == "b:1");
  CHECK(error.attempts_made == 2);
}

}  // namespace norikv::core_leader_search_test
