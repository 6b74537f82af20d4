#include <norikv/coro.hpp>

#include <algorithm>
#include <array>
#include <cstdint>
#include <memory>
#include <ranges>
#include <stdexcept>
#include <string>
#include <type_traits>
#include <variant>
#include <vector>

#include "client/gate.hpp"
#include "client/guest.hpp"

// `when_all` and `when_any` on the loop's thread.
namespace norikv::coro_combinators_test {
namespace {

using namespace test;
using Texts = std::vector<std::string>;

struct Combining {
  explicit Combining(ClusterConfig config = {.election = 5ms}) : cluster(start(config)) { REQUIRE(guest.ready()); }

  template <class T>
  T run(coro::Task<T> task) {
    task.start();
    REQUIRE(guest.loop().run_until([&] { return task.ended(); }));
    return task.take_result();
  }

  Cluster cluster;
  Guest guest{cluster};
  Client& client = guest.client();
};

/// Its shards find no leader, so operations stay pending.
struct Stalled : Combining {
  Stalled() : Combining({.election = 60s}) {}
};

coro::Task<int> number(int value) { co_return value; }

coro::Task<int> number_after(Gate& gate, int value) {
  co_await gate.wait();
  co_return value;
}

coro::Task<> count(int& calls) {
  ++calls;
  co_return;
}

coro::Task<> throw_after(Gate& gate) {
  co_await gate.wait();
  throw std::runtime_error("thrown");
}

/// The frame keeps `owned` until it is destroyed, which can be later than the end of the coroutine.
coro::Task<> own([[maybe_unused]] std::shared_ptr<int> owned, Gate& gate) { co_await gate.wait(); }

/// The lowest address that the stack has had at a `note`.
struct StackUse {
  [[gnu::noinline]] void note() {
    lowest = std::min(lowest, reinterpret_cast<std::uintptr_t>(__builtin_frame_address(0)));
  }
  std::uintptr_t lowest = UINTPTR_MAX;
};

coro::Task<> note_stack(StackUse& use) {
  use.note();
  co_return;
}

}  // namespace

TEST_CASE_METHOD(Combining, "when_all yields the results of operations and tasks in the order of its arguments") {
  cluster.seed("key", "value");
  int calls = 0;
  const auto owned = []() -> coro::Task<std::unique_ptr<int>> { co_return std::make_unique<int>(7); };
  const auto [found, refused, nothing, pointer] = run(coro::when_all(
      client, coro::get(client, "key"), coro::get(client, std::string(max_key_size + 1, 'k')), count(calls), owned()));
  CHECK(value_of(found) == "value");
  CHECK(ended(refused) == "invalid_argument");
  STATIC_REQUIRE(std::is_same_v<decltype(nothing), const std::monostate>);
  CHECK(calls == 1);
  CHECK(*pointer == 7);
}

TEST_CASE_METHOD(Combining, "when_all runs its children concurrently, and they may end in any order") {
  std::array<Gate, 3> gates;
  std::vector<coro::Task<int>> tasks;
  for (int index = 0; index < 3; ++index) tasks.push_back(number_after(gates.at(index), index));
  auto all = coro::when_all(client, std::move(tasks));
  all.start();
  REQUIRE(std::ranges::all_of(gates, &Gate::is_awaited));
  gates[2].open();
  gates[0].open();
  CHECK_FALSE(all.ended());
  gates[1].open();
  REQUIRE(all.ended());
  CHECK(all.take_result() == std::vector{0, 1, 2});
}

TEST_CASE_METHOD(Combining, "when_all yields nothing for children without results, and takes an empty range") {
  int calls = 0;
  run<void>(coro::when_all(client, count(calls), count(calls)));
  run<void>(coro::when_all(client, std::array{count(calls), count(calls)}));
  CHECK(calls == 4);
  CHECK(run(coro::when_all(client, std::vector<coro::Task<int>>{})).empty());
}

TEST_CASE_METHOD(Combining, "A view of children is read during the call, and nothing starts before the await") {
  cluster.seed("a", "1");
  cluster.seed("b", "2");
  Texts keys{"a", "b"};
  const auto get = [this](const std::string& key) { return coro::get(client, key); };
  auto all = coro::when_all(client, keys | std::views::transform(get));
  keys.clear();
  int calls = 0;
  const auto unused = coro::when_any(client, count(calls));
  REQUIRE(guest.loop().run_until_idle());
  CHECK(guest->stats().submitted == 0);
  CHECK(calls == 0);
  const auto found = run(std::move(all));
  REQUIRE(found.size() == 2);
  CHECK(value_of(found[0]) == "1");
  CHECK(value_of(found[1]) == "2");
}

TEST_CASE_METHOD(Stalled, "when_any says whose result it yields, and cancels the other operations") {
  const auto first = run(coro::when_any(client, coro::wait_ready(client, {.timeout = -1s}), coro::sleep(client, 1h)));
  REQUIRE(first.index() == 0);
  CHECK(ended(std::get<0>(first)) == "invalid_argument");
  const auto late = run(coro::when_any(client, coro::get(client, "key"), coro::sleep(client, 1ms)));
  REQUIRE(late.index() == 1);
  CHECK(ended(std::get<1>(late)) == "ok");
  REQUIRE(guest.loop().run_until([&] { return guest->stats().operations == 0; }));
  CHECK(guest->stats().cancelled == 1);
}

TEST_CASE_METHOD(Combining, "The children are destroyed before the caller continues") {
  Gate winner;
  Gate loser;
  const auto owned = std::make_shared<int>();
  const bool throws = GENERATE(false, true);
  const auto call = [&]() -> coro::Task<std::string> {
    auto any = coro::when_any(client, own(owned, loser), throws ? throw_after(winner) : own(owned, winner));
    try {
      static_cast<void>(co_await std::move(any));
      co_return "owners: " + std::to_string(owned.use_count());
    } catch (const std::runtime_error& error) {
      co_return error.what() + (", owners: " + std::to_string(owned.use_count()));
    }
  };
  auto caller = call();
  caller.start();
  winner.open();
  REQUIRE(caller.ended());
  CHECK(caller.take_result() == (throws ? "thrown, owners: 1" : "owners: 1"));
}

TEST_CASE_METHOD(Combining, "when_any starts no child after one that ends at once") {
  Gate gate;
  int calls = 0;
  CHECK(run(coro::when_any(client, gate.wait(), number(7), count(calls))).index() == 1);
  CHECK(calls == 0);
  const auto [index, result] = run(coro::when_any(client, std::array{number_after(gate, 5), number(6), number(7)}));
  CHECK(index == 1);
  CHECK(result == 6);
}

TEST_CASE_METHOD(Stalled, "An exception of a child of when_all cancels the others, and reaches the caller") {
  Gate gate;
  auto all = coro::when_all(client, coro::get(client, "key"), throw_after(gate));
  all.start();
  gate.open();
  REQUIRE(all.ended());
  CHECK_THROWS_WITH(all.take_result(), "thrown");
  REQUIRE(guest.loop().run_until([&] { return guest->stats().operations == 0; }));
  CHECK(guest->stats().cancelled == 1);
}

TEST_CASE_METHOD(Stalled, "Destroying the caller cancels all children, also nested ones") {
  auto caller = coro::when_all(client, coro::get(client, "a"),
                               coro::when_any(client, coro::get(client, "b"), coro::sleep(client, 1h)));
  caller.start();
  CHECK(guest->stats().operations == 2);
  caller = {};
  REQUIRE(guest.loop().run_until([&] { return guest->stats().operations == 0; }));
  CHECK(guest->stats().cancelled == 2);
}

// A write that waits behind an older one would be sent if that were cancelled first.
TEST_CASE_METHOD(Combining, "The children are cancelled from the last to the first") {
  std::array<Gate, 3> gates;
  std::vector<int> destroyed;
  const auto child = [&](int index) {
    return own({nullptr, [&, index](int*) { destroyed.push_back(index); }}, gates.at(index));
  };
  coro::when_all(client, child(0), child(1), child(2)).start();
  CHECK(destroyed == std::vector{2, 1, 0});
}

TEST_CASE_METHOD(Combining, "A child that ends while the others are destroyed does not resume the caller again") {
  std::array<Gate, 3> gates;
  auto any = coro::when_any(client, number_after(gates[0], 0), number_after(gates[1], 1),
                            own({nullptr, [&](int*) { gates[0].open(); }}, gates[2]));
  any.start();
  if (GENERATE(false, true)) {
    gates[1].open();
    CHECK(any.take_result().index() == 1);
  }
  any = {};
  CHECK(std::ranges::none_of(gates, &Gate::is_awaited));
}

TEST_CASE_METHOD(Combining, "A wait for an event that loses in when_any takes no event") {
  Subject<int> subject{guest.loop().loop()};
  coro::Events events{subject.observable()};
  CHECK(run(coro::when_any(client, events.next(), coro::sleep(client, 1ms))).index() == 1);
  subject.publish(7);
  CHECK(std::get<0>(run(coro::when_any(client, events.next(), coro::sleep(client, 1h)))) == 7);
}

TEST_CASE_METHOD(Stalled, "The children end with closed when the client is destroyed, and after a close") {
  auto all = coro::when_all(client, coro::get(client, "key"), coro::sleep(client, 1h));
  if (GENERATE(false, true)) {
    all.start();
    const Client gone = std::move(client);
  } else {
    REQUIRE(guest.close());
    all.start();
  }
  REQUIRE(guest.loop().run_until([&] { return all.ended(); }));
  const auto [found, slept] = all.take_result();
  CHECK(ended(found) == "closed");
  CHECK(ended(slept) == "closed");
}

TEST_CASE_METHOD(Combining, "A range of 100,000 tasks that end at once needs no more stack than one of 10") {
  const auto lowest_address = [this](int size) {
    StackUse use;
    std::vector<coro::Task<>> tasks;
    for (int index = 0; index < size; ++index) tasks.push_back(note_stack(use));
    const auto call = [&]() -> coro::Task<> {
      co_await coro::when_all(client, std::move(tasks));
      use.note();
    };
    run(call());
    return use.lowest;
  };
  std::vector<std::uintptr_t> lowest;
  for (const int size : {10, 100'000}) lowest.push_back(lowest_address(size));
  CHECK(lowest[1] == lowest[0]);
}

}  // namespace norikv::coro_combinators_test
