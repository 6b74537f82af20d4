#include <chrono>
#include <cstdint>
#include <memory>
#include <string>
#include <vector>

#include <norikv/coro.hpp>

#include "client/guest.hpp"

namespace norikv::sleep_test {
namespace {

using namespace test;
using Endings = std::vector<std::string>;

coro::Task<> sleep_for(Client& client, Duration duration, Endings& endings, ScopeOptions options = {}) {
  endings.push_back(ended(co_await coro::sleep(client, duration, options)));
}

}  // namespace

TEST_CASE("A sleep keeps the loop alive for its time") {
  const Cluster cluster = start();
  Guest guest{cluster};
  Endings endings;
  const TimePoint began = TimePoint::clock::now();
  coro::spawn(sleep_for(guest.client(), 100ms, endings));
  coro::spawn(sleep_for(guest.client(), Duration::min(), endings));
  REQUIRE(guest.loop().run_until_idle());
  CHECK(endings == Endings{"ok", "ok"});
  CHECK(TimePoint::clock::now() - began >= 100ms);
}

TEST_CASE("A sleep ends with its handle, its scope or its coroutine, and does not delay a drain") {
  const Cluster cluster = start();
  Guest guest{cluster};
  Endings endings;
  auto scope = std::make_unique<Scope>();
  coro::spawn(sleep_for(guest.client(), 1h, endings, {.scope = *scope}));
  coro::Task<> destroyed = sleep_for(guest.client(), Duration::max(), endings);
  destroyed.start();
  const Operation operation = guest->sleep(1h, [&](const Result<void>& slept) { endings.push_back(ended(slept)); });
  bool is_drained = false;
  guest->drain([&] { is_drained = true; });
  REQUIRE(guest.loop().run_until([&] { return is_drained; }));
  CHECK(endings.empty());
  scope.reset();
  destroyed = {};
  operation.cancel();
  REQUIRE(guest.loop().run_until_idle());
  CHECK(endings == Endings{"cancelled", "cancelled"});
}

TEMPLATE_TEST_CASE("A sleep for the longest time of a unit lasts until the close", "", Duration,
                   std::chrono::milliseconds, std::chrono::seconds, std::chrono::hours,
                   std::chrono::duration<std::uint64_t>) {
  const Cluster cluster = start();
  Guest guest{cluster};
  Endings endings;
  coro::spawn(
      [&]() -> coro::Task<> { endings.push_back(ended(co_await coro::sleep(guest.client(), TestType::max()))); });
  const ReadyOutcome shorter;
  guest->sleep(1ms, shorter.callback());
  REQUIRE(guest.wait(shorter));
  REQUIRE(guest.close());
  CHECK(endings == Endings{"closed"});
}

TEST_CASE("A sleep with a callback and a grace period take the longest time of a unit for no limit") {
  const Cluster cluster = start();
  Guest guest{cluster};
  const ReadyOutcome slept;
  guest->sleep(std::chrono::seconds::max(), slept.callback());
  REQUIRE(guest.ready());
  const PutOutcome written;
  guest->put("key", "value", written.callback());
  REQUIRE(guest.close({.grace = std::chrono::seconds::max()}));
  CHECK(ended(slept) == "closed");
  CHECK(ended(written) == "ok");
}

TEST_CASE("A sleep fails when the client closes, without using up the grace period") {
  const Cluster cluster = start();
  Guest guest{cluster};
  Endings endings;
  coro::spawn(sleep_for(guest.client(), 1h, endings));
  guest->close({.grace = 1h});
  coro::spawn(sleep_for(guest.client(), 1h, endings));
  REQUIRE(guest.loop().run_until_idle());
  coro::spawn(sleep_for(guest.client(), 1h, endings));
  CHECK(endings == Endings{"closed", "closed", "closed"});
}

}  // namespace norikv::sleep_test
