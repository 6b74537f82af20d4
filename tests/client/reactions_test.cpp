#include <algorithm>
#include <atomic>
#include <future>
#include <memory>
#include <optional>
#include <string>
#include <thread>
#include <vector>

#include "client/guest.hpp"
#include "client/recorder.hpp"

// The operators with the observables of a client.
namespace norikv::client_reactions_test {

using namespace test;

static std::string value_of(const KeyEvent& event) { return event.after ? event.after->value : "none"; }

TEST_CASE("take ends the polls of a watched key", "[client]") {
  Cluster cluster = start();
  cluster.seed("key", "value");
  Guest guest{cluster};
  Recorder<std::string> first{guest->watch("key", {.interval = 1ms}).map(value_of).take(1)};
  REQUIRE(guest.loop().run_until([&] { return first.ends > 0; }));
  guest.loop().run_for(20ms);
  const std::uint64_t polls = guest->stats().submitted;
  guest.loop().run_for(50ms);
  CHECK(guest->stats().submitted == polls);
  REQUIRE(guest.close());
  CHECK((first.events == std::vector<std::string>{"value"} && first.ends == 1));
}

TEST_CASE("take(0) of a watched key ends without a poll", "[client]") {
  const Cluster cluster = start();
  Guest guest{cluster};
  Recorder<KeyEvent> none{guest->watch("key").take(0)};
  CHECK(none.ends == 0);
  REQUIRE(guest.loop().run_until([&] { return none.ends > 0; }));
  CHECK(guest->stats().submitted == 0);
}

TEST_CASE("Behind a filter for new states, an interruption does not hide a key's update from debounce", "[client]") {
  Cluster cluster = start();
  cluster.seed("key", "value");
  Guest guest{cluster};
  const Observable<KeyEvent> key = guest->watch("key", {.interval = 10ms});
  Recorder<KeyEvent> all{key}, unfiltered{key.debounce(1h)},
      filtered{key.filter(&KeyEvent::has_new_state).debounce(1h)};
  REQUIRE(guest.loop().run_until([&] { return !all.events.empty(); }));
  cluster.stop(0);
  REQUIRE(guest.loop().run_until([&] { return all.events.back().change == KeyChange::interrupted; }));
  REQUIRE(guest.close());
  REQUIRE((unfiltered.events.size() == 1 && filtered.events.size() == 1));
  CHECK(unfiltered.events[0].change == KeyChange::interrupted);
  CHECK(value_of(filtered.events[0]) == "value");
  CHECK(filtered.events[0].has_new_state());
  CHECK(filtered.ends == 1);
}

TEST_CASE("A rejected watch ends a debounced subscription after its event", "[client]") {
  const Cluster cluster = start();
  Guest guest{cluster};
  Recorder<KeyChange> changes{guest->watch("key", {.interval = 0s}).debounce(1h).map(&KeyEvent::change)};
  REQUIRE(guest.loop().run_until([&] { return changes.ends > 0; }));
  CHECK(changes.events == std::vector{KeyChange::rejected});
}

TEST_CASE("The timer of debounce keeps no loop alive, and does not outlive its client", "[client]") {
  const Cluster cluster = start();
  LoopFixture loop;
  std::optional<Client> client = made(create(loop.loop(), cluster.client_options()));
  Recorder<LoadEvent> load{client->load().debounce(1h)};
  REQUIRE(loop.run_until_idle());
  CHECK(load.events.empty());
  client.reset();
  REQUIRE(loop.run_until_idle());
  CHECK((load.events.size() == 1 && load.ends == 1));
}

TEST_CASE("Closing ends thousands of watches in several iterations, in order and before its callback", "[client]") {
  constexpr int watches = 5000;
  const Cluster cluster = start();
  Guest guest{cluster};
  std::vector<int> ended;
  const Observable<KeyEvent> key = guest->watch("key");
  for (int number = 0; number < watches; ++number) key.subscribe({}, [&, number] { ended.push_back(number); }).detach();
  std::optional<std::size_t> ended_at_callback;
  guest->close([&] { ended_at_callback = ended.size(); });
  REQUIRE(guest.loop().run_until([&] { return !ended.empty(); }));
  CHECK(ended.size() < watches);

  // The program can go on using the client between these iterations.
  const GetOutcome late;
  guest->get("key", late.callback());
  Recorder<KeyEvent> late_watch{key};
  REQUIRE(guest.loop().run_until_idle());
  CHECK(ended_at_callback == watches);
  CHECK(std::ranges::is_sorted(ended));
  CHECK((late.came() && late_watch.ends == 1));
}

TEST_CASE("A client that watches the most keys can replace one of them", "[client]") {
  Cluster cluster = start();
  Guest guest{cluster};
  const auto hang = cluster.delay(1h);
  std::vector<Subscription> watches;
  watches.reserve(max_watched_keys);
  for (std::size_t key = 0; key < max_watched_keys; ++key)
    watches.push_back(guest->watch(std::to_string(key)).subscribe({}));
  watches.pop_back();
  Recorder<KeyEvent> replacement{guest->watch("replacement")}, too_many{guest->watch("one more")};
  REQUIRE(guest.loop().run_until([&] { return too_many.ends > 0; }));
  CHECK(replacement.ends == 0);
}

TEST_CASE("A subscriber is destroyed before a task that is posted after unsubscribing", "[client]") {
  const Cluster cluster = start();
  Guest guest{cluster};
  const auto always = [](const auto&) { return true; };
  const std::vector sources{guest->topology().map(always), guest->watch("key").map(always),
                            guest->topology().map(always).debounce(0s)};
  const Observable<bool>& source = sources.at(GENERATE(0U, 1U, 2U));
  const bool has_reached_loop = GENERATE(false, true);
  auto events = std::make_shared<int>(0);
  const std::weak_ptr<int> captured = events;
  Subscription subscription = source.subscribe([events = std::move(events)](bool) { ++*events; });
  REQUIRE(guest.loop().run_until([&] { return !has_reached_loop || *captured.lock() > 0; }));

  std::optional<bool> was_destroyed;
  subscription.unsubscribe();
  guest->post([&] { was_destroyed = captured.expired(); });
  REQUIRE(guest.loop().run_until([&] { return was_destroyed.has_value(); }));
  CHECK(was_destroyed == true);
}

TEST_CASE("Closing a client reports no node as down", "[client]") {
  const Cluster cluster = start();
  Guest guest{cluster};
  REQUIRE(guest.ready());
  const auto health_of = [](const TopologyEvent& event) { return event.after->nodes[0].health; };
  Recorder<NodeHealth> health{guest->topology().map(health_of).distinct_until_changed()};
  REQUIRE(guest.loop().run_until([&] { return !health.events.empty(); }));
  REQUIRE(guest.close());
  CHECK(health.events == std::vector{NodeHealth::up});
}

TEST_CASE("A debounced event is delivered inside the hook around callbacks", "[client]") {
  const Cluster cluster = start();
  ClientOptions options = cluster.client_options();
  bool is_inside = false;
  options.around_callbacks = [&](const std::function<void()>& run) {
    is_inside = true;
    run();
    is_inside = false;
  };
  Guest guest{options};
  Recorder<bool> inside{guest->load().debounce(5ms).map([&](const LoadEvent&) { return is_inside; })};
  REQUIRE(guest.loop().run_until([&] { return !inside.events.empty(); }));
  CHECK(inside.events == std::vector{true});
}

TEST_CASE("A subscriber that gets no event is destroyed on a client's own thread", "[client]") {
  const Cluster cluster = start();
  std::atomic<int> elsewhere = 0;
  {
    Client client = made(Client::create(over_chosen_transport(cluster.client_options())));
    const auto on_destruction = [&, user = std::this_thread::get_id()](void*) {
      elsewhere += std::this_thread::get_id() == user ? 1 : 0;
    };
    const auto subscriber = [&] { return [mark = std::shared_ptr<void>{nullptr, on_destruction}](const auto&) {}; };
    for (int round = 0; round < 2000; ++round) {
      Scope scope;
      const ScopedSubscription load = client.load().subscribe({.scope = scope}, subscriber());
      const ScopedSubscription key = client.watch("key").subscribe({.scope = scope}, subscriber());
      client.load().take(0).subscribe(subscriber()).detach();
      if (round % 2 == 0) std::this_thread::yield();
      scope.end();
    }
  }
  CHECK(elsewhere == 0);
}

TEST_CASE("A member that never stops flapping can't postpone debounce on a client's own thread", "[client]") {
  Cluster cluster = start();
  std::promise<void> ended;
  std::vector<bool> on_loop;
  Client client = made(Client::create(over_chosen_transport(cluster.client_options())));
  const auto is_flapping = [](const MemberEvent& event) { return event.member.id == "flapping"; };
  const Observable<MemberEvent> changes = client.members().filter(is_flapping);
  const Subscription bursts = changes.debounce(1h, 20ms).take(3).subscribe(
      [&](const MemberEvent&) { on_loop.push_back(client.on_loop_thread()); }, [&] { ended.set_value(); });

  const std::future<void> end = ended.get_future();
  for (int flap = 0; flap < 5000 && end.wait_for(5ms) != std::future_status::ready; ++flap) {
    cluster.set_member("flapping", flap % 2 == 0 ? MemberState::alive : MemberState::suspected);
    const Subscription brief = changes.debounce(1ms).subscribe([](const MemberEvent&) {});
  }
  REQUIRE(end.wait_for(0s) == std::future_status::ready);
  CHECK(on_loop == std::vector{true, true, true});
}

}  // namespace norikv::client_reactions_test
