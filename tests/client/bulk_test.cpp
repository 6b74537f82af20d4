#include <map>
#include <thread>

#include <norikv/blocking.hpp>
#include <norikv/coro.hpp>
#include <norikv/testing/proxy.hpp>

#include "client/guest.hpp"
#include "flow/bulk_table.hpp"

namespace norikv::bulk_test {

using namespace norikv::test;

namespace {

std::vector<KeyValue> numbered(int count) {
  std::vector<KeyValue> entries(count);
  for (int i = 0; i < count; ++i) entries[i] = {"key-" + std::to_string(i), std::to_string(i)};
  return entries;
}

auto endless() {
  return [n = 0]() mutable { return KeyValue{"key-" + std::to_string(n++), "value"}; };
}

std::string stopped(const BulkResult& result) {
  return result.stopped ? std::string{to_string(result.stopped->code)} : "no";
}

/// `Outcome` holds a `Result`, which can't hold a `BulkResult` directly.
struct Recorded {
  BulkResult bulk;
};

BulkCallback callback_of(const Outcome<Recorded>& outcome) {
  return [record = outcome.callback()](BulkResult result) { record(Recorded{std::move(result)}); };
}

/// A client that admits far fewer operations than the tests have entries.
struct Loading {
  const WriteOptions writes = each_write_mode();
  Cluster cluster = start({.profile = Profile::replicated, .election = 5ms});
  Outcome<Recorded> outcome;
  Supply<KeyValue> supply;
  Guest guest{{.nodes = cluster.addresses(),
               .total_shards = 4,
               .timeout = 30s,
               .writes = writes,
               .limits = {.operations = 32}}};

  BulkResult result() {
    REQUIRE(guest.wait(outcome, 60s));
    CHECK(outcome.calls() == 1);
    CHECK(outcome.thread() == std::this_thread::get_id());
    return std::exchange(outcome, {}).result()->bulk;
  }
  /// Starts a call, and returns when its source has been asked.
  Operation start_waiting(BulkOptions options = {}) {
    Operation call = guest->put_many([this](Supply<KeyValue> it) { supply = std::move(it); }, std::move(options),
                                     callback_of(outcome));
    CHECK_FALSE(supply);
    await_request();
    return call;
  }
  void await_request() {
    REQUIRE(guest.loop().run_until([&] { return static_cast<bool>(supply); }));
  }
};

}  // namespace

TEST_CASE_METHOD(Loading, "A put_many stores more than the client admits, and an invalid entry fails alone") {
  std::vector<KeyValue> entries = numbered(300);
  entries.emplace_back("key-0", "again");
  entries.emplace_back("key-0", std::string(max_value_size + 1, 'v'));
  BulkProgress last;
  guest->put_many(entries, {.progress = [&](const BulkProgress& it) { last = it; }}, callback_of(outcome));
  const BulkResult got = result();
  CHECK(got.succeeded == 301);
  REQUIRE(got.failed.size() == 1);
  CHECK((got.failed[0].index == 301 && got.failed[0].key == "key-0"));
  CHECK(got.error().code == ErrorCode::invalid_argument);
  CHECK((last.succeeded == 301 && last.failed == 1));
  CHECK(cluster.stored("key-0") == "again");
  CHECK(cluster.stored("key-299") == "299");
  CHECK(guest->stats().operations == 0);
}

TEST_CASE_METHOD(Loading, "A put_many repeats a write with an unknown outcome unless told otherwise") {
  const bool repeatable = GENERATE(true, false);
  const auto fault =
      cluster.reply_with(testing::replies::commit_timeout(), {.method = testing::Method::put, .times = 1});
  guest->put_many({{"key", "value"}}, repeatable ? BulkOptions{} : BulkOptions{.repeatable = false},
                  callback_of(outcome));
  const BulkResult got = result();
  REQUIRE(static_cast<bool>(got) == repeatable);
  if (!got) CHECK(got.error().maybe_applied);
}

TEST_CASE_METHOD(Loading, "A put_many waits while other operations fill the client") {
  const auto slow = cluster.delay(60s, {.key = "slow"});
  Scope others;
  for (int i = 0; i < 32; ++i) guest->get("slow", {.scope = others}, {});
  guest->put_many(numbered(3), callback_of(outcome));
  guest.loop().run_for(5ms);
  CHECK_FALSE(outcome.came());
  others.end();
  CHECK(result().succeeded == 3);
}

TEST_CASE_METHOD(Loading, "Other operations go on beside an endless put_many, which can be cancelled") {
  const Operation call = guest->put_many(endless(), callback_of(outcome));
  REQUIRE(guest.loop().run_until([&] { return cluster.counters().puts > 50; }));
  CHECK(ended(guest.put("other", "value")) == "ok");
  call.cancel();
  CHECK_FALSE(outcome.came());
  const BulkResult got = result();
  CHECK(stopped(got) == "cancelled");
  REQUIRE_FALSE(got.not_tried.empty());
  CHECK_FALSE(cluster.stored(got.not_tried.front().key));
}

TEST_CASE_METHOD(Loading, "An endless put_many ends if the cluster is dead") {
  cluster.stop(0);
  guest->put_many(endless(), {.timeout = 200ms}, callback_of(outcome));
  const BulkResult got = result();
  CHECK(got.stopped);
  CHECK(got.not_tried.size() > got.failed.size());
}

TEST_CASE_METHOD(Loading, "An endless source of invalid keys is read over many turns, up to max_failures") {
  int pulled = 0, in_first_turn = 0;
  const TimePoint began = std::chrono::steady_clock::now();
  Duration took{};
  const auto source = [&] {
    if (++pulled == 1) {
      guest->post([&] {
        in_first_turn = pulled;
        took = std::chrono::steady_clock::now() - began;
      });
    }
    return std::string(2000, 'k');
  };
  guest->remove_many(source, {.max_failures = 1000}, callback_of(outcome));
  CHECK(result().failed.size() == 1000);
  // A step also ends when its time is up, which a busy machine can cause.
  CHECK((in_first_turn == 256 || (in_first_turn < 256 && took >= flow::BulkTable::longest_step)));
}

TEST_CASE_METHOD(Loading, "A plain source can report an error") {
  const auto source = [asked = 0]() mutable -> Result<std::optional<std::string>> {
    if (++asked < 3) return "key-" + std::to_string(asked);
    Error error;
    error.code = ErrorCode::data_loss;
    return tl::make_unexpected(error);
  };
  guest->remove_many(source, callback_of(outcome));
  const BulkResult got = result();
  CHECK((got.succeeded == 2 && stopped(got) == "data_loss"));
}

TEST_CASE_METHOD(Loading, "A get_many over a narrow link sends each value once, although one outlasts an attempt") {
  // Real time and sockets: the transports must report the bytes that move, and postpone their timeouts.
  constexpr std::size_t size = 100'000;
  REQUIRE(ended(guest.put("large", std::string(size, 'v'))) == "ok");
  auto proxy = testing::Proxy::start(cluster.addresses()[0]).value();
  Guest narrow{{.nodes = {proxy.address()}, .total_shards = 4, .writes = writes, .retry = {.attempt_timeout = 500ms}}};
  REQUIRE(ended(narrow.get("large")) == "ok");
  const auto slow = proxy.throttle(2 * size);
  std::optional<std::size_t> found;
  narrow->get_many({"large", "large", "large"}, [&](const auto& results) {
    found = std::ranges::count_if(results, [](const auto& it) { return it.has_value(); });
  });
  REQUIRE(narrow.loop().run_until([&] { return found.has_value(); }, 60s));
  CHECK(found == 3);
#ifdef __linux__  // elsewhere the kernel does not report the bytes
  CHECK(proxy.counters().to_client < 5 * size);
#endif
}

TEST_CASE_METHOD(Loading, "A source may answer later and from another thread, and a drain waits for it") {
  start_waiting();
  int calls_before_drain = -1;
  guest->drain([&, watched = outcome] { calls_before_drain = watched.calls(); });
  std::thread{[&] { std::exchange(supply, {})(numbered(5)); }}.join();
  await_request();
  const bool answers = GENERATE(true, false);
  if (answers) supply(std::vector<KeyValue>{});
  supply = {};
  const BulkResult got = result();
  CHECK(got.succeeded == 5);
  CHECK(stopped(got) == (answers ? "no" : "cancelled"));
  REQUIRE(guest.loop().run_until([&] { return calls_before_drain >= 0; }));
  CHECK(calls_before_drain == 1);
}

TEST_CASE_METHOD(Loading, "A put_many goes on during the grace period of a close, and a later one is rejected") {
  const Outcome<Recorded> late;
  guest->put_many(numbered(100), callback_of(outcome));
  guest->close({.grace = 60s}, {});
  guest->put_many(numbered(1), callback_of(late));
  CHECK(result().succeeded == 100);
  CHECK(stopped(late.result()->bulk) == "closed");
  REQUIRE(guest.loop().run_until_idle());
  guest->remove_many({"a", "b"}, callback_of(outcome));
  CHECK(stopped(outcome.result()->bulk) == "closed");
}

TEST_CASE_METHOD(Loading, "A close ends a call that waits for its source") {
  start_waiting();
  REQUIRE(guest.close({.grace = GENERATE(0ms, 20ms)}));
  supply(numbered(1));
  CHECK(stopped(result()) == "closed");
}

TEST_CASE_METHOD(Loading, "A source that ends its scope is not called again, and the callback is discarded") {
  Scope scope;
  int calls = 0;
  const auto source = [&] {
    if (++calls == 3) scope.end();
    return KeyValue{"key", "value"};
  };
  guest->put_many(source, {.scope = scope}, callback_of(outcome));
  REQUIRE(guest.loop().run_until([&] { return scope.operations() == 0; }));
  CHECK(calls == 3);
  CHECK_FALSE(outcome.came());
}

TEST_CASE_METHOD(Loading, "Invalid options and too many calls stop a bulk call before its first entry") {
  for (const BulkOptions& options : {BulkOptions{.timeout = 0s}, {.ttl = -1s}, {.max_failures = 0}}) {
    guest->put_many(endless(), options, callback_of(outcome));
    const BulkResult got = result();
    CHECK((stopped(got) == "invalid_argument" && got.taken == 0));
  }
  for (int i = 0; i < 32; ++i) guest->put_many(numbered(1), {});
  CHECK(guest->put_many(numbered(1), callback_of(outcome)).id() == 0);
  CHECK(stopped(result()) == "overloaded");
}

TEST_CASE_METHOD(Loading, "Containers of any size are taken, but not any number of them") {
  Guest small{{.nodes = cluster.addresses(), .total_shards = 4, .writes = writes, .limits = {.bytes = 100}}};
  const std::vector<Outcome<Recorded>> calls(3);
  for (const auto& call : calls) small->put_many(numbered(20), callback_of(call));
  REQUIRE(small.wait(calls));
  CHECK(calls[1].result()->bulk.succeeded == 20);
  CHECK(stopped(calls[2].result()->bulk) == "overloaded");
  CHECK(small->put_many(numbered(20), {}).id() != 0);
}

TEST_CASE_METHOD(Loading, "A get_many keeps its deadline in a full client") {
  const auto slow = cluster.delay(60s, {.key = "slow"});
  for (int i = 0; i < 32; ++i) guest->get("slow", {});
  const GetOutcome read;
  guest->get_many({"key"}, {.deadline = std::chrono::steady_clock::now() + 10ms},
                  [read](const auto& found) { read.callback()(found[0]); });
  REQUIRE(guest.wait(read));
  CHECK(ended(read) == "deadline_exceeded");
}

TEST_CASE_METHOD(Loading, "Bulk calls can be awaited") {
  std::vector<std::uint64_t> counts;
  auto task = [](Client& client, std::vector<std::uint64_t>& to) -> coro::Task<> {
    to.push_back((co_await coro::put_many(client, numbered(3))).succeeded);
    const std::vector<std::string_view> keys{"key-0", "key-1"};
    to.push_back((co_await coro::remove_many(client, keys)).succeeded);
  }(guest.client(), counts);
  task.start();
  REQUIRE(guest.loop().run_until([&] { return task.ended(); }));
  CHECK(counts == std::vector<std::uint64_t>{3, 2});
  CHECK((!cluster.stored("key-1") && cluster.stored("key-2") == "2"));
}

TEST_CASE_METHOD(Loading, "Bulk calls have futures and blocking versions") {
  Client own = made(Client::create({.nodes = cluster.addresses(), .total_shards = 4, .writes = writes}));
  blocking::Client client{own};
  CHECK(client.put_many(std::map<std::string, std::string>{{"a", "1"}, {"b", "2"}}).succeeded == 2);
  const auto keys = [rest = std::vector<std::string>{"a"}](Supply<std::string> it) mutable {
    it(std::exchange(rest, {}));
  };
  CHECK(client.remove_many(keys).succeeded == 1);
  CHECK((!cluster.stored("a") && cluster.stored("b") == "2"));
  Scope scope;
  auto pending = future::put_many(own, endless(), {.scope = scope});
  scope.end();
  CHECK(stopped(pending.get()) == "cancelled");
}

}  // namespace norikv::bulk_test
