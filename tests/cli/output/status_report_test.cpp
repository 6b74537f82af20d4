#include "cli/output/status_report.hpp"

#include <string>
#include <vector>

#include "support/catch.hpp"

namespace norikv::status_report_test {

using namespace norikv::cli;
using namespace std::chrono_literals;

namespace {

using Shards = std::vector<std::uint32_t>;

ClusterStatus two_nodes() {
  ClusterStatus status;
  status.nodes = {{"10.0.0.1:7447", NodeHealth::up, 1250us, Shards{0, 1, 3}},
                  {"10.0.0.2:7447", NodeHealth::down, {}, {}}};
  status.without_leader = {2};
  status.unused = 1020;
  status.problems = {"10.0.0.2:7447: timeout", "no leader\nfor shards 2"};
  return status;
}

}  // namespace

TEST_CASE("status prints a row for each node, the shards that no node leads, and one line for each problem") {
  CHECK(to_text(two_nodes()) ==
        "node           health   round trip  shards\n"
        "10.0.0.1:7447  up          1.25 ms       3\n"
        "10.0.0.2:7447  down              -       -\n"
        "no leader                                1\n"
        "not open                              1020\n"
        "\n"
        "The cluster is not healthy:\n"
        "- 10.0.0.2:7447: timeout\n"
        "- no leader for shards 2\n");
}

TEST_CASE("status says that a cluster is healthy") {
  ClusterStatus status;
  status.nodes = {{"a:1", NodeHealth::up, 312us, Shards{0}}};
  CHECK(to_text(status) ==
        "node       health   round trip  shards\n"
        "a:1        up           312 us       1\n"
        "\n"
        "The cluster is healthy.\n");
}

TEST_CASE("status says that the number of shards is unconfirmed, which is no problem") {
  ClusterStatus status;
  status.unconfirmed_shards = 1024;
  CHECK(to_text(status).ends_with(
      "\nThe number of shards, 1024, is unconfirmed: `norikv count-shards` finds it.\n\nThe cluster is healthy.\n"));
  CHECK(to_json(status).ends_with(R"("shards_unconfirmed":true})"));
}

TEST_CASE("the status in JSON is one object, with null for what is not known") {
  CHECK(to_json(two_nodes()) ==
        R"({"well":false,"nodes":[{"address":"10.0.0.1:7447","health":"up","round_trip_us":1250,"leads":[0,1,3]},)"
        R"({"address":"10.0.0.2:7447","health":"down","round_trip_us":null,"leads":null}],)"
        R"("without_leader":[2],"unused":1020,"problems":["10.0.0.2:7447: timeout","no leader for shards 2"],)"
        R"("copies":[],"members":[],"shards_unconfirmed":false})");
}

TEST_CASE("status shows how many nodes have each shard, and the members") {
  ClusterStatus status = two_nodes();
  status.copies = {{1, {2}}, {2, {0, 1}}};
  status.members = {{"a", "a:1", MemberState::alive, {"a:1", "b:1"}}, {"x", "x:1", MemberState::failed, {"b:1"}}};
  CHECK(
      to_text(status).contains("on 1 of 2 nodes: shard 2\n"
                               "on 2 of 2 nodes: shards 0-1\n\n"
                               "member  state      reported by\n"
                               "a       alive      a:1, b:1\n"
                               "x       failed     b:1\n"));
  CHECK(to_json(status).ends_with(
      R"({"id":"x","address":"x:1","state":"failed","reported_by":["b:1"]}],"shards_unconfirmed":false})"));
}

}  // namespace norikv::status_report_test
