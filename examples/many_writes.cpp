// Many entries with one call, and many writes of one key.
#include <iostream>

#include <norikv/blocking.hpp>
#include <norikv/testing/cluster.hpp>

int main() {
  auto cluster = norikv::testing::Cluster::start({.commit_delay = true});
  if (!cluster) return std::cerr << cluster.error().describe() << '\n', 1;
  auto client = norikv::blocking::Client::from_url(cluster->plain_url());
  if (!client) return std::cerr << client.error().describe() << '\n', 1;

  // The client pulls entries as it needs them. A vector or a map works too.
  const norikv::BulkResult result = client->put_many([n = -1]() mutable -> std::optional<norikv::KeyValue> {
    if (++n == 200) return std::nullopt;
    if (n == 7) return norikv::KeyValue{std::string(2000, 'k'), "this key is too long"};
    return norikv::KeyValue{"user:" + std::to_string(n), "hello"};
  });
  std::cout << result.succeeded << " of " << result.taken << " entries stored\n";
  for (const auto& failed : result.failed)
    std::cout << "entry " << failed.index << ": " << failed.error.describe() << '\n';
  if (result.stopped) return std::cerr << result.stopped->describe() << '\n', 1;

  // Create a counter before programs share it: two updates of a missing key can both succeed. Rarely, so can two
  // updates of one version, and an update can undo a put that has given up (see `Client::update`).
  if (const auto created = client->put("visits", "0"); !created)
    return std::cerr << created.error().describe() << '\n', 1;

  // The client combines these updates, so they need a few commits instead of a thousand.
  const auto increment = [](const std::optional<norikv::Entry>& entry) {
    return entry ? norikv::Change::store(std::to_string(std::stoi(entry->value) + 1)) : norikv::Change::keep();
  };
  for (int i = 0; i < 1000; ++i) {
    client->client().update("visits", increment, [](const norikv::Result<norikv::Updated>& updated) {
      if (!updated) std::cerr << updated.error().describe() << '\n';
    });
  }
  static_cast<void>(client->drain());
  const auto visits = client->get("visits");
  if (!visits) return std::cerr << visits.error().describe() << '\n', 1;
  std::cout << "visits = " << (*visits ? (*visits)->value : "nothing") << '\n';
}
