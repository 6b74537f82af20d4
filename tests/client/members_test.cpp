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

}  // namespace norikv::client_members_test
