#include "cli/commands/cluster_status.hpp"

#include <memory>
#include <string>
#include <utility>
#include <vector>

#include <norikv/routing.hpp>

#include "cli/commands/node_check.hpp"
#include "support/catch.hpp"

namespace norikv::cluster_status_test {

using namespace norikv::cli;
using namespace std::chrono_literals;

namespace {

using Shards = std::vector<std::uint32_t>;
using Problems = std::vector<std::string>;

const Target target{
    .nodes = {"a:1", "b:1"}, .nodes_source = "--nodes", .shards = 4, .timeout = 2s, .shards_source = "--shards"};

constexpr ShardView led{0, LeaderSource::view, true};
constexpr ShardView leaderless{-1, LeaderSource::none, true};
constexpr ShardView unused{};

/// A node that is up and has sent its shards.
NodeReport node(std::string address, std::initializer_list<ShardView> shards) {
  auto view = std::make_shared<ClusterView>();
  NodeView self;
  self.address = address;
  self.id = "node of " + address;
  self.health = NodeHealth::up;
  self.shards_complete = true;
  view->nodes = {self};
  view->shards = shards;
  return {std::move(address), std::move(view), 300us};
}

template <class Change>
NodeReport changed(NodeReport report, Change change) {
  auto view = std::make_shared<ClusterView>(*report.view);
  NodeView self = view->nodes.front();
  change(self);
  view->nodes = {self};
  report.view = std::move(view);
  return report;
}

/// A node that was never connected, and whose reads failed like this.
NodeReport failing(std::string address, ErrorCode code, std::string detail) {
  NodeReport report = changed(node(address, {unused, unused, unused, unused}), [](NodeView& self) {
    self.id.clear();
    self.health = NodeHealth::down;
    self.shards_complete = false;
  });
  report.round_trip.reset();
  report.error.emplace();
  report.error->code = code;
  report.error->attempts = {{std::move(address), code, std::move(detail), 1ms}};
  return report;
}

NodeReport down(std::string address) {
  NodeReport report = failing(std::move(address), ErrorCode::unavailable, "the transport's words");
  report.error->cause = report.error->attempts.front().cause = ErrorCause::connection_refused;
  return report;
}

bool contains(const std::string& text, const std::string& part) { return text.contains(part); }

}  // namespace

TEST_CASE("the key that status reads is in shard 0 whatever the number of shards is") {
  for (std::uint32_t shards = 1; shards <= 1U << 20U; shards += 1 + shards / 100) {
    if (shard_of(key_of_shard_0, shards) != 0) FAIL(shards);
  }
  CHECK(shard_of(key_of_shard_0, 1U << 20U) == 0);
}

TEST_CASE("a cluster is healthy if all nodes answer and all shards that exist have a leader") {
  const ClusterStatus status =
      judge({node("a:1", {led, leaderless, unused, unused}), node("b:1", {leaderless, led, unused, unused})}, target);
  CHECK(status.healthy());
  REQUIRE(status.nodes.size() == 2);
  CHECK(status.nodes[0] == ClusterStatus::Node{"a:1", NodeHealth::up, 300us, Shards{0}});
  CHECK(status.nodes[1].leads == Shards{1});
  CHECK(status.without_leader.empty());
  CHECK(status.unused == 2);
}

TEST_CASE("a node may lead nothing if others lead") {
  CHECK(
      judge({node("a:1", {led, led, led, led}), node("b:1", {leaderless, leaderless, leaderless, leaderless})}, target)
          .healthy());
}

TEST_CASE("a shard that exists and has no leader is a problem") {
  const ClusterStatus status = judge({node("a:1", {led, leaderless, leaderless, unused})}, target);
  CHECK(status.without_leader == Shards{1, 2});
  CHECK(status.unused == 1);
  CHECK(status.unconfirmed_shards == 4);
  CHECK_FALSE(judge({node("a:1", {led, unused, unused, led})}, target).unconfirmed_shards);
  CHECK(status.problems == Problems{"no leader for shards 1-2: start all nodes, and name them with --nodes"});
}

TEST_CASE("a number of shards that is not given counts only if it is proven") {
  const auto judged = [](bool is_count_unknown) {
    NodeReport report =
        changed(node("a:1", {led, unused, led, unused}), [](NodeView& self) { self.highest_shard = 2; });
    auto view = std::make_shared<ClusterView>(*report.view);
    view->total_shards = 4;
    view->total_shards_in_doubt = is_count_unknown;
    report.view = view;
    return judge({report}, {{"a:1"}, "--url"});
  };
  CHECK(judged(true).least_shards == 3);
  CHECK(judged(true).unused == 1);
  CHECK_FALSE(judged(false).least_shards);
  CHECK(judged(false).unused == 2);
}

TEST_CASE("if several nodes lead nothing, the limit of NoriKV 0.1.0 is named") {
  const auto idle = [](const char* address) { return node(address, {leaderless, unused, unused, unused}); };
  const ClusterStatus status = judge({idle("a:1"), idle("b:1")}, target);
  REQUIRE(status.problems.size() == 1);
  CHECK(contains(status.problems[0], "run a single node"));
  CHECK_FALSE(contains(judge({idle("a:1")}, target).problems.at(0), "run a single node"));
}

TEST_CASE("a node that can't be reached is a problem, and the reason is shown") {
  const ClusterStatus status =
      judge({node("a:1", {led, led, led, led}), down("b:1"), failing("c:1", ErrorCode::deadline_exceeded, "")}, target);
  CHECK(status.problems == Problems{"b:1: Connection refused; start it, or correct its address",
                                    "c:1: timeout; start it, or correct its address"});
  CHECK_FALSE(status.nodes[1].leads);
}

TEST_CASE("a node whose topology stream has ended leads nothing, whatever its last view says") {
  const NodeReport lost =
      changed(node("a:1", {led, led, led, led}), [](NodeView& self) { self.health = NodeHealth::suspect; });
  const ClusterStatus status = judge({lost}, target);
  CHECK_FALSE(status.nodes[0].leads);
  CHECK(status.without_leader == Shards{0, 1, 2, 3});
  REQUIRE(status.problems.size() == 2);
  CHECK(contains(status.problems[0], "a:1: no topology view"));
}

TEST_CASE("a refused token is a problem, and its source is shown") {
  Target with_token = target;
  with_token.token_source = "NORIKV_TOKEN";
  const ClusterStatus status = judge({failing("a:1", ErrorCode::unauthenticated, "wrong token")}, with_token);
  REQUIRE(status.problems.size() == 1);
  CHECK(contains(status.problems[0], "the token is from NORIKV_TOKEN"));
}

TEST_CASE("several leaders of a shard are a problem: the nodes are not one cluster") {
  CHECK(judge({node("a:1", {led, led, unused, unused}), node("b:1", {led, unused, led, unused})}, target).problems ==
        Problems{"several leaders for shard 0: name the nodes of one cluster only"});
}

TEST_CASE("a shard that only one of several nodes has is a problem") {
  const ClusterStatus status =
      judge({node("a:1", {led, led, unused, unused}), node("b:1", {leaderless, unused, unused, unused})}, target);
  CHECK(status.copies == std::map<std::uint32_t, Shards>{{1, {1}}, {2, {0}}});
  REQUIRE(status.problems.size() == 1);
  CHECK(contains(status.problems[0], "only 1 of 2 nodes has shard 1"));
}

TEST_CASE("a member that answers is alive, any other has the worst state that is reported") {
  const auto reporting = [](const char* address, MemberState state) {
    NodeReport report = node(address, {unused, unused, unused, unused});
    auto view = std::make_shared<ClusterView>(*report.view);
    view->members = {{"node of a:1", "", state}, {"x", "", state}};
    report.view = view;
    return report;
  };
  CHECK(judge({reporting("a:1", MemberState::alive), reporting("b:1", MemberState::failed)}, target).members ==
        std::vector<MemberView>{{"node of a:1", "", MemberState::alive, {"a:1"}},
                                {"x", "", MemberState::failed, {"b:1"}}});
}

TEST_CASE("a server with more shards than --shards is a problem") {
  NodeReport larger = node("a:1", {led, led, led, led});
  larger.has_more_shards = true;
  CHECK(judge({larger}, target).problems ==
        Problems{"the server has more than 4 shards: pass the right one with --shards"});
}

TEST_CASE("a node that has another address in the cluster may lead any shard") {
  const NodeReport unknown =
      changed(node("localhost:1", {led, leaderless, leaderless, leaderless}), [](NodeView& self) { self.id.clear(); });
  const ClusterStatus status = judge({unknown}, target);
  CHECK(status.problems == Problems{"localhost:1: the cluster uses another address; pass that with --nodes"});
  CHECK(status.without_leader.empty());
  CHECK_FALSE(status.nodes[0].leads);
}

TEST_CASE("if no node answers, the reason decides the exit code") {
  const auto unreachable = no_answer({down("a:1"), down("b:1")}, target);
  REQUIRE(unreachable);
  CHECK(unreachable->exit_code == ExitCode::unreachable);
  CHECK(contains(unreachable->message, "nothing listens at a:1, b:1"));
  CHECK(contains(to_json(*unreachable), R"("cause":"connection_refused")"));
  const auto refused = no_answer({down("a:1"), failing("b:1", ErrorCode::unauthenticated, "no token")}, target);
  REQUIRE(refused);
  CHECK(refused->exit_code == ExitCode::other);
  const NodeReport refusing = failing("a:1", ErrorCode::unauthenticated, "no token");
  CHECK_FALSE(no_answer({refusing, node("b:1", {led, led, led, led})}, target));
}

}  // namespace norikv::cluster_status_test
