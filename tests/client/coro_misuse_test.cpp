#include <norikv/coro.hpp>

#include <string>
#include <tuple>
#include <vector>

#include <norikv/testing/loop_runner.hpp>

#include "client/gate.hpp"
#include "client/guest.hpp"
#include "support/last_words.hpp"

// The mistakes that terminate the process.
namespace norikv::coro_misuse_test {
namespace {

using namespace test;

coro::Task<> wait_at(Gate& gate) { co_await gate.wait(); }
coro::Task<> await(coro::Task<>& task) { co_await std::move(task); }
coro::Task<> await_next(coro::Events<int>& events) { std::ignore = co_await events.next(); }

}  // namespace

TEST_CASE("Each misuse of a task names the mistake in one line") {
  Gate gate;
  coro::Task<> task = wait_at(gate);
  coro::Task<> awaiter = await(task);
  const std::string started = "norikv: start() was called on a task that has already started\n";
  const std::string taken = "norikv: a task can be awaited, or its result taken, only once\n";
  const std::string early = "norikv: take_result() was called on a task that has not ended\n";
  CHECK(last_words([&] { task.take_result(); }) == early);
  awaiter.start();
  CHECK(last_words([&] { task.take_result(); }) == early);
  CHECK(last_words([&] { task.start(); }) == started);
  CHECK(last_words([&] { awaiter.start(); }) == started);
  CHECK(last_words([&] { await(task).start(); }) == taken);
  gate.open();
  CHECK(last_words([&] { task.take_result(); }) == taken);
}

TEST_CASE("Each use of an empty task names the mistake in one line") {
  coro::Task<> task;
  const std::string empty = "norikv: a task was used that is empty, or was moved from\n";
  CHECK(last_words([&] { task.start(); }) == empty);
  CHECK(last_words([&] { task.take_result(); }) == empty);
  CHECK(last_words([&] { await(task).start(); }) == empty);
  CHECK(last_words([] { coro::spawn(coro::Task<>{}); }) == empty);
}

TEST_CASE("A second coroutine that waits for an event names the mistake") {
  testing::LoopRunner runner;
  const Subject<int> subject{runner.loop()};
  coro::Events events{subject.observable()};
  coro::Task<> first = await_next(events);
  first.start();
  CHECK(last_words([&] { await_next(events).start(); }) ==
        "norikv: two coroutines wait for the next event of one coro::Events\n");
}

TEST_CASE("when_any refuses an empty range") {
  const Cluster cluster = start();
  Guest guest{cluster};
  CHECK(last_words([&] { std::ignore = coro::when_any(guest.client(), std::vector<coro::Task<>>{}); }) ==
        "norikv: when_any was given an empty range, so it would never end\n");
}

TEST_CASE("A child that ends on another thread is refused") {
  const Cluster cluster = start();
  Gate gate;
  Client client = made(create(cluster.client_options()));
  coro::spawn(coro::when_all(client, gate.wait()));
  const ReadyOutcome started;
  client.sleep(0s, started.callback());
  REQUIRE(started.wait());
  CHECK(last_words([&] { gate.open(); }) ==
        "norikv: a child of when_all or when_any has ended on another thread than that of the client's loop\n");
  client.post([&] { gate.open(); });
}

}  // namespace norikv::coro_misuse_test
