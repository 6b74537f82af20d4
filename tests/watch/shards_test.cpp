// How the polls of many keys share the room among the shards.
#include <algorithm>
#include <map>
#include <ranges>
#include <set>
#include <string>

#include "support/catch.hpp"
#include "watch/polled_store.hpp"

namespace norikv::watch_shards_test {

using namespace std::chrono_literals;
using watch::Start;

namespace {

/// 600 watched keys that have been read.
struct Flags final : test::PolledStore {
  Flags(std::uint32_t shards, Start start) : PolledStore(shards, 1) {
    for (int number = 0; number < 600; ++number) {
      const std::string key = "flag" + std::to_string(number);
      values[key] = "0";
      ids[key] = poller.try_subscribe(key, key_hash(key), 1s, start, now).value();
    }
    run(3s);
  }
  void on_notice(const watch::Notice& notice) override {
    const KeyEvent& event = *notice.event;
    if (event.has_new_state()) seen[event.key] = event.after.value().value;
    if (event.change == KeyChange::interrupted) interrupted.insert(event.key);
    if (event.change == KeyChange::resumed) interrupted.erase(event.key);
  }
  void set_all(const std::string& value) {
    for (std::string& each : std::views::values(values)) each = value;
  }

  std::map<std::string, watch::SubscriberId> ids;
  std::map<std::string, std::string> seen;
  std::set<std::string> interrupted;
};

}  // namespace

TEST_CASE("Stalled shards interrupt all of their own keys, and delay no others") {
  const auto [shards, stalled] = GENERATE(table<std::uint32_t, std::set<std::uint32_t>>(
      {{4, {2}}, {4, {0, 1, 3}}, {4, {0, 1, 2, 3}}, {1, {0}}, {7, {1, 2, 3, 4, 5, 6}}, {1024, {5, 6, 7}}}));
  Flags flags{shards, GENERATE(Start::at_random, Start::together)};
  CAPTURE(shards, stalled.size());
  flags.stalled = stalled;
  // A key is due within an interval, its poll fails after 1 s, and the check and the report take up to 0.6 s.
  const Duration time_to_report = 2600ms;
  const TimePoint began = flags.now;
  for (int round = 1; round <= 7; ++round) {
    flags.set_all(std::to_string(round));
    flags.run(1020ms);
    const auto is_wrong = [&](const std::string& key) {
      if (flags.is_stalled(key)) return flags.now >= began + time_to_report && !flags.interrupted.contains(key);
      return flags.interrupted.contains(key) || flags.seen[key] != flags.values[key];
    };
    CHECK(std::ranges::count_if(std::views::keys(flags.values), is_wrong) == 0);
  }
  flags.stalled.clear();
  flags.run(1100ms);
  CHECK(flags.interrupted.empty());
  CHECK(flags.seen == flags.values);
  CHECK(flags.most_in_flight <= flags.limit);
}

TEST_CASE("A stalled shard delays the large values of others only at first, and interrupts all of its own") {
  Flags flags{4, GENERATE(Start::at_random, Start::together)};
  const std::string padding(GENERATE(8'000, 40'000), ' ');
  flags.set_all(padding);
  flags.run(2s);
  flags.stalled = {2};
  flags.run(4s);
  for (int round = 1; round <= 12; ++round) {
    flags.set_all(padding + std::to_string(round));
    flags.run(1300ms);
    const auto is_wrong = [&](const std::string& key) {
      return flags.is_stalled(key) ? !flags.interrupted.contains(key) : flags.seen[key] != flags.values[key];
    };
    CHECK(std::ranges::count_if(std::views::keys(flags.values), is_wrong) == 0);
  }
  flags.stalled.clear();
  flags.run(2s);
  CHECK(flags.interrupted.empty());
  CHECK((flags.seen == flags.values));
}

TEST_CASE(
    "The keys that wait for a shard are polled when the limit changes, and are forgotten with their subscribers") {
  Flags flags{4, Start::together};
  flags.stalled = {2};
  flags.run(2s);
  if (GENERATE(false, true)) flags.limit = 1;
  for (int number = 0; number < 300; ++number) {
    const std::string key = "flag" + std::to_string(number);
    flags.poller.unsubscribe(flags.ids.at(key));
    flags.values.erase(key);
    flags.seen.erase(key);
  }
  flags.stalled.clear();
  flags.set_all("1");
  flags.run(2s);
  CHECK(flags.seen == flags.values);
  CHECK(flags.poller.keys() == 300);
}

TEST_CASE("Keys in a shard's queue are reported as soon as the others when no view lists that shard") {
  Flags flags{4, Start::together};
  flags.limit = 8;
  // A short stall at the start of a round fills the queue.
  flags.stalled = {2};
  for (flags.started.clear(); flags.started.empty();) flags.run(1ms);
  flags.run(200ms);
  flags.stalled.clear();
  flags.lists_shards = false;
  flags.run(1s);
  flags.poller.on_test_result(std::nullopt, flags.now);
  flags.run(watch::Poller::shortest_outage + watch::Poller::check_interval);
  CHECK(flags.interrupted.size() == flags.values.size());
}

TEST_CASE("Polls that start together need few turns, and keep their interval") {
  Flags flags{4, Start::together};
  flags.started.clear();
  flags.run(10s);
  std::set<TimePoint> turns;
  std::map<std::string, TimePoint> last;
  Duration longest{};
  for (const auto& [time, key] : flags.started) {
    turns.insert(time);
    if (last.contains(key)) longest = std::max(longest, time - last[key]);
    last[key] = time;
  }
  CHECK(longest <= 1s);
  // There are at most 11 rounds, and each needs one turn for every 32 keys of its largest shard.
  CHECK(flags.started.size() <= 11 * flags.values.size());
  CHECK(turns.size() <= 11UZ * 7);
}

}  // namespace norikv::watch_shards_test
