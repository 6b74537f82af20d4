#include <norikv/coro.hpp>

#include <array>
#include <string>
#include <vector>

#include "client/guest.hpp"

namespace norikv::coro_lifetime_test {

// What coroutines keep: arguments, results and events.
using namespace norikv::test;

namespace {

template <class T, class Awaited>
coro::Task<T> await(Awaited awaited) {
  co_return co_await std::move(awaited);
}

template <class T, class Awaited>
T result_of(Guest& guest, Awaited awaited) {
  coro::Task<T> task = await<T>(std::move(awaited));
  task.start();
  REQUIRE(guest.loop().run_until([&] { return task.ended(); }));
  return task.take_result();
}

using Next = std::optional<ConnectionEvent>;

}  // namespace

TEST_CASE("An operation that is awaited later owns its temporaries") {
  const Cluster cluster = start();
  Guest guest{cluster};
  const std::string stem(40, 'k');
  auto put = coro::put(guest.client(), stem + "1", stem + "2");
  auto listed = coro::get_many(guest.client(), {stem + "1"});
  auto collected = coro::get_many(guest.client(), std::vector{stem + "1"});
  const auto written = result_of<Result<Written>>(guest, std::move(put));
  REQUIRE(written);
  for (auto* read : {&listed, &collected}) {
    const auto found = result_of<std::vector<Result<std::optional<Entry>>>>(guest, std::move(*read));
    CHECK(found.at(0).value().value().value == stem + "2");
  }
}

TEST_CASE("An operation that is awaited later uses what its variables held at the call") {
  const Cluster cluster = start();
  Guest guest{cluster};
  std::string key = "key";
  std::string value = "old";
  std::vector keys{key};
  auto put = coro::put(guest.client(), key, std::string_view{value});
  auto read = coro::get_many(guest.client(), keys);
  key = value = keys[0] = "new";
  const auto written = result_of<Result<Written>>(guest, std::move(put));
  const auto found = result_of<std::vector<Result<std::optional<Entry>>>>(guest, std::move(read));
  REQUIRE(written);
  CHECK(cluster.stored("key") == "old");
  CHECK(value_of(found.at(0)) == "old");
}

TEST_CASE("A coroutine gets events in order, the newest if its buffer overflows, and then the end") {
  const Cluster cluster = start();
  Guest guest{cluster};
  std::vector<ConnectionState> states;
  const auto plain = guest->connections().subscribe([&](const auto& event) { states.push_back(event.state); });
  coro::Events all{guest->connections()};
  coro::Events newest{guest->connections(), 1};
  await<Next>(all.next()).start();  // destroyed while it waits: takes no event
  std::vector seen{result_of<Next>(guest, all.next()).value().state};
  REQUIRE(guest.loop().run_until([&] { return states.size() >= 2; }));
  REQUIRE(guest.close());
  while (const Next event = result_of<Next>(guest, all.next())) seen.push_back(event->state);
  CHECK(seen == states);
  CHECK(all.dropped() == 0);
  CHECK(newest.dropped() == states.size() - 1);
  CHECK(result_of<Next>(guest, newest.next()).value().state == states.back());
  CHECK_FALSE(result_of<Next>(guest, newest.next()));
}

TEST_CASE("Closing the client resumes a coroutine that waits for an event") {
  const Cluster cluster = start();
  Guest guest{cluster};
  coro::Events warnings{guest->warnings()};
  guest->close();
  CHECK_FALSE(result_of<std::optional<WarningEvent>>(guest, warnings.next()));
}

TEST_CASE("A coroutine that waits for room or a drain resumes with cancelled when the scope ends") {
  const Cluster cluster = start({.election = 60s});
  Guest guest{{.nodes = cluster.addresses(), .total_shards = 4, .timeout = 60s, .limits = {.operations = 8}}};
  guest->get(key_of(1), {});
  Scope scope;
  const ScopeOptions options{.scope = scope};
  std::array tasks{await<Result<void>>(coro::when_room(guest.client(), 8, options)),
                   await<Result<void>>(coro::drain(guest.client(), options))};
  for (auto& task : tasks) task.start();
  REQUIRE(guest.ready());
  scope.end();
  for (auto& task : tasks) {
    REQUIRE(guest.loop().run_until([&] { return task.ended(); }));
    CHECK(ended(task.take_result()) == "cancelled");
  }
}

TEST_CASE("Events in a scope end when it does") {
  const Cluster cluster = start();
  Guest guest{cluster};
  Scope scope;
  coro::Events loads{guest->load(), {.scope = scope}};
  CHECK(result_of<std::optional<LoadEvent>>(guest, loads.next()).has_value());
  auto waiting = await<std::optional<LoadEvent>>(loads.next());
  waiting.start();
  scope.end();
  REQUIRE(guest.loop().run_until([&] { return waiting.ended(); }));
  CHECK_FALSE(waiting.take_result().has_value());
}

}  // namespace norikv::coro_lifetime_test
