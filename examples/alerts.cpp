// Reacts to the cluster with operators: one alert for each outage, and one action for each burst of member events.
#include <algorithm>
#include <iostream>

#include <norikv/norikv.hpp>
#include <norikv/testing/cluster.hpp>

#include <uv.h>

#include "settled_members.hpp"

using namespace std::chrono_literals;

norikv::Observable<bool> availability(const norikv::Client& client) {
  const auto is_up = [](const norikv::NodeView& node) { return node.health == norikv::NodeHealth::up; };
  const auto is_down = [](const norikv::NodeView& node) { return node.health == norikv::NodeHealth::down; };
  const auto any_up = [=](const norikv::TopologyEvent& event) {
    return std::ranges::any_of(event.after->nodes, is_up);
  };
  const auto is_clear = [=](const norikv::TopologyEvent& event) {
    return any_up(event) || std::ranges::all_of(event.after->nodes, is_down);
  };
  return client.topology().filter(is_clear).map(any_up).distinct_until_changed();
}

int main() {
  auto cluster = norikv::testing::Cluster::start().value();
  cluster.stop(0);  // the program starts without a server
  auto client = norikv::Client::from_url(uv_default_loop(), cluster.url()).value();

  const auto alerts = availability(client).subscribe([was_available = true](bool is_available) mutable {
    if (is_available != was_available) std::cout << (is_available ? "back" : "unavailable") << std::endl;
    was_available = is_available;
  });

  const auto bursts = settled_members(client.members()).subscribe([](const Members& members) {
    std::cout << "members: " << members.size() << std::endl;
  });

  // The rest stands in for events outside the program. The server is started whenever it is down. A second member joins
  // and flaps. Then the server is stopped, and the program ends when it is back.
  const auto starts =
      availability(client).take(4).subscribe([&](bool) { cluster.restart(0); }, [&] { client.close(); });
  const auto flaps = client.members().take(7).subscribe([&, is_alive = false](const auto&) mutable {
    is_alive = !is_alive;
    cluster.set_member("node1", is_alive ? norikv::MemberState::alive : norikv::MemberState::suspected);
  });
  const auto stops = client.members().debounce(1s).take(1).subscribe([&](const auto&) { cluster.stop(0); });
  uv_run(uv_default_loop(), UV_RUN_DEFAULT);
}
