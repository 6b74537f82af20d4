// Coroutines on the thread that runs the loop: operations one after the other, and several at once with a deadline.
#include <iostream>

#include <norikv/coro.hpp>
#include <norikv/norikv.hpp>
#include <norikv/testing/cluster.hpp>

#include <uv.h>

norikv::coro::Task<norikv::Result<void>> greet(norikv::Client& client) {
  const auto written = co_await norikv::coro::put(client, "user:alice", "hello");
  if (!written) co_return tl::make_unexpected(written.error());
  const auto found = co_await norikv::coro::get(client, "user:alice");
  if (!found) co_return tl::make_unexpected(found.error());
  std::cout << "user:alice = " << (*found ? (*found)->value : "nothing") << '\n';
  co_return {};
}

norikv::coro::Task<> show_account(norikv::Client& client, norikv::Duration limit) {
  namespace coro = norikv::coro;
  auto both = coro::when_all(client, coro::get(client, "user:alice"), coro::get(client, "plan:alice"));
  const auto first = co_await coro::when_any(client, std::move(both), coro::sleep(client, limit));
  if (first.index() == 0) {
    const auto& [user, plan] = std::get<0>(first);
    std::cout << "user: " << user << ", plan: " << plan << '\n';
  } else if (const norikv::Result<void>& slept = std::get<1>(first)) {
    std::cout << "no account: the time is up\n";
  } else {  // A sleep also ends when the client closes.
    std::cout << "no account: " << slept.error().code << '\n';
  }
}

norikv::coro::Task<> run(norikv::Client& client, norikv::testing::Cluster& cluster) {
  using namespace std::chrono_literals;
  if (const auto greeted = co_await greet(client); !greeted) std::cerr << greeted.error().describe() << '\n';
  co_await show_account(client, 5s);
  const norikv::testing::Fault slow = cluster.delay(1h, {.key = "plan:alice"});
  co_await show_account(client, 100ms);
  static_cast<void>(co_await norikv::coro::when_all(client, show_account(client, 5s), norikv::coro::close(client)));
}

int main() {
  auto cluster = norikv::testing::Cluster::start();
  if (!cluster) {
    std::cerr << cluster.error().describe() << '\n';
    return 1;
  }
  auto client = norikv::Client::from_url(uv_default_loop(), cluster->plain_url());
  if (!client) {
    std::cerr << client.error().describe() << '\n';
    return 1;
  }
  norikv::coro::spawn(run(*client, *cluster));
  uv_run(uv_default_loop(), UV_RUN_DEFAULT);  // until the client has closed
}
