// Many entries with one call, and many writes of one key.
#include <charconv>
#include <iostream>
#include <string>

#include <norikv/blocking.hpp>
#include <norikv/testing/cluster.hpp>

// The value names its writer, so that the client can tell whether its own write was stored (docs/write-safety.md).
// Use a name that no other running program has, such as host name and process id.
norikv::Change increment(const std::optional<norikv::Entry>& entry) {
  if (!entry) return norikv::Change::keep();
  const std::string& value = entry->value;
  long count = 0;
  if (std::from_chars(value.data(), value.data() + value.size(), count).ec != std::errc{})
    return norikv::Change::keep();  // the value is not a number
  return norikv::Change::store(std::to_string(count + 1) + " by host-7");
}

// Returns the exit code.
int report(const norikv::Error& error) {
  std::cerr << error.describe() << '\n';
  return 1;
}

int main() {
  auto cluster = norikv::testing::Cluster::start({.commit_delay = true});
  if (!cluster) return report(cluster.error());
  auto client = norikv::blocking::Client::from_url(cluster->plain_url());
  if (!client) return report(client.error());

  // The client pulls entries as it needs them. A vector or a map works too.
  const norikv::BulkResult result = client->put_many([n = -1]() mutable -> std::optional<norikv::KeyValue> {
    if (++n == 200) return std::nullopt;
    if (n == 7) return norikv::KeyValue{std::string(2000, 'k'), "this key is too long"};
    return norikv::KeyValue{"user:" + std::to_string(n), "hello"};
  });
  std::cout << result.succeeded << " of " << result.taken << " entries stored\n";
  for (const auto& failed : result.failed)
    std::cout << "entry " << failed.index << ": " << failed.error.describe() << '\n';
  if (result.stopped) return report(*result.stopped);

  // Create a counter before programs share it: the server can't check that a key is missing.
  if (const auto created = client->put("visits", "0"); !created) return report(created.error());

  // The client combines these updates, so they need a few commits instead of a thousand.
  for (int i = 0; i < 1000; ++i) {
    client->client().update("visits", increment, [](const norikv::Result<norikv::Updated>& updated) {
      if (!updated) std::cerr << updated.error().describe() << '\n';
    });
  }
  static_cast<void>(client->drain());
  const auto visits = client->get("visits");
  if (!visits) return report(visits.error());
  const std::string value = *visits ? (*visits)->value : "nothing";
  std::cout << "visits = " << value.substr(0, value.find(' ')) << '\n';
}
