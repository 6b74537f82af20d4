// Values that expire. NoriKV 0.1.0 forgets times to live (docs/server.md), so the expiry is part of the value, and
// readers check it. The clocks of writers and readers must agree.
#include <charconv>
#include <chrono>
#include <iostream>
#include <optional>
#include <string>

#include <norikv/blocking.hpp>
#include <norikv/testing/cluster.hpp>

using namespace std::chrono_literals;
using Time = std::chrono::sys_seconds;

// The format is "SECONDS-SINCE-1970 VALUE".
std::string with_expiry(const std::string& value, Time expiry) {
  return std::to_string(expiry.time_since_epoch().count()) + ' ' + value;
}

// Returns nothing if the entry is missing, has expired, or has another format.
std::optional<std::string> unexpired(const std::optional<norikv::Entry>& entry, Time now) {
  if (!entry) return std::nullopt;
  const char* const end = entry->value.data() + entry->value.size();
  Time::rep expiry = 0;
  const auto [rest, error] = std::from_chars(entry->value.data(), end, expiry);
  if (error != std::errc{} || rest == end || *rest != ' ') return std::nullopt;
  if (expiry <= now.time_since_epoch().count()) return std::nullopt;
  return std::string(rest + 1, end);
}

int main() {
  auto cluster = norikv::testing::Cluster::start();
  if (!cluster) {
    std::cerr << cluster.error().describe() << '\n';
    return 1;
  }
  auto client = norikv::blocking::Client::from_url(cluster->plain_url());
  if (!client) {
    std::cerr << client.error().describe() << '\n';
    return 1;
  }

  // No `ttl` in addition: when it ends, the server can return an older value of the key.
  const Time now = std::chrono::floor<std::chrono::seconds>(std::chrono::system_clock::now());
  const auto written = client->put("cache:last-visitor", with_expiry("alice", now + 1h));
  if (!written) {
    std::cerr << written.error().describe() << '\n';
    return 1;
  }

  const auto found = client->get("cache:last-visitor");
  if (!found) {
    std::cerr << found.error().describe() << '\n';
    return 1;
  }
  std::cout << "now: " << unexpired(*found, now).value_or("expired") << '\n';
  std::cout << "in an hour: " << unexpired(*found, now + 1h).value_or("expired") << '\n';
}
