// The observables whose events are whole states. tests/watch has the rules of a set of keys.
#include <optional>
#include <set>
#include <string>
#include <vector>

#include <norikv/subject.hpp>

#include "client/guest.hpp"
#include "client/recorder.hpp"

namespace norikv::client_states_test {

using namespace norikv::test;
using Texts = std::vector<std::string>;

namespace {

/// As "key=value,key=value,", and then the error's code.
std::string text_of(const KeySetEvent& event) {
  std::string text;
  for (const auto& [key, entry] : event.entries) text += key + "=" + (entry ? entry->value : "-") + ",";
  return event.error ? text.append(to_string(event.error->code)) : text;
}

std::string ids_of(const MemberListEvent& event) {
  std::string text;
  for (const MemberView& member : event.members) text += member.id + " " + std::string{to_string(member.state)} + ",";
  return text;
}

template <class Event>
Event next_of(Guest& guest, Recorder<Event>& recorder) {
  REQUIRE(guest.loop().run_until([&] { return !recorder.events.empty(); }, 20s));
  Event first = recorder.events.front();
  recorder.events.erase(recorder.events.begin());
  return first;
}

}  // namespace

TEST_CASE("watch_many reports its keys, a write and an outage, and ends with the client") {
  Cluster cluster = start({.profile = Profile::replicated});
  cluster.seed("a", "1");
  Guest guest{cluster};
  Recorder<std::string> set{guest->watch_many({"b", "a"}, {.interval = 20ms}).map(text_of)};
  CHECK(next_of(guest, set) == "a=1,b=-,");
  REQUIRE(guest.put("b", "2"));
  CHECK(next_of(guest, set) == "a=1,b=2,");
  cluster.stop(0);
  CHECK(next_of(guest, set) == "a=1,b=2,unavailable");
  cluster.restart(0);
  CHECK(next_of(guest, set) == "a=1,b=2,");
  REQUIRE(guest.close());
  CHECK((set.events.empty() && set.ends == 1));
}

TEST_CASE("watch_many follows the lists of an index key") {
  Cluster cluster = start();
  cluster.seed("index", "ab");
  Guest guest{cluster};
  const auto letters_in = [](const KeyEvent& index) {
    std::set<std::string> keys;
    for (const char letter : index.after.value().value) keys.emplace(1, letter);
    return keys;
  };
  const auto lists = guest->watch("index").filter(&KeyEvent::has_new_state).map(letters_in);
  std::optional<Recorder<std::string>> set{guest->watch_many(lists).map(text_of)};
  CHECK(next_of(guest, *set) == "a=-,b=-,");
  REQUIRE(guest.put("index", "bc"));
  CHECK(next_of(guest, *set) == "b=-,c=-,");
  set.reset();
  CHECK(guest.loop().run_until_idle());
}

TEST_CASE("watch_many keeps the last list of a source that has ended, and ends with one that has had none") {
  const Cluster cluster = start();
  Guest guest{cluster};
  Subject<Texts> lists{guest.loop().loop()};
  Recorder<std::string> set{guest->watch_many(lists.observable()).map(text_of)};
  const bool has_list = GENERATE(false, true);
  if (has_list) lists.publish({"a"});
  lists.end();
  if (has_list) {
    CHECK(next_of(guest, set) == "a=-,");
    REQUIRE(guest.put("a", "1"));
    CHECK(next_of(guest, set) == "a=1,");
  } else {
    REQUIRE(guest.loop().run_until([&] { return set.ends > 0; }));
  }
  CHECK((set.events.empty() && set.ends == (has_list ? 0 : 1)));
}

TEST_CASE("watch_many names an invalid key by its index, and ends after an invalid interval") {
  const Cluster cluster = start();
  Guest guest{cluster};
  Recorder<KeySetEvent> invalid_key{guest->watch_many({"a", std::string(max_key_size + 1, 'k')})};
  const Error error = next_of(guest, invalid_key).error.value();
  CHECK(error.code == ErrorCode::invalid_argument);
  CHECK(error.message.starts_with("the key at index 1 of the list: "));
  Recorder<std::string> invalid_interval{guest->watch_many({"a"}, {.interval = 0s}).map(text_of)};
  CHECK(next_of(guest, invalid_interval) == "invalid_argument");
  CHECK(invalid_interval.ends == 1);
}

TEST_CASE("member_list gives one event for a view, and begins with the current list") {
  // With several nodes, each one's first view would correct its address, which is a further change of the list.
  Cluster cluster = start({.nodes = 1, .view_interval = 20ms});
  for (const char* const id : {"node1", "node2"}) cluster.set_member(id, MemberState::alive);
  Guest guest{cluster};
  Recorder<std::string> lists{guest->member_list().map(ids_of)};
  CHECK(next_of(guest, lists) == "node0 alive,node1 alive,node2 alive,");
  cluster.set_member("node10", MemberState::failed);
  const std::string four = "node0 alive,node1 alive,node10 failed,node2 alive,";
  CHECK(next_of(guest, lists) == four);
  Recorder<std::string> later{guest->member_list().map(ids_of)};
  CHECK(next_of(guest, later) == four);
  cluster.set_member("node10", MemberState::left);
  CHECK(next_of(guest, lists) == "node0 alive,node1 alive,node2 alive,");
  REQUIRE(guest.close());
  CHECK(lists.events.empty());
}

TEST_CASE("availability reports a server that is down from the start, and nothing at a close") {
  Cluster cluster = start();
  cluster.stop(0);
  Guest guest{cluster};
  Recorder<AvailabilityEvent> states{guest->availability()};
  const AvailabilityEvent first = next_of(guest, states);
  CHECK(first.state == Availability::unavailable);
  CHECK(first.reason.starts_with(cluster.addresses().front() + " is unreachable: "));
  cluster.restart(0);
  CHECK(next_of(guest, states).state == Availability::available);
  Recorder<AvailabilityEvent> later{guest->availability()};
  CHECK(next_of(guest, later).state == Availability::available);
  REQUIRE(guest.close());
  CHECK((states.events.empty() && states.ends == 1));
}

// The client takes a refusal for lasting after 5 s, which are real time.
TEST_CASE("availability is unknown, and never available, while the topology streams are refused") {
  Cluster cluster = start();
  testing::Fault fault = cluster.reply_with({7, "not this method"}, {.method = testing::Method::watch});
  Guest guest{cluster};
  Recorder<AvailabilityEvent> states{guest->availability()};
  const AvailabilityEvent first = next_of(guest, states);
  CHECK(first.state == Availability::unknown);
  CHECK(first.reason.contains("not this method"));
  fault.heal();
  CHECK(next_of(guest, states).state == Availability::available);
}

// The same 5 s.
TEST_CASE("availability stays unknown while a node refuses its streams as unavailable, until it is unreachable") {
  Cluster cluster = start();
  const testing::Fault fault = cluster.reply_with(testing::replies::unavailable(), {.method = testing::Method::watch});
  Guest guest{cluster};
  std::vector<Availability> states;
  const Subscription subscription = guest->availability().subscribe([&](auto event) { states.push_back(event.state); });
  const auto is = [&](Availability state) { return !states.empty() && states.back() == state; };
  REQUIRE(guest.loop().run_until(
      [&] {
        if (guest->stats().operations == 0) guest->get("key", [](const auto&) {});
        return is(Availability::unknown);
      },
      60s));
  states.clear();
  REQUIRE(guest.loop().run_until([&] { return guest->cluster()->nodes[0].health == NodeHealth::down; }, 60s));
  REQUIRE(guest.get("key"));
  CHECK(states.empty());
  cluster.stop(0);
  CHECK(guest.loop().run_until([&] { return is(Availability::unavailable); }, 60s));
}

TEST_CASE("availability is unknown without topology streams, until the node is unreachable") {
  Cluster cluster = start();
  ClientOptions options = cluster.client_options();
  options.connection.watch_topology = false;
  Guest guest{options};
  Recorder<AvailabilityEvent> states{guest->availability()};
  REQUIRE(guest.get("key"));
  CHECK(next_of(guest, states).state == Availability::unknown);
  CHECK(states.events.empty());
  cluster.stop(0);
  CHECK_FALSE(guest.get("key", {.timeout = 100ms}));
  CHECK(next_of(guest, states).state == Availability::unavailable);
}

}  // namespace norikv::client_states_test
