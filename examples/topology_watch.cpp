// Watches a shard's leader. Each event carries the state before and after, so the subscriber needs no state of its own
// and misses no change.
//
// The first event is a replay of the current state.
#include <chrono>
#include <iostream>
#include <string>
#include <thread>

#include <norikv/norikv.hpp>
#include <norikv/testing/cluster.hpp>

#include <uv.h>

using namespace std::chrono_literals;

constexpr std::uint32_t shard = 0;

std::string name_or_nobody(const std::string& address) { return address.empty() ? "nobody" : address; }

void show(const norikv::TopologyEvent& event) {
  if (event.kind == norikv::EventKind::replay) {
    std::cout << "watching " << event.after->nodes.size() << " nodes" << std::endl;
  }
  for (const std::string& node : event.nodes_changed) {
    std::cout << node << " is " << to_string(event.after->node(node)->health) << std::endl;
  }
  for (const norikv::LeaderChange& change : event.leaders_changed) {
    if (change.shard != shard) continue;
    std::cout << "shard 0 moves from " << name_or_nobody(change.before) << " to " << name_or_nobody(change.after)
              << ": " << event.cause << std::endl;
  }
}

int main() {
  auto cluster = norikv::testing::Cluster::start({.nodes = 3, .profile = norikv::testing::Profile::replicated});
  if (!cluster) return std::cerr << cluster.error().describe() << '\n', 1;
  auto client = norikv::Client::from_url(uv_default_loop(), cluster->plain_url());
  if (!client) return std::cerr << client.error().describe() << '\n', 1;

  const auto watching = client->topology().subscribe(show, [] { std::cout << "the client is closed\n"; });

  // Stands in for events outside the program: leaders move now and then, and in the end the client is closed.
  std::thread world([&] {
    for (int move = 0; move < 3; ++move) {
      std::this_thread::sleep_for(200ms);
      cluster->move_leader(shard, (cluster->leader(shard).value_or(0) + 1) % 3);
    }
    std::this_thread::sleep_for(200ms);
    client->close();
  });
  uv_run(uv_default_loop(), UV_RUN_DEFAULT);
  world.join();
}
