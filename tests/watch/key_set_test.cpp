#include "watch/key_set.hpp"

#include <algorithm>
#include <map>
#include <optional>
#include <ranges>
#include <set>
#include <string>
#include <vector>

#include "support/catch.hpp"
#include "util/make_error.hpp"
#include "util/random.hpp"
#include "watch/polled_store.hpp"

namespace norikv::watch_key_set_test {

using namespace std::chrono_literals;
using Names = std::vector<std::string>;

namespace {

/// A set on a store with 4 shards.
struct World final : test::PolledStore, watch::KeySet::Watches {
  explicit World(std::uint64_t seed = 1) : PolledStore(4, seed) {}

  Result<watch::SubscriberId> start(const std::string& key, TimePoint time) override {
    if (key.empty()) return tl::make_unexpected(util::make_error(ErrorCode::invalid_argument, "the key is empty"));
    ++starts;
    return poller.try_subscribe(key, key_hash(key), 1s, watch::Start::together, time).value();
  }
  void stop(watch::SubscriberId id) override { poller.unsubscribe(id); }
  void on_notice(const watch::Notice& notice) override { set.on_event(notice.subscriber, *notice.event, now); }
  void on_turn() override {
    std::optional<KeySetEvent> event = set.run(poller.is_polling(now), now);
    if (!event) return;
    if (check) check(*event);
    events.push_back(std::move(*event));
  }

  void list(Names keys) { set.set_list(std::move(keys), now); }
  /// The events within this time, each as "key=value,key=value,changed keys/left keys;", and with "!" for an error.
  std::string events_within(Duration time) {
    run(time);
    std::string text;
    for (const KeySetEvent& event : std::exchange(events, {})) {
      for (const auto& [key, entry] : event.entries) text += key + "=" + (entry ? entry->value : "-") + ",";
      for (const std::string& key : event.changed) text += key;
      text += "/";
      for (const std::string& key : event.left) text += key;
      text += event.error ? "!;" : ";";
      error = event.error;
    }
    return text;
  }
  void stall(const std::string& key) { stalled.insert(shard_of(key, 4)); }

  watch::KeySet set{*this};
  std::vector<KeySetEvent> events;
  std::function<void(const KeySetEvent&)> check;
  std::optional<Error> error;
  std::size_t starts = 0;
};

Names numbered(std::size_t count) {
  Names keys;
  for (std::size_t number = 0; number < count; ++number) keys.push_back("k" + std::to_string(number));
  return keys;
}

/// A key that is not in the shard of "a".
std::string in_other_shard() {
  const Names keys{"b", "c", "d", "e", "f"};
  return *std::ranges::find_if(keys, [](const std::string& key) { return shard_of(key, 4) != shard_of("a", 4); });
}

}  // namespace

TEST_CASE("A set gives one event when it is loaded, and one for the changes of a round") {
  World world;
  world.values = {{"a", "1"}, {"c", "1"}};
  CHECK(world.events_within(1s).empty());
  world.list({"c", "a", "b", "a"});
  CHECK(world.events_within(3s) == "a=1,b=-,c=1,abc/;");
  world.values = {{"b", "2"}, {"c", "1"}};
  CHECK(world.events_within(3s) == "a=-,b=2,c=1,ab/;");
  CHECK(world.starts == 3);
}

TEST_CASE("An empty list gives an event, and a list of the same keys gives none") {
  World world;
  world.list({});
  CHECK(world.events_within(1ms) == "/;");
  world.list({"a", "b"});
  CHECK(world.events_within(1s) == "a=-,b=-,ab/;");
  world.list({"b", "a"});
  CHECK(world.events_within(1s).empty());
}

TEST_CASE("A key that leaves the set is not removed, and one that stays is not loaded again") {
  World world;
  world.values = {{"a", "1"}, {"b", "1"}, {"c", "1"}};
  world.list({"a", "b"});
  world.events_within(1s);
  world.list({"b", "c"});
  CHECK(world.events_within(1s) == "b=1,c=1,c/a;");
  CHECK(world.starts == 3);
  CHECK(world.poller.keys() == 2);
}

TEST_CASE("While a new key is slow, changes arrive with the earlier list") {
  World world;
  const std::string slow = in_other_shard();
  world.list({"a", "z"});
  world.events_within(1s);
  world.stall(slow);
  world.list({"a", slow});
  world.values["a"] = "1";
  world.poller.on_written(key_hash("a"), world.now);
  CHECK(world.events_within(watch::KeySet::longest_batch + 2ms) == "a=1,z=-,a/;");
  CHECK(world.events_within(2s) == "a=1,/z!;");
  world.stalled.clear();
  CHECK(world.events_within(2s) == "a=1," + slow + "=-," + slow + "/;");
}

TEST_CASE("An outage gives one event with the last values, and one at its end") {
  World world;
  world.list(numbered(3000));
  world.run(2s);
  world.stalled = {0, 1, 2, 3};
  world.run(12s);
  world.stalled.clear();
  world.run(3s);
  REQUIRE(world.events.size() == 3);
  CHECK((world.events[1].error && !world.events[2].error));
  CHECK(world.events[2].entries.changes_since(world.events[0].entries).changed.empty());
  for (const KeySetEvent& event : world.events) CHECK(event.entries.size() == 3000);
}

TEST_CASE("The first event says that the server is down") {
  World world;
  world.stall("a");
  world.list({"a"});
  CHECK(world.events_within(10s) == "/!;");
  world.stalled.clear();
  CHECK(world.events_within(2s) == "a=-,a/;");
}

TEST_CASE("The changes of readable keys arrive with the error of the others") {
  World world;
  const std::string other = in_other_shard();
  world.list({"a", other});
  world.events_within(1s);
  world.stall(other);
  world.events_within(3s);
  world.values["a"] = "1";
  CHECK(world.events_within(1100ms) == "a=1," + other + "=-,a/!;");
}

TEST_CASE("An invalid key is an error until it leaves the list, and so is too long a list") {
  World world;
  world.list({"a", ""});
  CHECK(world.events_within(1s) == "a=-,a/!;");
  CHECK(world.error.value().message == "the key at index 1 of the list: the key is empty");
  world.list(numbered(max_watched_keys + 1));
  CHECK(world.events_within(1s) == "a=-,/!;");
  CHECK(world.error.value().code == ErrorCode::overloaded);
  world.list({"a"});
  CHECK(world.events_within(1s) == "a=-,/;");
}

TEST_CASE("A long list starts and stops its watches over several turns") {
  World world;
  world.list(numbered(3 * watch::KeySet::keys_per_turn));
  world.run(1ms);
  CHECK(world.starts == watch::KeySet::keys_per_turn);
  world.run(1s);
  world.set.close();
  world.run(1ms);
  CHECK(world.poller.keys() > watch::KeySet::keys_per_turn);
  world.run(1s);
  CHECK(world.poller.keys() == 0);
  CHECK(world.events.size() == 1);
  CHECK_FALSE(world.set.next_deadline());
}

namespace {

using States = std::map<std::string, std::optional<std::string>>;

States states_of(const KeyEntries& entries) {
  States states;
  for (const auto& [key, entry] : entries) states[key] = entry ? std::optional{entry->value} : std::nullopt;
  return states;
}

/// What a subscriber may be told, from the lists and the writes alone.
struct Model {
  void check(const KeySetEvent& event) {
    const States states = states_of(event.entries);
    check_keys(states, event.error.has_value());
    Names changed;
    Names left;
    for (const auto& [key, state] : states) {
      check_state(key, state);
      if (!last.contains(key) || last[key] != state) changed.push_back(key);
    }
    for (const std::string& key : std::views::keys(last)) {
      if (!states.contains(key)) left.push_back(key);
    }
    REQUIRE(event.changed == changed);
    REQUIRE(event.left == left);
    REQUIRE((!had_error || *had_error != event.error.has_value() || !changed.empty() || !left.empty()));
    had_error = event.error.has_value();
    last = states;
    kept.emplace_back(event.entries, states);
  }
  /// An event has a whole list that is no older than that of the event before, or with an error a part of the latest.
  void check_keys(const States& states, bool has_error) {
    const auto keys = std::views::keys(states);
    if (has_error) {
      REQUIRE(std::ranges::includes(lists.back(), keys));
      shown_list = lists.size() - 1;
      return;
    }
    while (shown_list < lists.size() && !std::ranges::equal(lists[shown_list], keys)) ++shown_list;
    REQUIRE(shown_list < lists.size());
  }
  /// The key has had this state, and not before the one that was shown last.
  void check_state(const std::string& key, const std::optional<std::string>& state) {
    const std::vector<std::optional<std::string>>& states = history.at(key);
    std::size_t& index = shown_state[key];
    while (index < states.size() && states[index] != state) ++index;
    REQUIRE(index < states.size());
  }

  std::vector<std::set<std::string>> lists;
  std::map<std::string, std::vector<std::optional<std::string>>> history;
  std::size_t shown_list = 0;
  std::map<std::string, std::size_t> shown_state;
  States last;
  std::optional<bool> had_error;
  std::vector<std::pair<KeyEntries, States>> kept;
};

void set_random_list(World& world, Model& model, const Names& keys, util::Random& random) {
  Names list(random.below(2 * keys.size()));
  for (std::string& key : list) key = keys[random.below(keys.size())];
  model.lists.emplace_back(list.begin(), list.end());
  world.list(list);
}

void write_at_random(World& world, Model& model, const std::string& key, util::Random& random) {
  // There are few values, so that a key often gets an earlier one back.
  const std::uint64_t value = random.below(4);
  model.history[key].push_back(value == 0 ? std::nullopt : std::optional{std::to_string(value)});
  if (value == 0)
    world.values.erase(key);
  else
    world.values[key] = std::to_string(value);
  if (random.below(2) == 0) world.poller.on_written(key_hash(key), world.now);
}

}  // namespace

TEST_CASE("Under random lists, writes and outages, every event of a set agrees with a model") {
  const std::uint64_t seed = GENERATE(range(1U, 41U));
  CAPTURE(seed);
  util::Random random{seed};
  World world{seed};
  world.limit = 1 + random.below(16);
  Model model;
  world.check = [&](const KeySetEvent& event) { model.check(event); };
  const Names keys = numbered(12);
  for (const std::string& key : keys) model.history[key].emplace_back();
  set_random_list(world, model, keys, random);
  for (int step = 0; step < 80; ++step) {
    const std::uint64_t choice = random.below(10);
    if (choice < 2)
      set_random_list(world, model, keys, random);
    else if (choice == 2)
      world.stalled.insert(static_cast<std::uint32_t>(random.below(4)));
    else if (choice == 3)
      world.stalled.clear();
    else
      write_at_random(world, model, keys[random.below(keys.size())], random);
    world.run(random.jitter(random.below(4) == 0 ? 1500ms : 10ms));
  }
  world.stalled.clear();
  world.run(2s);
  States expected;
  for (const std::string& key : model.lists.back()) expected[key] = model.history[key].back();
  CHECK(model.last == expected);
  CHECK(model.had_error == false);
  CHECK(std::ranges::all_of(model.kept, [](const auto& each) { return states_of(each.first) == each.second; }));
}

}  // namespace norikv::watch_key_set_test
