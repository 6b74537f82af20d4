#include "support/session_script.hpp"

// Two nodes of one client that both lead a shard, and do not share their data.
namespace norikv::core_session_separate_stores_test {

using namespace norikv::test;
using namespace std::chrono_literals;

namespace {

/// Both nodes begin with the same configuration and the same epoch, as one server under two addresses has.
struct Rivals : Script {
  Rivals() : Script(watched_nodes(2)) {}

  void pass(int seconds) {
    for (; seconds > 0; --seconds) {
      for (std::size_t node = 0; node < views.size(); ++node) {
        ++views[node].epoch;
        if (streaming(node)) show(node, views[node]);
      }
      wait(1s);
    }
  }
  [[nodiscard]] bool refuses_reads() {
    const Submitted read = get(0);
    if (!read.pending()) return read.error().cause == ErrorCause::rival_leaders;
    cancel(read);
    return false;
  }

  std::vector<wire::View> views{view_of(0, 10, {0}), view_of(0, 10, {0})};
};

}  // namespace

TEST_CASE("Operations fail with the words of the warning once two nodes are known to be separate stores") {
  Rivals script;
  SECTION("another id") { script.views[1] = view_of(1, 10, {0}); }
  SECTION("another address of its own") { script.views[1].nodes[0].address = "0.0.0.0:7448"; }
  SECTION("another epoch") { script.views[1].epoch += 3; }
  script.pass(3);
  CHECK_FALSE(script.refuses_reads());
  script.pass(2);
  REQUIRE(script.warnings.size() == 1);
  for (const Submitted& operation : {script.get(0), script.put(1), script.remove(0)}) {
    REQUIRE(operation.failed_with(ErrorCode::unavailable));
    const Error& error = operation.error();
    CHECK((error.cause == ErrorCause::rival_leaders && !error.maybe_applied && error.advice() == Advice::do_not_retry));
    CHECK(error.message.starts_with(script.warnings.front().message));
    CHECK(error.message.contains("lasts until set_nodes"));
  }
}

TEST_CASE("Rivals that share their data cause no errors") {
  Rivals script;
  SECTION("one node, whose views on one connection fall behind") {
    script.pass(1);
    for (int second = 0; second < 5; ++second) {
      --script.views[1].epoch;
      script.pass(1);
    }
  }
  SECTION("one node, which restarts") {
    script.pass(5);
    script.end_stream(0);
    script.views[0].epoch = 0;
    script.views.pop_back();
    script.pass(2);
    CHECK_FALSE(script.refuses_reads());
    script.end_stream(1);
    script.views.push_back(script.views[0]);
  }
  SECTION("nodes that have listed each other once") {
    script.views[1] = view_of(1, 10, {0});
    script.views[0].nodes.push_back({"node1", "b:8447", "follower"});
    script.pass(1);
    script.views[0].nodes.pop_back();
  }
  script.pass(10);
  CHECK_FALSE(script.refuses_reads());
}

TEST_CASE("A client that moves to another store gets no errors") {
  Rivals script;
  script.views[1] = view_of(1, 10, {0});
  script.session().set_nodes({address_of(0)}, script.now());
  script.wait(0s);
  script.pass(5);
  script.session().set_nodes({address_of(1)}, script.now());
  script.wait(0s);
  script.pass(5);
  CHECK_FALSE(script.refuses_reads());
}

TEST_CASE("The errors outlast the failure of one store, and end when the nodes are one store") {
  Rivals script;
  script.views[1] = view_of(1, 10, {0});
  script.pass(5);
  const wire::View second = script.views[1];
  script.views.pop_back();
  script.end_stream(1);
  script.pass(10);
  CHECK(script.refuses_reads());
  SECTION("one is removed") { script.session().set_nodes({address_of(0)}, script.now()); }
  SECTION("they form a cluster") { script.views[0].nodes.push_back(second.nodes[0]); }
  script.pass(1);
  CHECK_FALSE(script.refuses_reads());
}

}  // namespace norikv::core_session_separate_stores_test
