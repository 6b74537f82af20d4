// Graceful shutdown on SIGINT or SIGTERM: pending operations get a grace period, new ones are rejected, and every
// callback runs. Then all resources are released and `uv_run` returns.
#include <csignal>
#include <iostream>
#include <string>

#include <norikv/norikv.hpp>
#include <norikv/testing/cluster.hpp>

#include <uv.h>

#include "http_service/stop_signals.hpp"

using namespace std::chrono_literals;

struct Service {
  norikv::Client& client;
  int finished = 0;

  void work() {
    for (int i = 0; i < 5; ++i) {
      client.put("job:" + std::to_string(i), "done", [this](auto written) { finished += written ? 1 : 0; });
    }
  }

  void stop() {
    std::cout << "stopping with " << client.stats().operations << " jobs pending\n";
    client.close({.grace = 5s}, [this] { std::cout << "closed, " << finished << " of 5 jobs were finished\n"; });
    client.put("job:late", "refused", [](auto written) { std::cout << written.error().describe() << '\n'; });
  }
};

int main() {
  auto cluster = norikv::testing::Cluster::start({.commit_delay = true});
  if (!cluster) return std::cerr << cluster.error().describe() << '\n', 1;
  auto client = norikv::Client::from_url(uv_default_loop(), cluster->plain_url());
  if (!client) return std::cerr << client.error().describe() << '\n', 1;

  Service service{*client};
  StopSignals signals{uv_default_loop(), [&] { service.stop(); }};
  service.work();
  uv_kill(uv_os_getpid(), SIGTERM);  // simulates a service manager
  uv_run(uv_default_loop(), UV_RUN_DEFAULT);
  signals.close();
}
