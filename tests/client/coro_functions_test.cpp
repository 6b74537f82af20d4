#include <norikv/coro.hpp>

#include <functional>
#include <memory>
#include <optional>
#include <string>
#include <vector>
#include <version>
#ifdef __cpp_lib_generator
#include <generator>
#endif

#include "client/guest.hpp"

// The functions that an awaited operation is given may refer to the coroutine's variables.
namespace norikv::coro_functions_test {
namespace {

using namespace test;
using Texts = std::vector<std::string>;
using Guard = std::shared_ptr<void>;

/// Adds `name` to the log when its last copy is destroyed.
Guard guard_of(Texts& log, const char* name) {
  return {nullptr, [&log, name](void*) { log.emplace_back(name); }};
}

/// Awaits the operation that `make` returns for a guard.
template <class Operation>
coro::Task<> await_guarded(Texts& log, std::function<Operation(Guard)> make) {
  const Guard variable = guard_of(log, "variable");
  auto operation = make(guard_of(log, "function"));
  static_cast<void>(co_await std::move(operation));
}

/// Starts such a coroutine with a pending operation, and ends it in each way. Returns the order of the destructors.
template <class Make>
Texts destruction_order(Make make) {
  const Cluster cluster = start({.election = 60s});
  Guest guest{cluster};
  Texts log;
  Scope scope;
  auto task =
      await_guarded(log, std::function{[&](Guard guard) { return make(guest.client(), scope, std::move(guard)); }});
  task.start();
  const std::string ending = GENERATE("destroyed before a turn", "destroyed", "scope", "close");
  UNSCOPED_INFO(ending);
  if (ending != "destroyed before a turn")
    REQUIRE(guest.loop().run_until([&] { return guest->stats().operations > 0; }));
  if (ending.starts_with("destroyed")) task = {};
  if (ending == "scope") scope.end();
  if (ending == "close") guest->close({.grace = 0s});
  REQUIRE(guest.loop().run_until([&] { return log.size() == 2; }));
  return log;
}

const Texts function_first{"function", "variable"};

#ifdef __cpp_lib_generator
std::generator<KeyValue> rows([[maybe_unused]] Guard guard) {
  for (int row = 0;; ++row) co_yield KeyValue{std::to_string(row), "value"};
}
#endif

}  // namespace

#ifdef __cpp_lib_generator
TEST_CASE("A generator is destroyed before the variables of the coroutine that awaits its bulk call") {
  CHECK(destruction_order([](Client& client, Scope& scope, Guard guard) {
          return coro::put_many(client, rows(std::move(guard)), {.scope = scope});
        }) == function_first);
}
#endif

TEST_CASE("A source function is destroyed before the variables of the coroutine") {
  CHECK(destruction_order([](Client& client, Scope& scope, Guard guard) {
          auto next = [guard = std::move(guard), row = 0]() mutable { return std::to_string(++row); };
          return coro::remove_many(client, std::move(next), {.scope = scope});
        }) == function_first);
}

TEST_CASE("An asynchronous source is destroyed before the variables of the coroutine") {
  CHECK(destruction_order([](Client& client, Scope& scope, Guard guard) {
          auto ask = [guard = std::move(guard), row = 0](Supply<KeyValue> supply) mutable {
            supply(std::vector<KeyValue>{{std::to_string(++row), "value"}});
          };
          return coro::put_many(client, std::move(ask), {.scope = scope});
        }) == function_first);
}

TEST_CASE("A progress function is destroyed before the variables of the coroutine") {
  CHECK(destruction_order([](Client& client, Scope& scope, Guard guard) {
          auto progress = [guard = std::move(guard)](const BulkProgress&) {};
          return coro::put_many(client, {{"key", "value"}}, {.progress = std::move(progress), .scope = scope});
        }) == function_first);
}

TEST_CASE("An update function is destroyed before the variables of the coroutine") {
  CHECK(destruction_order([](Client& client, Scope& scope, Guard guard) {
          auto keep = [guard = std::move(guard)](const std::optional<Entry>&) { return Change::keep(); };
          return coro::update(client, "key", {.scope = scope}, std::move(keep));
        }) == function_first);
}

TEST_CASE("A source that destroys its coroutine lives until it returns, and is not called again") {
  const Cluster cluster = start();
  Guest guest{cluster};
  Texts log;
  coro::Task<> task;
  const auto make = [&](Guard guard) {
    return coro::remove_many(guest.client(), [&, guard = std::move(guard)] {
      guest->post({});  // The cancellation must then wait for the next turn.
      task = {};
      log.emplace_back("returns");
      return std::string{"key"};
    });
  };
  task = await_guarded(log, std::function{make});
  task.start();
  REQUIRE(guest.loop().run_until_idle());
  CHECK(log == Texts{"variable", "returns", "function"});
}

}  // namespace norikv::coro_functions_test
