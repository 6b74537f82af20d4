// Reloads a configuration whenever its key changes, and keeps the last one during an outage.
#include <iostream>

#include <norikv/norikv.hpp>
#include <norikv/testing/cluster.hpp>

#include <uv.h>

using namespace std::chrono_literals;

int main() {
  auto cluster = norikv::testing::Cluster::start();
  if (!cluster) {
    std::cerr << cluster.error().describe() << '\n';
    return 1;
  }
  auto client = norikv::Client::from_url(uv_default_loop(), cluster->plain_url());
  if (!client) {
    std::cerr << client.error().describe() << '\n';
    return 1;
  }

  std::string config;
  const auto reloader = client->watch("config", {.interval = 200ms}).subscribe([&](const norikv::KeyEvent& event) {
    if (event.error) std::cerr << "can't read the configuration: " << event.error->describe() << '\n';
    if (!event.has_new_state()) return;
    config = event.after ? event.after->value : "the defaults";
    std::cout << "running with " << config << std::endl;
  });

  // Stands in for an operator, who changes the configuration twice.
  const auto world = client->watch("config").subscribe([&](const norikv::KeyEvent& event) {
    if (event.change == norikv::KeyChange::current) cluster->seed("config", "workers=4");
    if (event.change == norikv::KeyChange::created) cluster->seed("config", "workers=8");
    if (event.change == norikv::KeyChange::updated) client->close();
  });
  uv_run(uv_default_loop(), UV_RUN_DEFAULT);
}
