// Operations one after the other, without callbacks: a coroutine on the thread that runs the loop.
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

norikv::coro::Task<> run(norikv::Client& client) {
  const auto greeted = co_await greet(client);
  if (!greeted) std::cerr << greeted.error().describe() << '\n';
  co_await norikv::coro::close(client);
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
  norikv::coro::spawn(run(*client));
  uv_run(uv_default_loop(), UV_RUN_DEFAULT);  // until the client has closed
}
