#include "support/session_script.hpp"

// `wait_ready`, when the answer to a request overtakes a node's first view.
namespace norikv::core_session_readiness_test {

using namespace norikv::test;
using namespace std::chrono_literals;

TEST_CASE("After an answer, wait_ready waits for the node's first view") {
  Script script{watched_nodes(1)};
  const auto earlier = script.wait_ready(Need::any_node);
  lead(script, 0, 0);
  CHECK(script.session().cluster()->nodes[0].health == NodeHealth::up);
  const auto later = script.wait_ready(Need::any_node);
  script.wait(100ms);
  CHECK((earlier.pending() && later.pending()));
  script.claims(0, {0});
  CHECK((earlier.ready() && later.ready()));
  CHECK(script.session().cluster()->members.size() == 1);
}

TEST_CASE("The wait for a view ends 250 ms after the first answer") {
  Script script{watched_nodes(1)};
  const auto waiting = script.wait_ready(Need::any_node);
  script.wait(1s);
  lead(script, 0, 0);
  script.wait(249ms);
  lead(script, 0, 0);
  CHECK(waiting.pending());
  script.wait(1ms);
  CHECK(waiting.ready());
  CHECK(script.wait_ready(Need::any_node).ready());
}

TEST_CASE("Whatever ends the wait for a view, wait_ready succeeds") {
  Script script{watched_nodes(1)};
  const auto waiting = script.wait_ready(Need::any_node, 100ms);
  lead(script, 0, 0);
  REQUIRE(waiting.pending());
  SECTION("its timeout") { script.wait(100ms); }
  SECTION("a close") { script.close(); }
  SECTION("an outage") { script.begin_outage(0); }
  SECTION("the end of the stream") { script.end_stream(0, GENERATE(7, 12, 14, 16)); }
  CHECK(waiting.ready());
}

TEST_CASE("No view is awaited from a stream that was refused before the answer, or has sent one before") {
  Script script{watched_nodes(1)};
  SECTION("refused") { script.end_stream(0, GENERATE(7, 14)); }
  SECTION("refused, and opened again") {
    script.end_stream(0, 7);
    script.wait(100ms);
  }
  SECTION("broken after a view") {
    script.claims(0, {0});
    script.end_stream(0);
    script.wait(100ms);
  }
  lead(script, 0, 0);
  CHECK(script.wait_ready(Need::any_node).ready());
}

TEST_CASE("A client that has started before its server waits for the first view too") {
  Script script{watched_nodes(1)};
  const auto waiting = script.wait_ready(Need::any_node);
  script.begin_outage(0);
  script.end_stream(0);
  script.end_outage(0);
  lead(script, 0, 0);
  script.wait(1ms);
  CHECK(waiting.pending());
  script.claims(0, {0});
  CHECK(waiting.ready());
}

TEST_CASE("One view is enough for any_node, and all_nodes waits for that of each node") {
  Script script{watched_nodes(2)};
  const auto any = script.wait_ready(Need::any_node);
  const auto all = script.wait_ready(Need::all_nodes);
  lead(script, 0, 0);
  script.claims(1, {1});
  CHECK(any.ready());
  CHECK(all.pending());
  script.claims(0, {0});
  CHECK(all.ready());
}

}  // namespace norikv::core_session_readiness_test
