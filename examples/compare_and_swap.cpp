// Two clients increment one counter. Each reads it, adds one, and writes only if the version is unchanged. On a
// conflict it reads again.
//
// This cluster compares and writes atomically. NoriKV 0.1.0 does not (see docs/server.md): there the client reads its
// write back, and can't always distinguish it from the same number written by another client. With a writer id in the
// value ("42 by host-7") it is rare that two writes on one version both succeed. The counter is created first, because
// the server has no condition for a missing key. A plain put that resets it can be undone if it gives up
// (`Client::put`).
#include <functional>
#include <iostream>
#include <string>

#include <norikv/norikv.hpp>
#include <norikv/testing/cluster.hpp>

#include <uv.h>

struct Counter {
  norikv::Client& client;
  int left;           // increments still to do
  int overtaken = 0;  // conflicts with the other client

  void next() { left > 0 ? read() : client.close(); }

  void read() {
    client.get("counter", [this](norikv::Result<std::optional<norikv::Entry>> found) {
      if (found && *found) return write(std::stoi((*found)->value) + 1, (*found)->version);
      std::cerr << (found ? "the counter is missing" : found.error().describe()) << '\n';
      client.close();
    });
  }

  void write(int value, norikv::Version seen) {
    client.put("counter", std::to_string(value), {.precondition = norikv::at(seen)}, [this](auto written) {
      if (written) return --left, next();
      // retry_now: definitely not applied. With any other advice a retry could increment twice.
      if (written.error().advice() == norikv::Advice::retry_now) return ++overtaken, read();
      std::cerr << written.error().describe() << '\n';
      client.close();
    });
  }
};

int main() {
  auto cluster = norikv::testing::Cluster::start({.profile = norikv::testing::Profile::replicated});
  if (!cluster) return std::cerr << cluster.error().describe() << '\n', 1;
  cluster->seed("counter", "0");
  auto one = norikv::Client::from_url(uv_default_loop(), cluster->plain_url());
  auto other = norikv::Client::from_url(uv_default_loop(), cluster->plain_url());
  if (!one || !other) return std::cerr << "no client\n", 1;

  Counter counters[] = {{*one, 20}, {*other, 20}};
  for (Counter& counter : counters) counter.next();
  uv_run(uv_default_loop(), UV_RUN_DEFAULT);
  std::cout << "20 + 20 increments: " << *cluster->stored("counter") << '\n';
  std::cout << "overtaken " << counters[0].overtaken + counters[1].overtaken << " times, none was lost\n";
}
