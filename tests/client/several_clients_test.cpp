// What keeps several clients of one server from losing writes. These tests take real time for openings and commits.
#include <algorithm>
#include <array>
#include <list>
#include <thread>

#include <norikv/blocking.hpp>
#include <norikv/future.hpp>
#include <norikv/testing/loop_runner.hpp>

#include "client/guest.hpp"
#include "core/grpc_status.hpp"
#include "util/own_keys.hpp"

namespace norikv::several_clients_test {

using namespace norikv::test;

namespace {

std::string lock_of(const Cluster& cluster) { return cluster.stored(util::lock_key).value_or(""); }

bool is_free(const Cluster& cluster) { return lock_of(cluster).contains("state=free;"); }

blocking::Client client_of(const Cluster& cluster) { return blocking::Client::from_url(cluster.plain_url()).value(); }

testing::ScriptedReply denial() { return {core::grpc_status::permission_denied, "read only"}; }

/// The test cluster begins with a record of the number of shards, and a real server does not.
void set_lock(const Cluster& cluster, const std::string& fields) {
  blocking::Client client = blocking::Client::from_url(cluster.plain_url() + "?confirm=never").value();
  REQUIRE(client.put(util::lock_key, "version=1;" + fields));
}

bool records(const Cluster& cluster, std::uint32_t shards) {
  return lock_of(cluster).ends_with(";shards=" + std::to_string(shards) + ";");
}

/// Opens all shards, and returns when the views list them.
void open_all(const Cluster& cluster) {
  Guest guest{cluster};
  for (std::uint32_t shard = 0; shard < 4; ++shard) REQUIRE(ended(guest.get(key_of(shard))) == "ok");
  REQUIRE(guest.loop().run_until([&] { return std::ranges::all_of(guest->cluster()->shards, &ShardView::listed); }));
}

}  // namespace

TEST_CASE("Clients that begin at the same time open each shard once") {
  const Cluster cluster = start({.election = 5ms, .view_interval = 100ms, .opening = 200ms});
  std::list<blocking::Client> clients;
  std::vector<std::future<Result<Written>>> puts;
  for (std::size_t number = 0; number < 4; ++number) {
    Client& client = clients.emplace_back(client_of(cluster)).client();
    for (std::uint32_t shard = 1; shard < 4; ++shard)
      puts.push_back(future::put(client, keys_of(shard, 4)[number], "value", {.timeout = 30s, .repeatable = true}));
  }
  for (auto& put : puts) CHECK(ended(put.get()) == "ok");
  CHECK(cluster.counters().openings == 3);
}

TEST_CASE("A program that ends after its first result leaves the lock free") {
  const Cluster cluster = start();
  CHECK(ended(client_of(cluster).get(key_of(1))) == "ok");
  CHECK(is_free(cluster));
}

TEST_CASE("Of short programs that never call close, only the first one writes the lock") {
  const Cluster cluster = start({.election = 5ms, .view_interval = 100ms});
  set_lock(cluster, "state=free;");
  CHECK(ended(client_of(cluster).get(key_of(1))) == "ok");
  CHECK(records(cluster, 4));
  const std::string recorded = lock_of(cluster);
  CHECK(ended(client_of(cluster).get(key_of(2))) == "ok");
  CHECK(lock_of(cluster) == recorded);
}

TEST_CASE("A program waits for its opening however it ends, and then releases the lock") {
  const Cluster cluster = start({.view_interval = 100ms, .opening = 2s});
  const std::string_view end = GENERATE("own thread", "close", "grace period", "destructor", "end of the loop");
  CAPTURE(end);
  if (end == "own thread") {
    CHECK(ended(client_of(cluster).get(key_of(1), {.timeout = 1s})) == "deadline_exceeded");
  } else {
    testing::LoopRunner runner;
    std::optional client{Client::from_url(runner.loop(), cluster.plain_url()).value()};
    client->get(key_of(1), {.timeout = 1s}, [&](const auto& read) {
      CHECK(ended(read) == "deadline_exceeded");
      if (end == "close") client->close();
      if (end == "grace period") client->close({.grace = 0s});
      if (end == "destructor") client.reset();
    });
    REQUIRE(runner.run_until_idle());
    CHECK(is_free(cluster));
  }
  CHECK(cluster.counters().openings == 1);
  CHECK(cluster.counters().cancelled_openings == 0);
  CHECK(is_free(cluster));
}

TEST_CASE("A close stops waiting for an opening when the cluster has stopped") {
  Cluster cluster = start({.view_interval = 100ms, .opening = 1h});
  Guest guest{cluster};
  CHECK(ended(guest.get(key_of(1), {.timeout = 2s})) == "deadline_exceeded");
  REQUIRE(cluster.counters().openings == 1);
  cluster.stop(0);
  CHECK(guest.close());
}

TEST_CASE("A count of the shards that times out waits for its openings") {
  const Cluster cluster = start({.view_interval = 100ms, .opening = 2s});
  CHECK(ended(Client::find_total_shards(cluster.client_options(), {.timeout = 1s})) == "deadline_exceeded");
  CHECK(cluster.counters().cancelled_openings == 0);
}

TEST_CASE("The test cluster's delay of a first read does not delay the close") {
  Cluster cluster = start({.view_interval = 100ms});
  const testing::Fault fault = cluster.delay(1h, {.key = key_of(1)});
  Guest guest{cluster};
  CHECK(ended(guest.get(key_of(1), {.timeout = 500ms})) == "deadline_exceeded");
  CHECK(guest.close({}));
}

TEST_CASE("With a record, a short program opens only the shard of its key") {
  const Cluster cluster = start({.election = 5ms, .view_interval = 100ms, .opening = 1ms});
  CHECK(ended(client_of(cluster).get(key_of(2))) == "ok");
  CHECK(cluster.counters().openings == 1);
}

TEST_CASE(
    "The first program opens all shards and records their number before its close ends, if the lock had too few") {
  const Cluster cluster = start({.total_shards = 7, .election = 5ms, .view_interval = 100ms, .opening = 1ms});
  set_lock(cluster, GENERATE("state=free;", "state=free;max_shards=1;", "state=free;shards=4;"));
  Guest guest{{.nodes = cluster.addresses()}};
  CHECK(ended(guest.get(key_of(1, 7))) == "ok");
  REQUIRE(guest.close({}));
  CHECK(records(cluster, 7));
  CHECK(is_free(cluster));
  CHECK(cluster.counters().openings == 6);
}

TEST_CASE("A client that is destroyed during its proof releases the lock, and records nothing") {
  const Cluster cluster = start({.election = 5ms, .view_interval = 1h});
  set_lock(cluster, "state=free;");
  CHECK(ended(client_of(cluster).get(key_of(1))) == "ok");
  CHECK(is_free(cluster));
  CHECK(!lock_of(cluster).contains("shards="));
}

TEST_CASE("On a server whose shards are open, no client with a record or a right hint writes") {
  const Cluster cluster = start({.election = 5ms, .view_interval = 100ms});
  open_all(cluster);
  const bool has_record = GENERATE(false, true);
  set_lock(cluster, has_record ? "state=free;shards=4;" : "state=free;");
  const std::string before = lock_of(cluster);
  Guest guest{has_record ? ClientOptions{.nodes = cluster.addresses()} : cluster.client_options()};
  for (std::uint32_t shard = 0; shard < 4; ++shard) CHECK(ended(guest.get(key_of(shard))) == "ok");
  CHECK_FALSE(guest->cluster()->total_shards_in_doubt);
  REQUIRE(guest.close({}));
  CHECK(lock_of(cluster) == before);
}

TEST_CASE("On a large server a count corrects the record, and a client then opens only a few shards") {
  const Cluster cluster = start({.total_shards = 64, .election = 5ms, .view_interval = 100ms, .opening = 1ms});
  set_lock(cluster, GENERATE("state=free;", "state=free;shards=4;", "state=free;shards=100;"));
  REQUIRE(Client::find_total_shards(cluster.client_options()) == 64);
  CHECK(records(cluster, 64));
  const std::string recorded = lock_of(cluster);
  CHECK(ended(client_of(cluster).get(key_of(63, 64))) == "ok");
  CHECK(lock_of(cluster) == recorded);
  CHECK(ended(client_of(cluster).get(key_of(6, 64))) == "ok");
  CHECK(cluster.counters().openings < 12);
}

TEST_CASE("An operation that times out behind the holder of the lock says so") {
  const Cluster cluster = start();
  set_lock(cluster, "state=held;owner=other;");
  const auto read = Guest{cluster}.get(key_of(1), {.timeout = 500ms});
  REQUIRE(ended(read) == "deadline_exceeded");
  CHECK(read.error().cause == ErrorCause::shard_opening);
  CHECK(read.error().message.contains("waited for the lock"));
}

TEST_CASE("A read succeeds although the node refuses the lock's key, in whatever form") {
  Cluster cluster = start({.election = 5ms, .view_interval = 100ms});
  using namespace core::grpc_status;
  const int status = GENERATE(permission_denied, unauthenticated, unimplemented, unavailable);
  const testing::Fault fault = cluster.reply_with({status, "no"}, {.key = std::string{util::lock_key}});
  CHECK(ended(client_of(cluster).get(key_of(1))) == "ok");
}

TEST_CASE("A client that may not write the lock leaves the closed shards of a small server to others") {
  Cluster cluster = start({.election = 5ms, .view_interval = 100ms, .opening = 1ms});
  std::optional fault =
      cluster.reply_with(denial(), {.method = testing::Method::put, .key = std::string{util::lock_key}});
  Guest reader{cluster};
  const auto read = reader.get(key_of(1), {.timeout = 500ms});
  REQUIRE(ended(read) == "deadline_exceeded");
  for (const char* remedy : {"norikv-client/", "norikv warm", "confirm=never"})
    CHECK(read.error().message.contains(remedy));
  CHECK(cluster.counters().openings == 0);

  fault.reset();
  open_all(cluster);
  CHECK(ended(reader.get(key_of(1))) == "ok");
}

TEST_CASE("The lock's requests use up no fault, and show in no count and no version") {
  Cluster cluster = start({.election = 0ms});
  ClientOptions options = cluster.client_options();
  options.key_prefix = "app/";
  Guest guest{options};
  const testing::Fault fault = cluster.reply_with(denial(), {.method = testing::Method::put, .times = 1});
  CHECK(ended(guest.get("key")) == "ok");
  REQUIRE(guest.loop().run_until([&] { return is_free(cluster); }));
  CHECK(fault.hits() == 0);
  const Cluster::Counters counters = cluster.counters();
  CHECK(counters.gets == 1);
  CHECK(counters.puts + counters.applied_writes == 0);
  const Stats stats = guest->stats();
  CHECK(stats.submitted == 1);
  CHECK(stats.attempts == 1);
  CHECK(stats.nodes.front().attempts == 1);
}

TEST_CASE("Without a record, a client that may not write the lock opens its shard all the same, and warns once") {
  Cluster cluster = start();
  set_lock(cluster, "state=free;");
  const testing::Fault fault =
      cluster.reply_with(denial(), {.method = testing::Method::put, .key = std::string{util::lock_key}});
  Guest guest{cluster};
  int warnings = 0;
  const Subscription subscription = guest->warnings().subscribe(
      [&](const WarningEvent& event) { warnings += event.kind == WarningKind::opening_without_lock ? 1 : 0; });
  for (std::uint32_t shard = 1; shard < 4; ++shard) CHECK(ended(guest.get(key_of(shard))) == "ok");
  CHECK(warnings == 1);
  CHECK(fault.hits() == 1);
}

TEST_CASE("A count of the shards that times out for lack of the lock names the remedies") {
  Cluster cluster = start({.view_interval = 100ms});
  const testing::Fault fault =
      cluster.reply_with(denial(), {.method = testing::Method::put, .key = std::string{util::lock_key}});
  const Result<std::uint32_t> found = Client::find_total_shards(cluster.client_options(), {.timeout = 2s});
  REQUIRE(ended(found) == "deadline_exceeded");
  CHECK(found.error().cause == ErrorCause::shard_opening);
  CHECK(found.error().message.contains("norikv warm"));
}

TEST_CASE("A write that waits for the lock gets the error of the lock's read") {
  const Cluster cluster = start({.tokens = testing::RequiredTokens{{"secret"}}});
  CHECK(ended(Guest{cluster}.put(key_of(1), "value", {.precondition = at({0, 1})})) == "unauthenticated");
}

/// A watch of a key in shard 1, which has seen that the key is missing.
class Watcher {
 public:
  explicit Watcher(Cluster& cluster) : cluster_(cluster), guest_(cluster) {
    subscription_ = guest_->watch(key_of(1), {.interval = 20ms}).subscribe([this](const KeyEvent& event) {
      if (event.has_new_state()) value_ = event.after ? event.after->value : "none";
    });
    REQUIRE(guest_.loop().run_until([this] { return value_ == "none" && is_free(cluster_); }));
  }

  /// Restarts the server, and returns whether the watch reads its key without the delay of a client that has no lock.
  bool reads_at_once_after_restart() {
    cluster_.stop(0);
    // A real server is down for long enough that the client notices it before its next poll.
    REQUIRE(guest_.loop().run_until([this] { return guest_->cluster()->nodes.front().health != NodeHealth::up; }));
    cluster_.seed(key_of(1), "new");
    REQUIRE(cluster_.restart(0));
    return guest_.loop().run_until([this] { return value_ == "new"; }, 4s);  // That delay is at least 5 s.
  }

 private:
  Cluster& cluster_;
  Guest guest_;
  std::string value_;
  Subscription subscription_;
};

TEST_CASE("After a restart a watch opens its shard at once, unless its client can't take the lock") {
  Cluster cluster = start({.election = 5ms, .opening = 1ms});
  Watcher watcher{cluster};
  const bool is_denied = GENERATE(false, true);
  std::optional<testing::Fault> fault;
  if (is_denied)
    fault = cluster.reply_with(denial(), {.method = testing::Method::put, .key = std::string{util::lock_key}});
  CHECK(watcher.reads_at_once_after_restart() == !is_denied);
}

TEST_CASE("After a restart a watch does not open its shard at once if a proxy denies every request for the lock") {
  Cluster cluster = start({.election = 5ms, .opening = 1ms});
  const testing::Fault fault = cluster.reply_with(denial(), {.key = std::string{util::lock_key}});
  CHECK_FALSE(Watcher{cluster}.reads_at_once_after_restart());
}

// With three keys or more, equal wrong samples could make an estimate of the offset certain.
TEST_CASE("Of two new clients that put the same values with absent, at most one succeeds for each key") {
  // Without a window of overlap, no two writes get the same index.
  Cluster cluster = start({.commit_delay = true, .election = 5ms, .overlap_window = 0ms});
  std::vector<std::string> keys = keys_of(1, 5);
  const std::string other_key = keys.back();
  keys.pop_back();
  cluster.seed(other_key, "so that reads and acknowledgements have different indexes");
  ClientOptions options = cluster.client_options();
  options.pin_shards = true;
  std::array clients{blocking::Client::create(options).value(), blocking::Client::create(options).value()};
  for (blocking::Client& client : clients) REQUIRE(client.put(other_key, "the next commit is now 150 ms away"));

  std::array<std::vector<std::future<Result<Written>>>, 2> puts;
  for (std::size_t number = 0; number < clients.size(); ++number) {
    for (const std::string& key : keys)
      puts[number].push_back(future::put(clients[number].client(), key, "taken", {.precondition = absent}));
    std::this_thread::sleep_for(45ms);  // The writes of a shard are 10 ms apart.
  }
  for (std::size_t key = 0; key < keys.size(); ++key) {
    const bool first_succeeds = puts[0][key].get().has_value();
    CHECK_FALSE((puts[1][key].get().has_value() && first_succeeds));
    CHECK(cluster.stored(keys[key]) == "taken");
  }
}

TEST_CASE("A lone writer gets no error after a restart") {
  Cluster cluster = start({.election = 5ms, .view_interval = 100ms});
  const std::vector<std::string> keys = keys_of(1, 8);
  for (const std::string& key : keys) cluster.seed(key + "/other", "value");
  cluster.seed(keys.front(), "value");
  cluster.stop(0);
  REQUIRE(cluster.restart(0));
  blocking::Client client = client_of(cluster);
  for (const std::string& key : keys)
    CHECK(ended(client.update(key, [](const auto&) { return Change::store("new"); })) == "ok");
  CHECK(cluster.counters().applied_writes == keys.size());
}

}  // namespace norikv::several_clients_test
