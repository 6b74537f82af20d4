#include <chrono>
#include <thread>
#include <vector>

#include "client/guest.hpp"
#include "client/recorder.hpp"

// Which subscriptions keep a borrowed loop alive.
namespace norikv::client_keep_alive_test {

using namespace test;

namespace {

template <class Event>
Observable<bool> as_marks(const Observable<Event>& events) {
  return events.map([](const Event&) { return true; });
}

/// Makes the test run once for each observable whose subscribers keep the loop alive.
Observable<bool> each_holding_source(const Client& client) {
  const std::vector sources{as_marks(client.watch("key")), as_marks(client.members()), as_marks(client.topology()),
                            as_marks(client.leadership())};
  return sources.at(GENERATE(0U, 1U, 2U, 3U));
}

/// Runs the loop until the subscriber has had an event, and the client has no other reason to keep the loop alive.
void settle(Guest& guest, const Recorder<bool>& recorder) {
  REQUIRE(guest.loop().run_until([&] { return !recorder.events.empty(); }));
  REQUIRE(guest.ready());
}

}  // namespace

TEST_CASE("A loop that runs once in each frame gets the changes of a watched key", "[client]") {
  Cluster cluster = start();
  Guest guest{cluster};
  const Recorder<KeyEvent> key{guest->watch("key", {.interval = 10ms})};
  REQUIRE(guest.loop().run_until([&] { return !key.events.empty(); }));
  cluster.seed("key", "new");
  // Real time: the fixture's timer would keep the loop alive, so the frames are paced by sleeping.
  const auto give_up = std::chrono::steady_clock::now() + 10s * patience();
  while (key.events.size() < 2 && std::chrono::steady_clock::now() < give_up) {
    uv_run(guest.loop().loop(), UV_RUN_NOWAIT);
    std::this_thread::sleep_for(1ms);
  }
  CHECK(key.events.back().change == KeyChange::created);
}

TEST_CASE("A subscription to a key or the cluster keeps the loop alive until the last one ends", "[client]") {
  const Cluster cluster = start();
  Guest guest{cluster};
  const Observable<bool> source = each_holding_source(guest.client());
  Recorder<bool> first{source};
  Scope scope;
  source.subscribe({.scope = scope}, {});
  settle(guest, first);
  CHECK_FALSE(guest.loop().run_until_idle(20ms));
  first.subscription.unsubscribe();
  CHECK_FALSE(guest.loop().run_until_idle(20ms));
  scope.end();
  CHECK(guest.loop().run_until_idle());
}

TEST_CASE("The loop runs until take has its events, and then ends", "[client]") {
  const Cluster cluster = start();
  Guest guest{cluster};
  const Recorder<bool> recorder{each_holding_source(guest.client()).debounce(10ms, 10ms).take(1)};
  REQUIRE(guest.loop().run_until_idle());
  CHECK(recorder.events.size() == 1);
}

TEST_CASE("The loop ends when another thread unsubscribes", "[client]") {
  const Cluster cluster = start();
  Guest guest{cluster};
  Recorder<bool> recorder{each_holding_source(guest.client())};
  settle(guest, recorder);
  std::thread{[&] { recorder.subscription.unsubscribe(); }}.join();
  CHECK(guest.loop().run_until_idle());
}

TEST_CASE("After unref neither earlier nor later subscriptions keep the loop alive", "[client]") {
  const Cluster cluster = start();
  Guest guest{cluster};
  const Observable<bool> source = each_holding_source(guest.client());
  const Recorder<bool> earlier{source};
  settle(guest, earlier);
  guest->unref();
  CHECK(guest.loop().run_until_idle());
  const Recorder<bool> later{source};
  settle(guest, later);
  CHECK(guest.loop().run_until_idle());
}

TEST_CASE("Subscriptions to warnings, load and connections keep no loop alive", "[client]") {
  const Cluster cluster = start();
  Guest guest{cluster};
  const Recorder<WarningEvent> warnings{guest->warnings()};
  const Recorder<LoadEvent> load{guest->load()};
  const Recorder<ConnectionEvent> connections{guest->connections()};
  CHECK(guest.loop().run_until_idle());
}

TEST_CASE("A rejected watch keeps no loop alive", "[client]") {
  const Cluster cluster = start();
  Guest guest{cluster};
  const Recorder<KeyEvent> key{guest->watch("key", {.interval = 0s})};
  CHECK(guest.loop().run_until_idle());
  CHECK(key.ends == 1);
}

}  // namespace norikv::client_keep_alive_test
