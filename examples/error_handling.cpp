// Common errors and how to handle them: `code` for programs, `describe()` for logs, `maybe_applied` for writes with an
// unknown outcome, and `advice()` to decide whether to retry.
#include <iostream>
#include <string>

#include <norikv/blocking.hpp>
#include <norikv/testing/cluster.hpp>

using namespace std::chrono_literals;

void show(const char* what, const norikv::Error& error) {
  std::cout << what << "\n  " << error.describe() << "\n  advice: " << norikv::to_string(error.advice())
            << (error.maybe_applied ? ", after reading what the key has now\n" : "\n");
}

int main() {
  auto cluster = norikv::testing::Cluster::start();
  if (!cluster) return std::cerr << cluster.error().describe() << '\n', 1;

  const auto refused = norikv::blocking::Client::from_url(cluster->plain_url() + "?timeout=2");
  show("an option that can't be right", refused.error());

  auto client = norikv::blocking::Client::from_url(cluster->plain_url());
  if (!client) return std::cerr << client.error().describe() << '\n', 1;

  show("a key that is too long", client->put(std::string(2000, 'k'), "v").error());
  std::cout << "a key that is not there\n  no error: "
            << (client->get("key")->has_value() ? "an entry" : "a result without entry") << '\n';
  show("a condition on it", client->put("key", "v", {.precondition = norikv::at({0, 1})}).error());

  {
    const auto slow = cluster->delay(1s, {.method = norikv::testing::Method::put});
    show("a write without an answer", client->put("key", "v", {.timeout = 300ms}).error());
  }
  cluster->stop(0);
  auto late = norikv::blocking::Client::from_url(cluster->plain_url());
  if (!late) return std::cerr << late.error().describe() << '\n', 1;
  show("a node that is gone", late->put("another key", "v", {.timeout = 300ms}).error());
}
