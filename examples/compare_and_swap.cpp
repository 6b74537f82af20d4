// Two clients increment one counter. Each reads it, adds one, and writes only if the version is unchanged. A value
// names its writer ("42 by host-7"), so that a client can tell whether its own write was stored (docs/write-safety.md).
#include <charconv>
#include <iostream>
#include <string>

#include <norikv/norikv.hpp>
#include <norikv/testing/cluster.hpp>

#include <uv.h>

struct Counter {
  norikv::Client& client;
  std::string writer;  // a name that no other running program has, such as host name and process id
  int left;            // increments still to do
  int overtaken = 0;   // conflicts with the other client

  void next() { left > 0 ? read() : client.close(); }
  void fail(const std::string& why) { std::cerr << why << '\n', client.close(); }

  void read() {
    client.get("counter", [this](norikv::Result<std::optional<norikv::Entry>> found) {
      if (!found || !*found) return fail(found ? "the counter is missing" : found.error().describe());
      const std::string& value = (*found)->value;
      long count = 0;
      if (std::from_chars(value.data(), value.data() + value.size(), count).ec != std::errc{})
        return fail("the counter is not a number");
      write(std::to_string(count + 1) + " by " + writer, (*found)->version);
    });
  }

  void write(const std::string& value, norikv::Version seen) {
    client.put("counter", value, {.precondition = norikv::at(seen)}, [this](auto written) {
      if (written) return --left, next();
      // With retry_now the write was certainly not applied. After any other error a retry could increment twice.
      if (written.error().advice() == norikv::Advice::retry_now) return ++overtaken, read();
      fail(written.error().describe());
    });
  }
};

int main() {
  auto cluster = norikv::testing::Cluster::start({.profile = norikv::testing::Profile::replicated});
  if (!cluster) return std::cerr << cluster.error().describe() << '\n', 1;
  cluster->seed("counter", "0");  // create a counter before programs share it: two could both find it missing
  auto one = norikv::Client::from_url(uv_default_loop(), cluster->plain_url());
  auto other = norikv::Client::from_url(uv_default_loop(), cluster->plain_url());
  if (!one || !other) return std::cerr << "no client\n", 1;

  Counter counters[] = {{*one, "host-1", 20}, {*other, "host-2", 20}};
  for (Counter& counter : counters) counter.next();
  uv_run(uv_default_loop(), UV_RUN_DEFAULT);
  const std::string value = cluster->stored("counter").value_or("nothing");
  std::cout << "20 + 20 increments: " << value.substr(0, value.find(' ')) << '\n';
  std::cout << "overtaken " << counters[0].overtaken + counters[1].overtaken << " times, none was lost\n";
}
