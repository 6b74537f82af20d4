#include <norikv/coro.hpp>

#include "client/guest.hpp"

namespace norikv::client_watch_test {

using namespace norikv::test;

/// A subscription that records its events as "change value;".
struct Watcher {
  Watcher(Guest& client, const std::string& key, Duration interval) : guest(client) {
    subscription = guest->watch(key, {interval})
                       .subscribe(
                           [this, key](const KeyEvent& event) {
                             CHECK(event.key == key);
                             events.append(to_string(event.change)).append(" ");
                             events.append(event.after ? event.after->value : "-").append(";");
                             error = event.error;
                           },
                           [this] { events += "end;"; });
  }
  /// Waits for as much text as `expected` has.
  void expect(const std::string& expected) {
    static_cast<void>(guest.loop().run_until([&] { return events.size() >= expected.size(); }));
    CHECK(std::exchange(events, {}) == expected);
  }

  Guest& guest;
  std::string events;
  std::optional<Error> error;
  Subscription subscription;
};

TEST_CASE("watch() reports what another program writes, and ends with the client") {
  Cluster cluster = start({.nodes = GENERATE(1U, 3U), .profile = Profile::replicated, .election = 5ms});
  Guest guest{cluster};
  Guest other{cluster};
  Watcher watcher{guest, "k", 10ms};
  watcher.expect("current -;");
  REQUIRE(other.put("k", "a"));
  watcher.expect("created a;");
  REQUIRE(other.put("k", "a"));
  REQUIRE(other.put("k", "b"));
  watcher.expect("updated b;");
  REQUIRE(other.remove("k"));
  watcher.expect("removed -;");
  REQUIRE(guest.close());
  watcher.expect("end;");
  CHECK(Watcher{guest, "k", 10ms}.events == "end;");
}

TEST_CASE("Each kind of write of the client itself is seen at once") {
  Cluster cluster = start();
  ClientOptions options = cluster.client_options();
  options.writes.combine = GENERATE(false, true);
  Guest guest{options};
  Watcher watcher{guest, "k", 1h};
  watcher.expect("current -;");
  guest->put("k", "a", {});
  watcher.expect("created a;");
  guest->update("k", [](const auto&) { return Change::store("b"); }, {});
  watcher.expect("updated b;");
  guest->put_many(std::vector<KeyValue>{{"k", "c"}, {"other", "x"}}, {});
  watcher.expect("updated c;");
  guest->remove("k", {});
  watcher.expect("removed -;");
}

TEST_CASE("A poll in flight holds up neither the loop, nor drain, nor close, and takes no capacity") {
  Cluster cluster = start();
  ClientOptions options = cluster.client_options();
  options.limits.operations = 1;
  options.timeout = options.retry.attempt_timeout = 1h;
  Guest guest{options};
  guest->unref();  // The subscription itself would keep the loop alive.
  const auto hang = cluster.delay(1h, {.key = "k"});
  Watcher watcher{guest, "k", 10ms};
  REQUIRE(guest.loop().run_until([&] { return hang.hits() > 0; }));
  CHECK(guest->has_room());
  bool drained = false;
  guest->drain([&] { drained = true; });
  CHECK(guest.loop().run_until_idle());
  CHECK(drained);
  CHECK(hang.hits() == 1);
  CHECK(guest.close({.grace = 1h}));
  watcher.expect("end;");
}

TEST_CASE("Without the lock, a watch opens no shard after a restart, and raises nothing for the unchanged value") {
  Cluster cluster = start({.election = 5ms, .view_interval = 10ms});
  const std::string key = key_of(2);
  cluster.seed(key, "a");
  ClientOptions options = cluster.client_options();
  options.connection.reconnect = {10ms, 20ms};
  options.writes.confirm = Confirm::never;  // Such a client does not take the lock.
  Guest guest{options};
  Watcher watcher{guest, key, 10ms};
  watcher.expect("current a;");
  // A poll that is in flight must not be retried at the restarted server either.
  auto slow = cluster.delay(500ms, {.key = key});
  REQUIRE(guest.loop().run_until([&] { return slow.hits() > 0; }));
  cluster.stop(0);
  slow.heal();
  watcher.expect("interrupted a;");
  REQUIRE(cluster.restart(0));
  const std::uint64_t gets = cluster.counters().gets;
  REQUIRE(guest.loop().run_until([&] { return guest->cluster()->nodes[0].health == NodeHealth::up; }));
  guest.loop().run_for(300ms);
  CHECK(cluster.counters().gets == gets);
  REQUIRE(Guest{cluster}.get(key));
  watcher.expect("resumed a;");
  REQUIRE(guest.put(key, "b"));
  watcher.expect("updated b;");
}

TEST_CASE("A watch of a frozen server is interrupted long before the timeout, and blames no timeout") {
  Cluster cluster = start({.view_interval = 10ms});
  ClientOptions options = cluster.client_options();
  options.timeout = 1h;
  options.connection.silence = 100ms;
  cluster.freeze(0);
  Guest guest{options};
  Watcher watcher{guest, "k", 10ms};
  watcher.expect("interrupted -;");
  CHECK(watcher.error.value().code == ErrorCode::unavailable);
}

TEST_CASE("A watch whose token is refused is interrupted with unauthenticated") {
  Cluster cluster = start({.election = 5ms, .view_interval = 10ms, .tokens = testing::RequiredTokens{{"old"}}});
  ClientOptions options = cluster.client_options();
  options.tokens.source = [](TokenReason, const TokenReply& reply) { reply.succeed({"old"}); };
  options.tokens.allow_plaintext = true;
  Guest guest{options};
  Watcher watcher{guest, key_of(2), 10ms};
  watcher.expect("current -;");
  cluster.require_tokens(testing::RequiredTokens{{"new"}});
  watcher.expect("interrupted -;");
  CHECK(watcher.error.value().code == ErrorCode::unauthenticated);
}

// The error comes from a read with a timeout of the client's own, because the key waits for a view that lists its
// shard.
TEST_CASE("The interruption of a key that is not polled blames no timeout") {
  Cluster cluster = start({.election = 5ms, .view_interval = 10ms});
  ClientOptions options = cluster.client_options();
  options.connection.reconnect = {1ms, 2ms};
  options.writes.confirm = Confirm::never;  // A client that takes the lock would poll the key.
  Guest guest{options};
  Watcher watcher{guest, key_of(2), 1h};
  watcher.expect("current -;");
  cluster.stop(0);
  REQUIRE(guest.loop().run_until([&] { return guest->cluster()->nodes[0].health == NodeHealth::down; }));
  const auto hang = cluster.delay(1h);
  REQUIRE(cluster.restart(0));
  REQUIRE(guest.loop().run_until([&] { return guest->cluster()->nodes[0].health == NodeHealth::up; }));
  const Watcher second{guest, key_of(2), 1h};  // makes the key due
  watcher.expect("interrupted -;");
  CHECK(watcher.error.value().code == ErrorCode::unavailable);
}

TEST_CASE("A watch with an invalid key or interval is rejected, and ends") {
  Cluster cluster = start();
  Guest guest{cluster};
  const bool long_key = GENERATE(false, true);
  Watcher watcher{guest, std::string(long_key ? max_key_size + 1 : 1, 'k'), long_key ? 1s : 0s};
  CHECK(watcher.events.empty());
  watcher.expect("rejected -;end;");
  CHECK(watcher.error.value().code == ErrorCode::invalid_argument);
  CHECK_FALSE(watcher.subscription.active());
}

TEST_CASE("A subscriber of a key may unsubscribe itself and others, and polls then stop") {
  Cluster cluster = start();
  Guest guest{cluster};
  int calls = 0;
  std::vector<Subscription> subscriptions(2);
  for (Subscription& each : subscriptions) {
    each = guest->watch("k", {1ms}).subscribe([&](const KeyEvent&) {
      ++calls;
      subscriptions.clear();
    });
  }
  REQUIRE(guest.loop().run_until([&] { return calls > 0; }));
  REQUIRE(guest.ready());
  const std::uint64_t polls = guest->stats().submitted;
  guest.loop().run_for(50ms);
  CHECK(calls == 1);
  CHECK(guest->stats().submitted == polls);
}

coro::Task<> count_up(Client& client, std::string& seen) {
  coro::Events events{client.watch("k")};
  while (const auto event = co_await events.next()) {
    seen += event->after ? event->after->value : "-";
    if (seen.size() < 3)
      client.put("k", std::to_string(seen.size()), {});
    else
      client.close();
  }
  seen += ".";
}

TEST_CASE("A coroutine takes the events of a key") {
  Cluster cluster = start();
  std::string seen;
  Guest guest{cluster};
  coro::spawn(count_up(guest.client(), seen));
  REQUIRE(guest.loop().run_until([&] { return seen.ends_with('.'); }));
  CHECK(seen == "-12.");
}

}  // namespace norikv::client_watch_test
