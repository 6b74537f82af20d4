// Reacts to the cluster: one alert for each outage, and one action for each burst of changes of its members.
#include <iostream>

#include <norikv/norikv.hpp>
#include <norikv/testing/cluster.hpp>

#include <uv.h>

using namespace std::chrono_literals;

int main() {
  auto cluster = norikv::testing::Cluster::start().value();
  cluster.stop(0);  // the program starts without a server
  auto client = norikv::Client::from_url(uv_default_loop(), cluster.url()).value();

  const auto alerts = client.availability().subscribe([](const norikv::AvailabilityEvent& event) {
    std::cout << event << std::endl;  // "available", or "unavailable" or "unknown" with the reason
  });

  const auto bursts = client.member_list().debounce(500ms, 5s).subscribe(
      [](const norikv::MemberListEvent& event) { std::cout << "members: " << event.members.size() << std::endl; });

  // The rest stands in for events outside the program. The server is started whenever it is down. A second member joins
  // and flaps. Then the server is stopped, and the program ends when it is back.
  const auto starts =
      client.availability().take(4).subscribe([&](const auto&) { cluster.restart(0); }, [&] { client.close(); });
  const auto flaps = client.members().take(7).subscribe([&, is_alive = false](const auto&) mutable {
    is_alive = !is_alive;
    cluster.set_member("node1", is_alive ? norikv::MemberState::alive : norikv::MemberState::suspected);
  });
  const auto stops = client.members().debounce(1s).take(1).subscribe([&](const auto&) { cluster.stop(0); });
  uv_run(uv_default_loop(), UV_RUN_DEFAULT);
}
