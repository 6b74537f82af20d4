// A script: each call waits for its result.
#include <iostream>

#include <norikv/blocking.hpp>
#include <norikv/testing/cluster.hpp>

int main() {
  auto cluster = norikv::testing::Cluster::start();
  if (!cluster) {
    std::cerr << cluster.error().describe() << '\n';
    return 1;
  }
  auto client = norikv::blocking::Client::from_url(cluster->plain_url());
  if (!client) {
    std::cerr << client.error().describe() << '\n';
    return 1;
  }

  const auto written = client->put("user:alice", "hello");
  if (!written) {
    std::cerr << written.error().describe() << '\n';
    return 1;
  }
  const auto found = client->get("user:alice");
  if (!found) {
    std::cerr << found.error().describe() << '\n';
    return 1;
  }
  std::cout << "user:alice = " << (*found ? (*found)->value : "nothing") << '\n';

  // In a callback, which runs on the loop's thread, a blocking call is rejected: it would deadlock.
  client->client().get("user:alice", [&](const auto&) {
    const auto refused = client->get("user:alice");
    std::cout << "in a callback: " << (refused ? "a value" : refused.error().describe()) << '\n';
  });
  static_cast<void>(client->drain());  // waits for the callback
}
