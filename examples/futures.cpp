// A program without an event loop: the client has its own loop and thread, and futures bring the results.
//
// Any thread may call and wait, except the loop's thread: never wait inside a callback.
#include <iostream>
#include <string>
#include <thread>
#include <vector>

#include <norikv/future.hpp>
#include <norikv/norikv.hpp>
#include <norikv/testing/cluster.hpp>

int main() {
  auto cluster = norikv::testing::Cluster::start();
  if (!cluster) {
    std::cerr << cluster.error().describe() << '\n';
    return 1;
  }
  auto client = norikv::Client::from_url(cluster->plain_url());
  if (!client) {
    std::cerr << client.error().describe() << '\n';
    return 1;
  }

  std::vector<std::thread> workers;
  workers.reserve(4);
  for (int worker = 0; worker < 4; ++worker) {
    workers.emplace_back([&client, key = "worker:" + std::to_string(worker)] {
      const auto written = norikv::future::put(*client, key, "done").get();
      if (!written) std::cerr << written.error().describe() << '\n';
    });
  }
  for (std::thread& worker : workers) worker.join();

  std::vector<std::future<norikv::Result<std::optional<norikv::Entry>>>> reads;  // all at the same time
  reads.reserve(4);
  for (int worker = 0; worker < 4; ++worker)
    reads.push_back(norikv::future::get(*client, "worker:" + std::to_string(worker)));
  for (auto& read : reads) {
    const auto found = read.get();
    if (found) {
      std::cout << (*found ? (*found)->value : "missing") << '\n';
    } else {
      std::cerr << found.error().describe() << '\n';
    }
  }
}  // the client's destructor closes it and waits for its thread
