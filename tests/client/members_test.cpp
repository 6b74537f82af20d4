#include "client/guest.hpp"

namespace norikv::client_members_test {

using namespace norikv::test;

TEST_CASE("members() begins with the current state, and follows nodes that the client does not dial") {
  Cluster cluster =
      start({.nodes = 2, .profile = GENERATE(Profile::norikv, Profile::replicated), .view_interval = 10ms});
  cluster.set_member("old", MemberState::failed);
  cluster.set_member("hidden", MemberState::alive, 1);
  ClientOptions options = cluster.client_options();
  options.nodes.pop_back();
  std::string events;
  Guest guest{options};
  REQUIRE(guest.ready());
  const auto subscription = guest->members().subscribe([&](const MemberEvent& event) {
    events.append(event.kind == EventKind::replay ? "replay " : "")
        .append(event.member.id)
        .append(" ")
        .append(to_string(event.change))
        .append(";");
  });
  const auto next = [&] {
    REQUIRE(guest.loop().run_until([&] { return !events.empty(); }));
    return std::exchange(events, {});
  };
  CHECK(next() == "replay node0 joined;replay node1 joined;replay old failed;");
  cluster.freeze(1);
  CHECK(next() == "node1 suspected;");
  cluster.stop(1);
  CHECK(next() == "node1 failed;");
  CHECK(guest->cluster()->member("node1")->reported_by == options.nodes);
  REQUIRE(cluster.restart(1));
  CHECK(next() == "node1 recovered;");
  cluster.set_member("old", MemberState::left);
  CHECK(next() == "old left;");
  CHECK(guest->cluster()->members.size() == 2);
  CHECK(guest->cluster()->nodes.size() == 1);
}

// gRPC can report a broken answer as such a message.
TEST_CASE("An empty topology message is no view") {
  Cluster cluster = start();
  const auto fault = cluster.reply_with({14, "the server is gone", ""}, {.method = testing::Method::watch});
  ClientOptions options = cluster.client_options();
  options.connection.reconnect = {1ms, 2ms};
  std::vector<NodeHealth> healths;
  Guest guest{options};
  const auto subscription =
      guest->topology().subscribe([&](const TopologyEvent& event) { healths.push_back(event.after->nodes[0].health); });
  REQUIRE(guest.loop().run_until([&] { return fault.hits() > 3; }));
  CHECK(healths == std::vector{NodeHealth::unknown, NodeHealth::suspect, NodeHealth::down});
}

}  // namespace norikv::client_members_test
