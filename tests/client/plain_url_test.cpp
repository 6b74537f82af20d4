#include <algorithm>
#include <chrono>
#include <deque>
#include <optional>
#include <string>
#include <vector>

#include <norikv/testing/proxy.hpp>
#include <norikv/url.hpp>

#include "client/guest.hpp"

// A client from a plain URL does not know the number of shards, and must work as well as one that does. These cases
// take real time, because they are about the default timeouts.
namespace norikv::plain_url_test {

using namespace norikv::test;
using testing::Fault;

namespace {

enum class History { is_new, restarted };

/// A restarted cluster has data, closed shards, and other versions for puts than for gets.
Cluster start_after(History history, ClusterConfig config) {
  config.election = 5ms;
  config.opening = history == History::restarted ? 50ms : 0ms;
  Cluster cluster = start(config);
  if (history == History::is_new) return cluster;
  {
    Guest guest{cluster};
    std::vector<PutOutcome> puts(config.total_shards);
    for (std::uint32_t shard = 0; shard < config.total_shards; ++shard)
      guest->put(key_of(shard, config.total_shards), "old", puts[shard].callback());
    REQUIRE(guest.wait(puts));
  }
  cluster.stop(0);
  REQUIRE(cluster.restart(0));
  return cluster;
}

ClientOptions options_of(const std::string& url) { return options_from_url(url).value(); }

[[nodiscard]] bool finds_shards(Guest& guest, std::uint32_t total) {
  return guest.loop().run_until(
      [&] { return guest->cluster()->total_shards == total && !guest->cluster()->total_shards_in_doubt; }, 20s);
}

/// Keeps the latest value and the latest error of a key.
struct Watcher {
  Watcher(Guest& guest, const std::string& key, WatchOptions options = {})
      : subscription(guest->watch(key, options).subscribe([this](const KeyEvent& event) {
          has_state = has_state || event.has_new_state();
          if (event.after) value = event.after->value;
          if (event.error) error = event.error;
        })) {}
  Watcher(const Watcher&) = delete;
  Watcher& operator=(const Watcher&) = delete;

  bool has_state = false;
  std::string value;
  std::optional<Error> error;
  Subscription subscription;
};

/// Writes as long as the client has room.
struct Producer {
  void produce() {
    for (; submitted < total && client.has_room(); ++submitted) {
      // On a busy machine a read-back can come too late to prove a loss. Only a repeatable put is sent again then.
      const std::string key = "item " + std::to_string(submitted);
      client.put(key, "value", {.repeatable = true}, [this](const Result<Written>& written) {
        ++answered;
        if (!written && failed++ == 0) first_error = written.error().describe();
      });
    }
    if (submitted == total) return;
    client.when_room(1, [this](const Result<void>& room) {
      if (room) produce();
    });
  }

  Client& client;
  int total = 0;
  int submitted = 0, answered = 0, failed = 0;
  std::string first_error{};
};

}  // namespace

TEST_CASE("A producer that follows has_room from the start has no put refused or timed out") {
  const Cluster cluster = start_after(GENERATE(History::is_new, History::restarted),
                                      {.commit_delay = true, .write_loss = testing::WriteLoss::measured});
  Guest guest{options_of(cluster.plain_url())};
  Producer producer{guest.client(), 600};
  producer.produce();
  CHECK(producer.submitted < producer.total);  // the server may have a single shard
  REQUIRE(guest.loop().run_until([&] { return producer.answered == producer.total; }, 60s));
  INFO(producer.first_error);
  CHECK(producer.failed == 0);
  CHECK(cluster.counters().overlapping_openings == 0);
}

TEST_CASE("A dead member in the views does not keep the client from finding the number of shards") {
  Cluster cluster =
      start_after(GENERATE(History::is_new, History::restarted), {.total_shards = 5, .view_interval = 100ms});
  cluster.set_member("gone", MemberState::failed);
  Guest guest{options_of(cluster.plain_url())};
  for (const std::string& key : keys_of(4, 3, 5)) REQUIRE(ended(guest.put(key, "value")) == "ok");
  CHECK(finds_shards(guest, 5));
}

TEST_CASE("A follower's refusal leaves no put in doubt while the number of shards is not known") {
  for (int round = 0; round < 5; ++round) {  // It depends on the order of the replies whether a client is misled.
    Cluster cluster = start({.nodes = 3, .profile = testing::Profile::replicated});
    Guest guest{options_of(cluster.plain_url())};
    bool has_failed = false;
    const Subscription members = guest->members().subscribe(
        [&](const MemberEvent& event) { has_failed = has_failed || event.change == MemberChange::failed; });
    cluster.stop(2);
    REQUIRE(guest.loop().run_until([&] { return has_failed; }, 20s));
    std::vector<PutOutcome> puts(100);
    for (std::size_t i = 0; i < puts.size(); ++i) guest->put("sensor:" + std::to_string(i), "v", puts[i].callback());
    REQUIRE(guest.wait(puts));
    for (const PutOutcome& put : puts) CHECK(ended(put) == "ok");
  }
}

TEST_CASE("An error names no shard that may not exist") {
  Cluster cluster = start();
  cluster.stop(0);
  Guest guest{options_of(cluster.plain_url())};
  const auto found = guest.get(key_of(700, 1024), {.timeout = 300ms});
  REQUIRE_FALSE(found);
  const std::string message = found.error().describe();
  INFO(message);
  CHECK(!message.contains("shard 700"));
  CHECK_FALSE(found.error().shard);
}

TEST_CASE("A watcher that starts before the server has its first value as soon as a get has it") {
  Cluster cluster = start();
  cluster.stop(0);
  Guest guest{options_of(cluster.plain_url())};
  Watcher watcher{guest, key_of(3)};
  REQUIRE(guest.loop().run_until([&] { return watcher.error.has_value(); }));
  CHECK(watcher.error->cause == ErrorCause::connection_refused);
  guest.loop().run_for(1s);  // further polls fail
  REQUIRE(cluster.restart(0));
  // The get must not open the watcher's shard. A poll that waits for another program to open it takes at least 5 s.
  REQUIRE(ended(guest.get(key_of(0, 1024))) == "ok");
  CHECK(guest.loop().run_until([&] { return watcher.has_state; }, 3s));
}

TEST_CASE("Gets, puts and watches succeed while every answer takes longer than attempt_timeout") {
  Cluster cluster = start();
  cluster.seed("watched", "old");
  Guest watching{options_of(cluster.plain_url())};
  Watcher watcher{watching, "watched", {100ms}};
  REQUIRE(watching.loop().run_until([&] { return watcher.value == "old"; }));

  const Fault slow = cluster.delay(RetryOptions{}.attempt_timeout + 200ms);
  cluster.seed("watched", "new");
  Client client = made(create(watching.loop().loop(), options_of(cluster.plain_url() + "?timeout=12s")));
  const GetOutcome found;
  const PutOutcome written;
  client.get(key_of(0, 1024), found.callback());
  client.put(key_of(1, 1024), "value", written.callback());
  REQUIRE(watching.loop().run_until([&] { return found.came() && written.came(); }, 60s));
  CHECK(ended(found) == "ok");
  CHECK(ended(written) == "ok");
  cluster.seed("watched", "newer");
  CHECK(watching.loop().run_until([&] { return watcher.value == "newer"; }, 5s));
}

TEST_CASE("A watch reports a refused token as a get does") {
  Cluster cluster = start({.election = 5ms, .view_interval = 100ms});
  cluster.seed("key", "value");
  Guest guest{options_of(cluster.plain_url())};
  Watcher watcher{guest, "key"};  // its next poll comes after the end of the stream
  REQUIRE(guest.loop().run_until([&] { return watcher.value == "value"; }));
  REQUIRE(finds_shards(guest, 4));
  cluster.require_tokens(testing::RequiredTokens{{"secret"}});
  cluster.end_streams(0);
  REQUIRE(guest.loop().run_until([&] { return watcher.error.has_value(); }));
  const auto found = guest.get("key");
  REQUIRE(ended(found) == "unauthenticated");
  INFO(watcher.error->describe());
  CHECK(watcher.error->code == found.error().code);
  CHECK(watcher.error->cause == found.error().cause);
}

TEST_CASE("Small puts succeed while the polls of large values need more than the link carries") {
  Cluster cluster = start({.total_shards = 1});
  testing::Proxy proxy = testing::Proxy::start(cluster.addresses()[0]).value();
  Guest guest{options_of("norikv://" + proxy.address())};
  std::deque<Watcher> watchers;
  for (int i = 0; i < 24; ++i) {
    cluster.seed("large " + std::to_string(i), std::string(100'000, 'v'));
    watchers.emplace_back(guest, "large " + std::to_string(i), WatchOptions{200ms});
  }
  const auto has_value = [](const Watcher& each) { return !each.value.empty(); };
  REQUIRE(guest.loop().run_until([&] { return std::ranges::all_of(watchers, has_value); }, 30s));
  const Fault narrow = proxy.throttle(1'000'000);
  guest.loop().run_for(300ms);  // every poll is due
  for (const char* value : {"one", "two"}) CHECK(ended(guest.put("small", value)) == "ok");
}

TEST_CASE("Without views, the snapshots of all shards follow a put, and the next put follows them") {
  constexpr std::uint32_t shards = 16;
  Cluster cluster = start({.total_shards = shards, .commit_delay = true, .election = 5ms});
  Guest earlier{cluster};
  for (std::uint32_t shard = 0; shard < shards; ++shard) REQUIRE(earlier.get(key_of(shard, shards)));
  ClientOptions options = options_from_url(cluster.plain_url()).value();
  options.writes = each_write_mode();
  options.connection.watch_topology = false;
  Guest guest{options};
  guest->put("first", "value", {});
  const std::vector<Outcome<ShardInfo>> snapshots(shards);
  for (std::uint32_t shard = shards; shard-- > 0;) guest->admin().snapshot_shard(shard, snapshots[shard].callback());
  CHECK(ended(guest.put("second", "value")) == "ok");
  REQUIRE(guest.wait(snapshots));
  for (const auto& snapshot : snapshots) CHECK(ended(snapshot.result()) == "ok");
}

}  // namespace norikv::plain_url_test
