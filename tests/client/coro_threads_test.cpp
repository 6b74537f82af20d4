#include <norikv/coro.hpp>

#include <array>
#include <atomic>
#include <future>
#include <string>
#include <thread>
#include <tuple>
#include <vector>

#include "client/gate.hpp"
#include "client/guest.hpp"

// `when_all` and `when_any` with more than one thread.
namespace norikv::coro_threads_test {
namespace {

using namespace test;

coro::Task<bool> is_on_loop(Client& client) { co_return client.on_loop_thread(); }

/// The refused get ends so early that it would race with a sleep that another thread starts.
coro::Task<std::string> race(Client& client) {
  const std::string refused(max_key_size + 1, 'k');
  const auto [first, found] = co_await coro::when_all(
      client, coro::when_any(client, coro::get(client, refused), coro::sleep(client, 1h)), coro::get(client, "key"));
  if (!found) co_return std::string{to_string(found.error().code)};
  co_return first.index() == 0 ? "ok" : "the sleep has won";
}

template <class T>
[[nodiscard]] bool wait_for(const coro::Task<T>& task) {
  return LoopFixture{}.run_until([&] { return task.ended(); });
}

}  // namespace

TEST_CASE("The children start on the loop's thread, whichever thread awaits them") {
  const Cluster cluster = start();
  Client client = made(create(cluster.client_options()));
  auto all = coro::when_all(client, is_on_loop(client), is_on_loop(client));
  all.start();
  REQUIRE(wait_for(all));
  CHECK(all.take_result() == std::tuple{true, true});
}

TEST_CASE("when_all and when_any end once if other threads start them while the client closes") {
  const Cluster cluster = start();
  Client client = made(create(cluster.client_options()));
  static constexpr int tasks_per_thread = 300;
  const int close_at = GENERATE(1, tasks_per_thread, 2 * tasks_per_thread);
  std::atomic<int> started{0};
  const auto start_tasks = [&] {
    std::vector<coro::Task<std::string>> tasks;
    for (int count = 0; count < tasks_per_thread; ++count) {
      tasks.emplace_back(race(client)).start();
      if (++started == close_at) client.close();
    }
    return tasks;
  };
  auto other = std::async(std::launch::async, start_tasks);
  std::array tasks{start_tasks(), other.get()};
  for (auto& of_thread : tasks) {
    for (coro::Task<std::string>& task : of_thread) {
      REQUIRE(wait_for(task));
      const std::string ending = task.take_result();
      CHECK((ending == "ok" || ending == "closed"));
    }
  }
}

TEST_CASE("A caller that is destroyed before the loop has turned starts no child") {
  const Cluster cluster = start();
  Guest guest{cluster};
  coro::when_all(guest.client(), coro::get(guest.client(), "key")).start();
  REQUIRE(guest.loop().run_until_idle());
  CHECK(guest->stats().submitted == 0);
}

TEST_CASE("The loop may move to another thread while children wait") {
  const Cluster cluster = start();
  Guest guest{cluster};
  Gate gate;
  auto all = coro::when_all(guest.client(), gate.wait());
  all.start();
  REQUIRE(guest.loop().run_until([&] { return gate.is_awaited(); }));
  std::thread{[&] {
    guest->post([&] { gate.open(); });
    static_cast<void>(guest.loop().run_until([&] { return all.ended(); }));
  }}.join();
  CHECK(all.ended());
  guest->post({});  // A thread takes the loop over with a posted task.
  REQUIRE(guest.loop().run_until([&] { return guest->on_loop_thread(); }));
}

}  // namespace norikv::coro_threads_test
