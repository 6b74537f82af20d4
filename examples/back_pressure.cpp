// A producer that is faster than the cluster. The client accepts work while its queues can drain in time; `has_room`
// says when to stop and `when_room` when to resume, so nothing is rejected and memory stays bounded.
#include <algorithm>
#include <iostream>
#include <string>

#include <norikv/norikv.hpp>
#include <norikv/testing/cluster.hpp>

#include <uv.h>

struct Producer {
  norikv::Client& client;
  int next = 0, stored = 0, failed = 0, pauses = 0;
  std::size_t most_in_flight = 0;

  void count(const norikv::Result<norikv::Written>& written) {
    if (written) {
      ++stored;
    } else {
      ++failed;
      std::cerr << written.error().describe() << '\n';
    }
  }

  void produce() {
    for (; next < 1000 && client.has_room(); ++next) {
      // Storing an item twice does no harm. So the client may send a put again if it can't tell whether it was lost.
      client.put("item:" + std::to_string(next), "...", {.repeatable = true},
                 [this](norikv::Result<norikv::Written> written) { count(written); });
    }
    most_in_flight = std::max(most_in_flight, client.stats().operations);
    if (next == 1000) return client.drain([this] { client.close(); });
    ++pauses;
    client.when_room(50, [this](norikv::Result<void> room) {
      if (room) produce();  // else the client was closed
    });
  }
};

int main() {
  auto cluster = norikv::testing::Cluster::start({.commit_delay = true});
  if (!cluster) return std::cerr << cluster.error().describe() << '\n', 1;
  auto client = norikv::Client::from_url(uv_default_loop(), cluster->plain_url());
  if (!client) return std::cerr << client.error().describe() << '\n', 1;

  Producer producer{*client};
  producer.produce();
  uv_run(uv_default_loop(), UV_RUN_DEFAULT);
  std::cout << producer.stored << " stored, " << producer.failed << " failed\n";
  std::cout << "at most " << producer.most_in_flight << " in flight, " << producer.pauses << " pauses\n";
  std::cout << client->stats().overloaded << " refused\n";
}
