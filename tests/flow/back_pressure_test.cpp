#include "flow/world.hpp"
#include "support/write_modes.hpp"

// A producer that follows `has_room`, on fast and slow loops.
namespace norikv::flow_back_pressure_test {

using namespace norikv::flow_test;

namespace {

ClientOptions with_writes(WriteOptions writes, std::uint32_t shards = 4, Duration timeout = 5s) {
  ClientOptions options = one_node(shards);
  options.writes = writes;
  options.timeout = timeout;
  return options;
}

struct Producer {
  explicit Producer(ClientOptions options) : world(std::move(options)) {}

  /// Writes new keys while there is room, and returns how many were stored in that time.
  int run_for(Duration time) {
    const int before = stored;
    is_producing = true;
    produce();
    world.run_for(time);
    return stored - before;
  }
  void produce() {
    const auto on_end = [this](const Error* error) {
      ++(error == nullptr ? stored : failed);
      produce();
    };
    while (is_producing && world.admission.has_room())
      world.submit(core::Effect::write, {std::to_string(next++), "value"}, world.options.timeout, on_end);
  }
  void drain() {
    is_producing = false;
    world.run_until([this] { return stored + failed == next; });
  }
  void freeze_server_for(Duration time) {
    store.round_trip = [this, end = world.now + time] { return std::max<Duration>(end - world.now, 2ms); };
  }

  World world;
  Store store{world};
  bool is_producing = false;
  int next = 0, stored = 0, failed = 0;
};

}  // namespace

TEST_CASE("No write fails on a slow loop if the producer follows has_room") {
  const auto [tick, timeout] = GENERATE(table<Duration, Duration>({{16ms, 1s}, {50ms, 2s}, {100ms, 5s}}));
  CAPTURE(tick / 1ms);
  Producer producer{with_writes(test::pipelined_writes, 4, timeout)};
  producer.world.tick = tick;
  constexpr int ticks = 300;
  // The second burst finds a high permitted rate, so the client must remember the achieved one.
  for (int burst = 0; burst < 2; ++burst) {
    CHECK(producer.run_for(ticks * tick) > 4 * ticks * 9 / 10);  // Each shard takes one write in a tick.
    producer.drain();
    producer.world.run_for(10s);
  }
  CHECK(producer.failed == 0);
}

TEST_CASE("Of ordered writes on a slow loop, only those fail that were queued before the first one ended") {
  Producer producer{with_writes(test::ordered_writes)};
  producer.world.orders_by_key = false;
  producer.world.tick = 200ms;
  producer.run_for(6s);
  producer.drain();
  const int failed_at_first = producer.failed;
  CHECK(producer.run_for(60s) > 4 * 90);  // A write takes three ticks.
  producer.drain();
  CHECK(producer.failed == failed_at_first);
}

TEST_CASE("A producer on a fast loop is soon as fast as before a disturbance") {
  Producer producer{with_writes(test::pipelined_writes, 1)};
  producer.run_for(5s);  // The permitted rate reaches its maximum.
  const int before = producer.run_for(500ms);
  SECTION("a slow phase") {
    producer.world.tick = 500ms;
    producer.run_for(20s);
    producer.world.tick = 0ms;
  }
  SECTION("a pause") { producer.world.now += 2s; }
  SECTION("idle time") {
    producer.drain();
    producer.world.run_for(1min);
  }
  SECTION("a frozen server") {
    producer.freeze_server_for(3s);
    producer.run_for(3s);
  }
  producer.run_for(1s);
  CHECK(producer.run_for(500ms) >= before * 9 / 10);
}

TEST_CASE("has_room admits bursts in which most writes end at their first read") {
  using Kind = core::Conditional::Kind;
  const Kind kind = GENERATE(Kind::update, Kind::absent);
  CAPTURE(kind);
  World world{with_writes(test::pipelined_writes, 1)};
  Store store{world};
  const auto store_if_missing = [](const std::optional<Entry>& found) {
    return found ? Change::keep() : Change::store("value");
  };
  constexpr int bursts = 20, burst_size = 15;
  int refused = 0;
  for (int burst = 0; burst < bursts; ++burst) {
    for (int i = 0; i < burst_size; ++i) {
      const std::string key = std::to_string(burst * burst_size + i);
      if (i > 0) store.entries[key] = test::found("old");
      if (world.admission.has_room())
        world.submit({kind, key, store_if_missing});
      else
        ++refused;
    }
    world.run_for(150ms);
  }
  CHECK(refused == 0);
  CHECK(world.stored.size() == bursts);
}

TEST_CASE("A slow write for which no other write has waited does not limit the next burst") {
  const auto admitted_after = [](Duration pause) {
    Producer producer{with_writes(test::ordered_writes, 1)};
    World& world = producer.world;
    world.orders_by_key = false;
    producer.freeze_server_for(pause);
    world.submit(core::Effect::write, {"1000", "value"}, 5s, [](const Error* error) { CHECK(error == nullptr); });
    world.run_for(10s);
    producer.run_for(0s);
    return producer.next;
  };
  CHECK(admitted_after(1200ms) == admitted_after(0ms));
}

TEST_CASE("On a slow loop, later writes do not overtake one that waits for its send interval") {
  Producer producer{with_writes(test::pipelined_writes, 1)};
  producer.world.tick = 50ms;
  producer.run_for(1s);
  // The first read of one write takes a tick longer, so that two writes become ready in the same tick.
  std::vector<int> sent;
  bool is_delayed = false;
  producer.world.serve = [&, serve = producer.world.serve](const Seen& seen) {
    Service service = serve(seen);
    if (seen.method == wire::Method::put)
      sent.push_back(std::stoi(seen.key));
    else if (!producer.store.entries.contains(seen.key) && !std::exchange(is_delayed, true))
      service.takes = 51ms;
    return service;
  };
  producer.run_for(2s);
  CHECK(sent.size() >= 2s / 50ms - 1);
  producer.drain();
  CHECK(std::ranges::is_sorted(sent));
}

}  // namespace norikv::flow_back_pressure_test
