#include <norikv/coro.hpp>

#include <array>
#include <atomic>
#include <memory>
#include <string>
#include <thread>
#include <vector>

#include "client/guest.hpp"

namespace norikv::coro_test {

// Awaited operations.
using namespace norikv::test;

namespace {

using Read = Result<std::optional<Entry>>;

/// Outcomes of awaited operations, recorded by a coroutine and checked later: with g++, `CHECK(co_await ...)` awaits
/// twice, because it also evaluates Catch2's unevaluated copy of the expression.
struct Outcomes {
  template <class T>
  void add(const std::string& what, const Result<T>& result) {
    all.push_back(what + " " + ended(result));
  }
  void add(const std::string& what, const Read& read) {
    all.push_back(what + " " + (read ? value_of(read).value_or("nothing") : ended(read)));
  }
  std::vector<std::string> all;
};

/// Runs a task on the guest's loop until it has ended.
void run(Guest& guest, coro::Task<> task) {
  task.start();
  REQUIRE(guest.loop().run_until([&] { return task.ended(); }));
}

/// Shards find no leader while a test lasts: operations on them stay pending.
[[nodiscard]] Cluster start_without_leaders() { return start({.election = 60s}); }

/// Awaits a read and appends its outcome to `results`.
coro::Task<> read(Client& client, std::string key, std::vector<std::string>& results) {
  results.push_back(ended(co_await coro::get(client, key)));
}

/// A coroutine type as a program may have it already.
struct Plain {
  struct promise_type {
    Plain get_return_object() { return {}; }
    std::suspend_never initial_suspend() noexcept { return {}; }
    std::suspend_never final_suspend() noexcept { return {}; }
    void return_void() {}
    void unhandled_exception() { std::terminate(); }
  };
};

}  // namespace

TEST_CASE("Every operation on keys can be awaited") {
  const Cluster cluster = start();
  Guest guest{cluster};
  Outcomes outcomes;
  run(guest, [](Client& client, Outcomes& to) -> coro::Task<> {
    to.add("ready", co_await coro::wait_ready(client));
    to.add("put", co_await coro::put(client, "one", "1"));
    to.add("get", co_await coro::get(client, "one"));
    const std::vector<std::string> keys{"one", "two"};
    for (const Read& read : co_await coro::get_many(client, keys)) to.add("get_many", read);
    const auto append = [](const std::optional<Entry>& entry) { return Change::store(entry->value + "1"); };
    to.add("update", co_await coro::update(client, "one", append));
    to.add("get", co_await coro::get(client, "one"));
    to.add("remove", co_await coro::remove(client, "one"));
    to.add("room", co_await coro::when_room(client, 1));
    to.add("drain", co_await coro::drain(client));
    to.add("close", co_await coro::close(client));
    to.add("get", co_await coro::get(client, "one"));
  }(guest.client(), outcomes));
  CHECK(outcomes.all == std::vector<std::string>{"ready ok", "put ok", "get 1", "get_many 1", "get_many nothing",
                                                 "update ok", "get 11", "remove ok", "room ok", "drain ok", "close ok",
                                                 "get closed"});
}

TEST_CASE("Every operation on vectors and shards can be awaited") {
  const Cluster cluster = start({.election = 5ms, .vectors = testing::VectorService::working});
  Guest guest{cluster};
  Outcomes outcomes;
  run(guest, [](Client& client, Outcomes& to) -> coro::Task<> {
    const Vectors vectors = client.vectors();
    const std::array<float, 2> origin{0, 0};
    to.add("create", co_await coro::create_index(vectors, "places", {.dimensions = 2}));
    to.add("insert", co_await coro::insert(vectors, "places", "here", origin));
    to.add("search", co_await coro::search(vectors, "places", origin, 1));
    to.add("get", co_await coro::get(vectors, "places", "here"));
    to.add("remove", co_await coro::remove(vectors, "places", "here"));
    to.add("drop", co_await coro::drop_index(vectors, "places"));
    to.add("snapshot", co_await coro::snapshot_shard(client.admin(), 0));
    to.add("transfer", co_await coro::transfer_shard(client.admin(), 0, "node"));
  }(guest.client(), outcomes));
  CHECK(outcomes.all == std::vector<std::string>{"create ok", "insert ok", "search ok", "get ok", "remove ok",
                                                 "drop ok", "snapshot ok", "transfer not_supported"});
}

TEST_CASE("Options and functions of an awaited operation take effect") {
  const Cluster cluster = start();
  Guest guest{cluster};
  const std::string text(100, 'x');  // too long for the small-string buffer
  Outcomes outcomes;
  run(guest, [](Client& client, const std::string& value, Outcomes& to) -> coro::Task<> {
    const PutOptions only_new{.precondition = absent, .idempotency_key = value};
    to.add("put", co_await coro::put(client, "key", "value", only_new));
    to.add("put", co_await coro::put(client, "key", "value", only_new));
    const auto store = [value](const std::optional<Entry>&) { return Change::store(value); };
    to.add("update", co_await coro::update(client, "key", store));
    to.add("get", co_await coro::get(client, "key"));
    to.add("put", co_await coro::put(client, "key", "value", {.idempotency_key = value + "2"}));
  }(guest.client(), text, outcomes));
  CHECK(outcomes.all ==
        std::vector<std::string>{"put ok", "put precondition_failed", "update ok", "get " + text, "put ok"});
}

TEST_CASE("A coroutine type of the program's own can await") {
  const Cluster cluster = start();
  Guest guest{cluster};
  std::string result;
  [](Client& client, std::string& to) -> Plain { to = ended(co_await coro::put(client, "key", "value")); }(
                                          guest.client(), result);
  CHECK(result.empty());
  REQUIRE(guest.loop().run_until([&] { return !result.empty(); }));
  CHECK(result == "ok");
}

TEST_CASE("An operation that is awaited again is refused, and nothing is sent") {
  const Cluster cluster = start();
  Guest guest{cluster};
  Outcomes outcomes;
  run(guest, [](Client& client, Outcomes& to) -> coro::Task<> {
    auto operation = coro::put(client, "key", "value");
    to.add("put", co_await std::move(operation));
    to.add("again", co_await std::move(operation));  // NOLINT(bugprone-use-after-move)
    auto other = coro::put(client, "key", "value");
    auto moved = std::move(other);
    to.add("moved from", co_await std::move(other));  // NOLINT(bugprone-use-after-move)
    to.add("moved", co_await std::move(moved));
  }(guest.client(), outcomes));
  CHECK(outcomes.all ==
        std::vector<std::string>{"put ok", "again invalid_argument", "moved from invalid_argument", "moved ok"});
  CHECK(guest->stats().submitted == 2);
}

TEST_CASE("Destroying a coroutine that waits cancels its operation") {
  const Cluster cluster = start_without_leaders();
  Guest guest{cluster};
  std::vector<std::string> results;
  {
    coro::Task<> outer = [](Client& client, std::vector<std::string>& to) -> coro::Task<> {
      co_await read(client, "key", to);
      to.emplace_back("went on");
    }(guest.client(), results);
    outer.start();
    guest.loop().run_for(5ms);
    CHECK(guest->stats().operations == 1);
  }
  REQUIRE(guest.loop().run_until([&] { return guest->stats().operations == 0; }));
  CHECK(guest->stats().cancelled == 1);
  CHECK(results.empty());
}

TEST_CASE("Destroying a coroutine before the loop has turned cancels its operation too") {
  const Cluster cluster = start_without_leaders();
  Guest guest{cluster};
  std::vector<std::string> results;
  {
    coro::Task<> task = read(guest.client(), "key", results);
    task.start();
  }
  REQUIRE(guest.loop().run_until_idle());
  CHECK(guest->stats().cancelled == 1);
  CHECK(results.empty());
}

TEST_CASE("Destroying a coroutine ends its wait for the cluster") {
  ClientOptions options;
  options.nodes = {"127.0.0.1:1"};  // nobody listens there
  options.timeout = 60s;
  Guest guest{options};
  {
    coro::Task<> task = [](Client& client) -> coro::Task<> {
      static_cast<void>(co_await coro::wait_ready(client));
    }(guest.client());
    task.start();
    guest.loop().run_for(5ms);
    CHECK_FALSE(task.ended());
  }
  CHECK(guest.loop().run_until_idle());
}

TEST_CASE("A coroutine may destroy another one that waits, and a client that it has closed") {
  const Cluster cluster = start();
  LoopFixture loop;
  auto client = std::make_unique<Client>(made(create(loop.loop(), cluster.client_options())));
  std::vector<std::string> results;
  coro::Task<> other = read(*client, key_of(1), results);
  other.start();
  coro::Task<> task = [](std::unique_ptr<Client>& to_close, coro::Task<>& to_destroy) -> coro::Task<> {
    static_cast<void>(
        co_await coro::get(*to_close, std::string(max_key_size + 1, 'k')));  // rejected, so it completes first
    to_destroy = {};
    static_cast<void>(co_await coro::close(*to_close));
    to_close.reset();
  }(client, other);
  task.start();
  REQUIRE(loop.run_until([&] { return task.ended(); }));
  CHECK(loop.run_until_idle());
  CHECK(client == nullptr);
  CHECK(results.empty());
}

TEST_CASE("A coroutine that waits goes on when its client closes, or is destroyed") {
  const Cluster cluster = start_without_leaders();
  LoopFixture loop;
  const bool destroyed = GENERATE(false, true);
  auto client = std::make_unique<Client>(made(create(loop.loop(), cluster.client_options())));
  std::vector<std::string> results;
  coro::spawn(read(*client, "key", results));
  loop.run_for(5ms);
  if (destroyed) {
    client.reset();
  } else {
    client->close({.grace = 0s});
  }
  REQUIRE(loop.run_until_idle());
  CHECK(results == std::vector<std::string>{"closed"});
}

TEST_CASE("When the scope in the options ends, the coroutine goes on with cancelled") {
  const Cluster cluster = start_without_leaders();
  Guest guest{cluster};
  Scope scope;
  std::vector<Error> errors;
  coro::spawn([](Client& client, Scope& in, std::vector<Error>& to) -> coro::Task<> {
    const GetOptions get{.scope = in};
    const PutOptions put{.scope = in};
    const std::vector<std::string> keys{"a", "b"};
    to.push_back((co_await coro::get(client, "key", get)).error());
    to.push_back((co_await coro::put(client, "key", "value", put)).error());  // the scope has ended by now
    for (const Read& one : co_await coro::get_many(client, keys, get)) to.push_back(one.error());
  }(guest.client(), scope, errors));
  guest.loop().run_for(5ms);
  CHECK(errors.empty());
  scope.end();
  REQUIRE(guest.loop().run_until([&] { return errors.size() == 4; }));
  for (const Error& error : errors) CHECK(error.code == ErrorCode::cancelled);
  CHECK_FALSE(errors[0].maybe_applied);
  CHECK(errors[1].maybe_applied);
}

TEST_CASE("A coroutine receives the error of an operation rejected on submission") {
  const Cluster cluster = start_without_leaders();
  ClientOptions options = cluster.client_options();
  options.limits.operations = 1;
  Guest guest{options};
  std::vector<std::string> results;
  coro::Task<> pending = read(guest.client(), "key", results);
  pending.start();
  coro::spawn(read(guest.client(), "another", results));
  coro::spawn(read(guest.client(), std::string(max_key_size + 1, 'k'), results));
  CHECK(results.empty());
  REQUIRE(guest.loop().run_until([&] { return results.size() == 2; }));
  CHECK(results == std::vector<std::string>{"overloaded", "invalid_argument"});
}

TEST_CASE("A coroutine resumes on the thread of the client's loop") {
  const Cluster cluster = start();
  Client client = made(create(cluster.client_options()));
  constexpr int coroutines = 1000;
  std::atomic<int> ended{0}, elsewhere{0};
  // A rejected operation completes immediately, possibly while this thread is still in the submitting call.
  const std::string refused(max_key_size + 1, 'k');
  for (int i = 0; i < coroutines; ++i) {
    coro::spawn([](Client& with, std::string_view key, std::atomic<int>& to, std::atomic<int>& wrong) -> coro::Task<> {
      static_cast<void>(co_await coro::get(with, key));
      if (!with.on_loop_thread()) ++wrong;
      ++to;
    }(client, i % 10 == 0 ? "key" : refused, ended, elsewhere));
  }
  while (ended < coroutines) std::this_thread::yield();
  CHECK(elsewhere == 0);
}

TEST_CASE("A result that is there before the submitting call has returned waits for it") {
  std::thread other;
  std::atomic<bool> went_on{false};
  bool too_early = false;
  const auto submit = [&](auto callback) {
    other = std::thread([callback = std::move(callback)]() mutable { callback({}); });
    std::this_thread::sleep_for(5ms);  // the coroutine must not resume during this time
    too_early = went_on;
    return Operation{};
  };
  coro::spawn([](auto operation, std::atomic<bool>& to) -> coro::Task<> {
    const Result<void> result = co_await std::move(operation);
    to = result.has_value();
  }(coro::detail::operation<Result<void>>(submit), went_on));
  other.join();
  CHECK(went_on);
  CHECK_FALSE(too_early);
}

}  // namespace norikv::coro_test
