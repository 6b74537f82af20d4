// Prints the cluster's members and their changes: each change once, however many nodes report it.
#include <iostream>

#include <norikv/norikv.hpp>
#include <norikv/testing/cluster.hpp>

#include <uv.h>

using norikv::MemberChange;
using norikv::MemberState;

int main() {
  auto cluster = norikv::testing::Cluster::start({.nodes = 3});
  if (!cluster) {
    std::cerr << cluster.error().describe() << '\n';
    return 1;
  }
  auto client = norikv::Client::from_url(uv_default_loop(), cluster->plain_url());
  if (!client) {
    std::cerr << client.error().describe() << '\n';
    return 1;
  }

  const auto watching = client->members().subscribe([](const norikv::MemberEvent& event) {
    std::cout << event.member.id << ' ' << to_string(event.change) << std::endl;
  });

  // Stands in for events outside the program: a fourth node joins, fails, returns and leaves.
  client->wait_ready({.need = norikv::Need::all_nodes},
                     [&](const auto&) { cluster->set_member("node3", MemberState::alive); });
  const auto world = client->members().subscribe([&](const norikv::MemberEvent& event) {
    if (event.member.id != "node3") return;
    if (event.change == MemberChange::joined) cluster->set_member("node3", MemberState::suspected);
    if (event.change == MemberChange::suspected) cluster->set_member("node3", MemberState::failed);
    if (event.change == MemberChange::failed) cluster->set_member("node3", MemberState::alive);
    if (event.change == MemberChange::recovered) cluster->set_member("node3", MemberState::left);
    if (event.change == MemberChange::left) client->close();
  });
  uv_run(uv_default_loop(), UV_RUN_DEFAULT);
}
