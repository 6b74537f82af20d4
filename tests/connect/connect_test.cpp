#include <norikv/blocking.hpp>
#include <norikv/coro.hpp>

#include "client/guest.hpp"

namespace norikv::connect_test {

using namespace norikv::test;

namespace {

ClientOptions without_count(const Cluster& cluster) {
  ClientOptions options{.nodes = cluster.addresses(), .timeout = 30s};
  options.connection.transport = chosen_transport();
  return options;
}

coro::Task<std::size_t> count_in_coroutine(uv_loop_s* loop, const ClientOptions& options) {
  const Result<Client> client = co_await coro::connect(loop, options);
  co_return client ? client->cluster()->shards.size() : 0;
}

}  // namespace

TEST_CASE("connect gives a client with the server's number of shards, in every style") {
  const Cluster cluster = start({.total_shards = 7, .election = 5ms, .view_interval = 20ms});
  const ClientOptions options = without_count(cluster);
  LoopFixture loop;
  std::size_t shards = 0;
  Client::connect(loop.loop(), options,
                  [&](Result<Client> client) { shards = client ? client->cluster()->shards.size() : 0; });
  auto task = count_in_coroutine(loop.loop(), options);
  task.start();
  auto later = future::connect(options);
  REQUIRE(loop.run_until_idle(60s));
  CHECK(shards == 7);
  CHECK(task.take_result() == 7);
  CHECK(made(later.get()).cluster()->shards.size() == 7);
  CHECK(blocking::Client::connect(options).value().client().cluster()->shards.size() == 7);
}

// uvw's `walk` takes each data pointer for one of its own objects.
TEST_CASE("No handle has a data pointer, from the search to the end of the client's close") {
  const Cluster cluster = start({.total_shards = 2, .election = 5ms, .view_interval = 20ms});
  LoopFixture loop;
  std::optional<Client> client;
  bool closed = false;
  Client::connect(loop.loop(), without_count(cluster), [&](Result<Client> connected) {
    client = made(std::move(connected));
    client->get("key", [&](const auto&) { client->close([&] { closed = true; }); });
  });
  int with_data = 0;
  const auto count = [](uv_handle_t* handle, void* sum) { *static_cast<int*>(sum) += handle->data != nullptr ? 1 : 0; };
  while (uv_run(loop.loop(), UV_RUN_ONCE) != 0) uv_walk(loop.loop(), count, &with_data);
  CHECK(closed);
  CHECK(with_data == 0);
}

TEST_CASE("A connected client has the number of shards that was found, and does not doubt it") {
  const Cluster cluster = start({.total_shards = 7, .election = 5ms, .view_interval = 20ms});
  ClientOptions options = without_count(cluster);
  options.total_shards = 9;
  options.pin_shards = GENERATE(false, true);
  const auto view = blocking::Client::connect(options).value().client().cluster();
  CHECK(view->total_shards == 7);
  CHECK_FALSE(view->total_shards_in_doubt);
}

TEST_CASE("The number of shards is found with a node down, also if no leader is elected") {
  const Profile profile = GENERATE(Profile::norikv, Profile::replicated, Profile::electing);
  Cluster cluster = start({.nodes = 3, .total_shards = 16, .profile = profile, .view_interval = 20ms});
  cluster.stop(0);
  CHECK(Client::find_total_shards(without_count(cluster)).value() == 16);
}

TEST_CASE("The search lets a slow opening finish") {
  const Cluster cluster = start({.total_shards = 2, .view_interval = 20ms, .opening = 400ms});
  ClientOptions options = without_count(cluster);
  options.retry.attempt_timeout = 100ms;
  CHECK(Client::find_total_shards(options).value() == 2);
  CHECK(cluster.counters().openings == 1);
}

// Takes real time: the server starts after several of the client's timeouts.
TEST_CASE("connect waits for a server as long as its own timeout says") {
  Cluster cluster = start({.total_shards = 2, .election = 5ms, .view_interval = 20ms});
  ClientOptions options = without_count(cluster);
  options.timeout = 300ms;
  cluster.stop(0);
  CHECK(Client::find_total_shards(options, {.timeout = 400ms}).error().code == ErrorCode::unavailable);
  auto later = future::connect(options);
  REQUIRE(later.wait_for(1s) == std::future_status::timeout);
  REQUIRE(cluster.restart(0));
  CHECK(made(later.get()).cluster()->total_shards == 2);
}

TEST_CASE("Without new views the number of shards is an error") {
  Cluster cluster = start({.view_interval = 1h});
  ClientOptions options = without_count(cluster);
  const auto error = [&](Duration timeout) {
    const Result<std::uint32_t> shards = Client::find_total_shards(options, {.timeout = timeout});
    REQUIRE_FALSE(shards);
    return shards.error().code;
  };
  CHECK(error(2s) == ErrorCode::deadline_exceeded);
  CHECK(error(0s) == ErrorCode::invalid_argument);
  const auto refusal = cluster.reply_with({.status = 12}, {.method = testing::Method::watch});
  CHECK(error(300ms) == ErrorCode::unavailable);
  options.connection.watch_topology = false;
  CHECK(error(1min) == ErrorCode::invalid_argument);
}

TEST_CASE("The search ends at a shard beyond the client's limit") {
  Cluster cluster = start();
  const std::string view = "\x08\x01\x1a\x04\x08\x80\x80\x40";  // epoch 1, and shard 2 to the power of 20
  const auto views = cluster.reply_with({.body = view}, {.method = testing::Method::watch});
  const Result<std::uint32_t> shards = Client::find_total_shards(without_count(cluster));
  REQUIRE_FALSE(shards);
  CHECK(shards.error().code == ErrorCode::not_supported);
}

TEST_CASE("A scope, or the end of its coroutine, cancels a connect and releases the loop") {
  const Cluster cluster = start({.view_interval = 1h});
  const ClientOptions options = without_count(cluster);
  LoopFixture loop;
  bool called = false;
  {
    const Scope scope;
    Client::connect(loop.loop(), options, {.scope = scope}, [&](const Result<Client>&) { called = true; });
    auto task = count_in_coroutine(loop.loop(), options);
    task.start();
    REQUIRE(loop.run_until([&] { return cluster.counters().gets > 0; }));
  }
  CHECK(loop.run_until_idle());
  CHECK_FALSE(called);
}

TEST_CASE("connect reports invalid options later, inside the host's hook") {
  LoopFixture loop;
  std::string calls;
  const auto around = [&](const std::function<void()>& run) {
    calls += '(';
    run();
    calls += ')';
  };
  Client::connect(loop.loop(), {.around_callbacks = around},
                  [&](const Result<Client>& client) { calls += client ? "ok" : to_string(client.error().code); });
  CHECK(calls.empty());
  CHECK(loop.run_until_idle());
  CHECK(calls == "(invalid_argument)");
}

}  // namespace norikv::connect_test
