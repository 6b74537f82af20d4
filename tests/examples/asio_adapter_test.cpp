// The adapter of docs/embedding.md. The sanitizers find more in these cases than their checks do.
#include "../../examples/asio_adapter.hpp"

#include <chrono>
#include <thread>

#include <asio/experimental/awaitable_operators.hpp>

#include <norikv/testing/cluster.hpp>

#include "support/catch.hpp"

namespace asio_adapter_test {
namespace {

using namespace std::chrono_literals;

struct World {
  norikv::testing::Cluster cluster = norikv::testing::Cluster::start().value();
  norikv::Client client = norikv::Client::from_url(cluster.url()).value();
  std::optional<asio::io_context> io{std::in_place};
};

// The parameter lives as long as the coroutine, so its owners show whether that still exists.
asio::awaitable<void> read_for_ever(norikv::Client& client, std::shared_ptr<int> reads) {
  for (;;) {
    static_cast<void>(co_await get(client, "key"));
    ++*reads;
  }
}

asio::awaitable<void> race_with_timer(norikv::Client& client) {
  using asio::experimental::awaitable_operators::operator||;
  asio::steady_timer timer{co_await asio::this_coro::executor, 1ms};
  static_cast<void>(co_await (get(client, "key") || timer.async_wait(asio::use_awaitable)));
}

TEST_CASE_METHOD(World, "a coroutine resumes with the value on the thread of its io_context") {
  cluster.seed("key", "value");
  std::string value;
  std::thread::id thread;
  asio::co_spawn(*io, get(client, "key"), [&](const std::exception_ptr&, const Found& found) {
    if (found && *found) value = (*found)->value;
    thread = std::this_thread::get_id();
  });
  io->run();
  CHECK(value == "value");
  CHECK(thread == std::this_thread::get_id());
}

// Without the cancellation slot, the gets of the next two cases end only at their timeout.
TEST_CASE_METHOD(World, "a cancellation signal ends the get with cancelled") {
  cluster.freeze(0);
  asio::cancellation_signal signal;
  auto result = asio::co_spawn(*io, get(client, "key"), asio::bind_cancellation_slot(signal.slot(), asio::use_future));
  io->poll();
  signal.emit(asio::cancellation_type::terminal);
  io->run();
  const Found found = result.get();
  REQUIRE_FALSE(found.has_value());
  CHECK(found.error().code == norikv::ErrorCode::cancelled);
}

TEST_CASE_METHOD(World, "a get that loses against a timer is cancelled") {
  cluster.freeze(0);
  asio::co_spawn(*io, race_with_timer(client), asio::detached);
  io->run();
  CHECK(client.stats().cancelled == 1);
}

// If the client owns the handler, the coroutine survives, and the closing client posts to freed memory.
TEST_CASE_METHOD(World, "a waiting coroutine is destroyed with its io_context") {
  cluster.freeze(0);
  const auto reads = std::make_shared<int>(0);
  SECTION("without a strand") { asio::co_spawn(*io, read_for_ever(client, reads), asio::detached); }
  SECTION("on a strand") { asio::co_spawn(asio::make_strand(*io), read_for_ever(client, reads), asio::detached); }
  io->poll();
  REQUIRE(reads.use_count() == 2);
  io.reset();
  CHECK(reads.use_count() == 1);
  CHECK(*reads == 0);
}

TEST_CASE_METHOD(World, "an io_context may be destroyed while results arrive") {
  constexpr int rounds = 50;
  constexpr int coroutines = 20;
  for (int round = 0; round < rounds; ++round) {
    const auto reads = std::make_shared<int>(0);
    io.emplace();
    for (int count = 0; count < coroutines; ++count) asio::co_spawn(*io, read_for_ever(client, reads), asio::detached);
    while (*reads <= round) io->run_one();
    io.reset();
    REQUIRE(reads.use_count() == 1);
  }
}

}  // namespace
}  // namespace asio_adapter_test
