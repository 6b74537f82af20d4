#include <algorithm>
#include <string>
#include <utility>
#include <vector>

#include "client/guest.hpp"

namespace norikv::log_test {

// What `ClientOptions::log` receives, and at which level. docs/reference.md#log-lines lists the lines.
using namespace norikv::test;

namespace {

using Lines = std::vector<std::pair<LogLevel, std::string>>;

ClientOptions logging(const Cluster& cluster, Lines& lines, LogLevel level) {
  ClientOptions options = cluster.client_options();
  options.log = [&lines](LogLevel of, std::string_view line) { lines.emplace_back(of, line); };
  options.log_level = level;
  return options;
}

bool has(const Lines& lines, LogLevel level, const std::string& begin) {
  return std::any_of(lines.begin(), lines.end(),
                     [&](const auto& line) { return line.first == level && line.second.starts_with(begin); });
}

}  // namespace

TEST_CASE("At level debug the log tells streams and leaders, one line each") {
  const Cluster cluster = start();
  const std::string node = cluster.addresses()[0];
  Lines lines;
  Guest guest{logging(cluster, lines, LogLevel::debug)};
  REQUIRE(ended(guest.put(key_of(3), "a value")) == "ok");
  REQUIRE(ended(guest.ready()) == "ok");
  REQUIRE(guest.loop().run_until(
      [&] { return has(lines, LogLevel::debug, "topology stream of " + node + ": connected"); }));
  CHECK(has(lines, LogLevel::debug, "topology stream of " + node + ": connecting"));
  CHECK(has(lines, LogLevel::debug, "shard 3: leader unknown -> " + node + " ("));
  for (const auto& [level, line] : lines) {
    CHECK(line.find(key_of(3)) == std::string::npos);
    CHECK(line.find("a value") == std::string::npos);
    CHECK(line.find('\n') == std::string::npos);
  }
}

TEST_CASE("At level info the log is silent as long as all is well, and reports an outage and its end") {
  Cluster cluster = start();
  const std::string node = cluster.addresses()[0];
  Lines lines;
  Guest guest{logging(cluster, lines, LogLevel::info)};
  REQUIRE(ended(guest.put("key", "value")) == "ok");
  REQUIRE(guest.loop().run_until([&] { return guest->stats().views > 0; }));
  CHECK(lines.empty());
  cluster.stop(0);
  REQUIRE(guest.loop().run_until([&] { return has(lines, LogLevel::warning, node + " is unreachable: "); }));
  REQUIRE(cluster.restart(0));
  REQUIRE(guest.loop().run_until([&] { return has(lines, LogLevel::info, node + " is reachable again"); }));
}

TEST_CASE("A node that stays unreachable is logged once, not for each attempt") {
  Cluster cluster = start();
  Lines lines;
  ClientOptions options = logging(cluster, lines, LogLevel::info);
  options.connection.reconnect = {.base = 1ms, .cap = 20ms};
  Guest guest{options};
  REQUIRE(ended(guest.put("key", "value")) == "ok");
  cluster.stop(0);
  REQUIRE(guest.loop().run_until([&] { return guest->stats().stream_reconnects >= 20; }));
  CHECK(lines.size() == 1);
}

TEST_CASE("The failing stream of a healthy node is logged once") {
  Cluster cluster = start();
  const auto fault = cluster.reply_with(testing::replies::unavailable(), {.method = testing::Method::watch});
  Lines lines;
  ClientOptions options = logging(cluster, lines, LogLevel::info);
  options.connection.reconnect = {.base = 1ms, .cap = 20ms};
  Guest guest{options};
  for (int gets = 0; guest->stats().stream_reconnects < 10 && gets < 100'000; ++gets) REQUIRE(guest.get("key"));
  CAPTURE(lines);
  CHECK(std::ranges::count_if(lines, [](const auto& line) { return line.second.starts_with("topology stream"); }) == 1);
}

TEST_CASE("At level error the log does not tell what is wrong with a stream") {
  Cluster cluster = start();
  Lines lines;
  Guest guest{logging(cluster, lines, LogLevel::error)};
  bool lost = false;
  const auto watching = guest->connections().subscribe(
      [&](const ConnectionEvent& event) { lost = lost || event.state == ConnectionState::lost; });
  REQUIRE(ended(guest.put("key", "value")) == "ok");
  REQUIRE(guest.loop().run_until([&] { return guest->stats().views > 0; }));
  cluster.stop(0);
  REQUIRE(guest.loop().run_until([&] { return lost; }));
  CHECK(lines.empty());
}

TEST_CASE("The log names no shard that the server does not have, while the client finds their number") {
  const Cluster cluster = start();
  Lines lines;
  ClientOptions options = logging(cluster, lines, LogLevel::debug);
  options.total_shards.reset();
  Guest guest{options};
  for (int i = 0; i < 20; ++i) REQUIRE(guest.get("key" + std::to_string(i)));
  REQUIRE(guest.loop().run_until([&] { return guest->cluster()->total_shards == 4; }, 60s));
  REQUIRE(guest.close());
  CHECK(has(lines, LogLevel::debug, "shard 0: leader"));
  for (const auto& [level, line] : lines) {
    CAPTURE(line);
    if (line.starts_with("shard ")) CHECK(std::stoi(line.substr(6)) < 4);
  }
}

}  // namespace norikv::log_test
