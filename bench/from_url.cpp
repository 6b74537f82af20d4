// One task of a new client from a URL, so the time includes connecting and finding the number of shards. Prints one
// JSON object. `put_many` writes the keys bench/0, bench/1 and so on; `get_many` and `get` expect them.
//
// usage: from_url URL put_many|get_many|get COUNT [DISTINCT-KEYS]
#include <algorithm>
#include <chrono>
#include <cstdio>
#include <cstdlib>
#include <ctime>
#include <iostream>
#include <map>
#include <string>
#include <vector>

#include <norikv/blocking.hpp>
#include <norikv/url.hpp>

namespace {

using Clock = std::chrono::steady_clock;
using Keys = std::vector<std::string>;
using norikv::blocking::Client;

const std::string value(100, 'v');

bool has_value(const norikv::Result<std::optional<norikv::Entry>>& found) {
  return found && *found && (*found)->value == value;
}

// Each task returns the number of its successes.

std::size_t put_many(Client& client, const Keys& keys) {
  auto source = [&keys, next = keys.begin()]() mutable -> std::optional<norikv::KeyValue> {
    if (next == keys.end()) return std::nullopt;
    return norikv::KeyValue{*next++, value};
  };
  return client.put_many(source).succeeded;
}

std::size_t get_many(Client& client, const Keys& keys) {
  return std::ranges::count_if(client.get_many(keys), has_value);
}

std::size_t get_singly(Client& client, const Keys& keys) {
  return std::ranges::count_if(keys, [&](const std::string& key) { return has_value(client.get(key)); });
}

}  // namespace

int main(int argc, char** argv) {
  const std::map<std::string, decltype(&put_many)> tasks{
      {"put_many", put_many}, {"get_many", get_many}, {"get", get_singly}};
  const int count = argc == 4 || argc == 5 ? std::atoi(argv[3]) : 0;
  const int distinct = argc == 5 ? std::atoi(argv[4]) : count;
  if (count <= 0 || distinct <= 0 || !tasks.contains(argv[2])) {
    std::cerr << "usage: from_url URL put_many|get_many|get COUNT [DISTINCT-KEYS]\n";
    return 2;
  }
  Keys keys(count);
  for (int number = 0; number < count; ++number) keys[number] = "bench/" + std::to_string(number % distinct);

  const auto started = Clock::now();
  const std::clock_t cpu_before = std::clock();
  norikv::Result<Client> client = Client::from_url(argv[1]);
  if (!client) {
    std::cerr << client.error().describe() << '\n';
    return 2;
  }
  const std::size_t failed = keys.size() - tasks.at(argv[2])(*client, keys);
  const double seconds = std::chrono::duration<double>{Clock::now() - started}.count();
  const double cpu = static_cast<double>(std::clock() - cpu_before) / CLOCKS_PER_SEC;
  const auto repeated = static_cast<std::size_t>(client->client().stats().lost_writes_repeated);
  std::printf("{\"seconds\": %.3f, \"ops_per_s\": %.0f, \"cpu_us_per_op\": %.1f, \"repeated\": %zu, \"failed\": %zu}\n",
              seconds, count / seconds, cpu / count * 1e6, repeated, failed);
  return failed == 0 ? 0 : 1;
}
