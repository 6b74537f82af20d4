// A service that Prometheus can scrape: one exporter for all clients of the process, fed by their observers. The
// program serves its metrics on a free local port, prints the URL, and exits when stdin is closed.
#include <iostream>
#include <memory>
#include <string>

#include <norikv/blocking.hpp>
#include <norikv/prometheus.hpp>
#include <norikv/testing/cluster.hpp>
#include <norikv/url.hpp>

#include <prometheus/exposer.h>

int main() {
  auto cluster = norikv::testing::Cluster::start();
  if (!cluster) return std::cerr << cluster.error().describe() << '\n', 1;

  auto exporter = std::make_shared<norikv::PrometheusExporter>();
  prometheus::Exposer exposer{"127.0.0.1:0", 1};
  exposer.RegisterCollectable(exporter);

  norikv::ClientOptions options = norikv::options_from_url(cluster->plain_url()).value();
  options.observer = exporter->observer({{"client", "orders"}});
  auto client = norikv::blocking::Client::create(options);
  if (!client) return std::cerr << client.error().describe() << '\n', 1;

  for (int i = 0; i < 10; ++i) {
    const auto written = client->put("order:" + std::to_string(i), "paid");
    if (!written) return std::cerr << written.error().describe() << '\n', 1;
  }

  std::cout << "http://127.0.0.1:" << exposer.GetListeningPorts().front() << "/metrics" << std::endl;
  for (std::string line; std::getline(std::cin, line);) continue;
}
