#include <norikv/coro.hpp>

#include <memory>
#include <stdexcept>
#include <string>
#include <vector>

#include "client/guest.hpp"

namespace norikv::coro_task_test {

// The task type for programs that have none.
using namespace norikv::test;

namespace {

using Read = Result<std::optional<Entry>>;

/// Shards find no leader while a test lasts: operations on them stay pending.
[[nodiscard]] Cluster start_without_leaders() { return start({.election = 60s}); }

/// Awaits a read and appends its outcome to `results`.
coro::Task<> read(Client& client, std::string key, std::vector<std::string>& results) {
  results.push_back(ended(co_await coro::get(client, key)));
}

coro::Task<int> one() { co_return 1; }
coro::Task<int> thrown() {
  throw std::runtime_error("thrown");
  co_return 1;
}
coro::Task<int> throw_on() { co_return co_await thrown(); }

}  // namespace

TEST_CASE("An exception reaches the coroutine that awaits the task") {
  std::string caught;
  coro::spawn([](std::string& to) -> coro::Task<> {
    try {
      static_cast<void>(co_await throw_on());
    } catch (const std::runtime_error& error) {
      to = error.what();
    }
  }(caught));
  CHECK(caught == "thrown");
}

TEST_CASE("A loop of a million awaits needs no more stack") {
  int sum = 0;
  coro::spawn([](int& to) -> coro::Task<> {
    for (int i = 0; i < 1'000'000; ++i) to += co_await one();
  }(sum));
  CHECK(sum == 1'000'000);

  const Cluster cluster = start();
  Guest guest{cluster};
  REQUIRE(guest.close());
  int closed = 0;
  coro::spawn([](Client& client, int& to) -> coro::Task<> {
    for (int i = 0; i < 100'000; ++i) {
      const Read found = co_await coro::get(client, "key");
      if (!found && found.error().code == ErrorCode::closed) ++to;
    }
  }(guest.client(), closed));
  CHECK(closed == 100'000);
}

TEST_CASE("spawn keeps a lambda and its captures until the coroutine ends") {
  const Cluster cluster = start();
  Guest guest{cluster};
  auto key = std::make_shared<std::string>("key");
  const std::weak_ptr<std::string> captured = key;
  std::string result;
  coro::spawn([&, key = std::move(key), rounds = std::make_unique<int>(2)]() mutable -> coro::Task<> {
    for (; *rounds > 0; --*rounds) result += ended(co_await coro::get(guest.client(), *key));
  });
  REQUIRE_FALSE(captured.expired());
  REQUIRE(guest.loop().run_until_idle());
  CHECK(result == "okok");
  CHECK(captured.expired());
}

TEST_CASE("Tasks that were started run side by side") {
  const Cluster cluster = start_without_leaders();
  Guest guest{cluster};
  std::vector<std::string> results;
  bool over = false;
  coro::spawn([](Client& client, std::vector<std::string>& to, bool& end) -> coro::Task<> {
    coro::Task<> first = read(client, key_of(1), to), other = read(client, key_of(2), to);
    first.start();
    other.start();
    co_await std::move(first);
    co_await std::move(other);
    end = true;
  }(guest.client(), results, over));
  guest.loop().run_for(5ms);
  CHECK(guest->stats().operations == 2);
  guest->close({.grace = 0s});
  REQUIRE(guest.loop().run_until([&] { return over; }));
  CHECK(results == std::vector<std::string>(2, "closed"));
}

// Without `forget_awaiter` the stored task resumes a freed frame.
TEST_CASE("A task and its awaiter can be destroyed in either order") {
  const Cluster cluster = start_without_leaders();
  Guest guest{cluster};
  std::vector<std::string> results;
  coro::Task<> stored = read(guest.client(), key_of(1), results);
  if (GENERATE(false, true)) stored.start();
  coro::Task<> awaiter = [](coro::Task<>& task, std::vector<std::string>& to) -> coro::Task<> {
    co_await std::move(task);
    to.emplace_back("resumed");
  }(stored, results);
  awaiter.start();
  const bool outlives = GENERATE(false, true);
  if (!outlives) stored = {};
  awaiter = {};
  REQUIRE(guest.close());
  CHECK(stored.ended() == outlives);
  CHECK(results == std::vector<std::string>(outlives ? 1 : 0, "closed"));
}

}  // namespace norikv::coro_task_test
