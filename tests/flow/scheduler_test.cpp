#include "flow/scheduler.hpp"

#include "flow/world.hpp"

// When waiting work starts, and when it is given up.
namespace norikv::flow_test {

using core::Effect;

// --- windows ---

TEST_CASE("A bulk call keeps a shard busy at any rate, with a short queue") {
  const int rate = GENERATE(5, 100, 500);
  World world{one_node(1)};
  world.serve = at_rate(world, rate);
  CHECK(world.run(world.order(Effect::write, std::uint64_t{10} * rate)));
  CHECK(world.elapsed() < 11500ms);
  CHECK(world.slowest_request < (rate == 5 ? 2200ms : 1000ms));
}

TEST_CASE("A bulk call fills a link of any speed, and sends each entry once") {
  const Effect effect = GENERATE(Effect::read, Effect::write);
  const double bytes_per_second = GENERATE(20e3, 1e6, 12.5e6);
  const std::size_t size = GENERATE(2'000, 100'000);
  World world{one_node(GENERATE(4U, 64U))};
  CAPTURE(effect, bytes_per_second, size, world.options.total_shards);
  world.bytes_per_second = bytes_per_second;
  world.value_size = [size](const auto&) { return size; };
  const std::size_t count = std::clamp<std::size_t>(static_cast<std::size_t>(5 * bytes_per_second) / size, 10, 600);
  CHECK(world.run(world.order(effect, count)));
  const std::size_t probes = world.session.counters().requests.probes.value();
  CHECK(world.requests == count + probes);
  const std::chrono::duration<double> needed{static_cast<double>(world.requests * size) / bytes_per_second};
  CHECK(world.elapsed() < needed * 1.1 + 500ms);
}

TEST_CASE("Large values that follow small ones are not sent again, although their window was too wide") {
  World world;
  world.bytes_per_second = 1e6;
  world.value_size = [](const std::string& key) { return std::stoi(key) < 2000 ? 10 : 100'000; };
  CHECK(world.run(world.order(Effect::read, 2300)));
  CHECK(world.slowest_request > 5s);
  CHECK(world.requests == 2300);
}

TEST_CASE("A single read whose transfer outlasts an attempt is not sent again, but keeps its timeout") {
  World world;
  world.bytes_per_second = GENERATE(30e3, 10e3);
  world.value_size = [](const auto&) { return 100'000; };
  std::optional<bool> succeeded;
  world.submit(Effect::read, {"0", ""}, 5s, [&](const Error* error) { succeeded = error == nullptr; });
  world.run_until([&] { return succeeded.has_value(); });
  CHECK(*succeeded == (world.bytes_per_second == 30e3));
  CHECK(world.elapsed() <= 5s);
  CHECK(world.requests == 1);
}

TEST_CASE("A bulk call regains its rate on a server that has become slow for good") {
  World world{one_node(1)};
  world.serve = [&](const Seen&) { return Service{world.elapsed() < 500ms ? 150ms : 1500ms}; };
  CHECK(world.run(world.order(Effect::write, 2000)));
  CHECK(world.elapsed() < 45s);
}

TEST_CASE("Bulk calls use a quarter of the client, and read their sources only a little ahead") {
  ClientOptions options = one_node(64);
  options.limits.operations = 400;
  World world{options};
  world.serve = [](const Seen&) { return Service{150ms}; };
  const std::size_t size = GENERATE(10, 100'000);
  world.value_size = [size](const auto&) { return size; };
  flow::BulkOrder order = world.order(Effect::write, size == 10 ? 5000 : 200);
  std::uint64_t taken = 0, ended = 0, max_ahead = 0;
  order.next = [&, next = std::move(order.next)]() mutable {
    max_ahead = std::max(max_ahead, ++taken - ended);
    return next();
  };
  order.progress = [&](const BulkProgress& progress) { ended = progress.succeeded; };
  const BulkResult result = world.run(std::move(order));
  CHECK(result);
  CHECK(world.max_in_flight <= 100);
  const std::size_t ahead = std::min(flow::Bulk::entries_ahead, flow::Bulk::bytes_ahead / size + 1);
  CHECK(max_ahead >= ahead);
  CHECK(max_ahead <= ahead + world.max_in_flight);  // the progress is reported after the source was read
}

// --- fairness ---

TEST_CASE("Many small bulk calls keep the shards busy at any rate, with short queues") {
  const std::size_t calls = GENERATE(100, 800);
  const int rate = GENERATE(20, 500);
  World world;
  world.serve = at_rate(world, rate);
  std::vector<Outcome> outcomes;
  for (std::size_t call = 0; call < calls; ++call)
    outcomes.push_back(world.start(world.order({{std::to_string(2 * call), ""}, {std::to_string(2 * call + 1), ""}})));
  for (const Outcome& outcome : outcomes) REQUIRE(world.finish(outcome));
  CHECK(world.slowest_request < 1500ms);
  CHECK(world.elapsed() < Duration{1s} * calls / 2 / rate + 1500ms);
}

TEST_CASE("A small bulk call does not wait for endless ones, and idle sources take nothing from it") {
  World world{one_node(1)};
  world.serve = at_rate(world, 200);
  const bool idle = GENERATE(false, true);
  for (int other = 0; other < 40; ++other) {
    flow::BulkOrder order = world.order(Effect::write, 0);
    if (idle) order.ask = [] {};
    order.next = [next = other * 1'000'000]() mutable { return KeyValue{std::to_string(next++), ""}; };
    world.start(std::move(order));
  }
  world.run_for(500ms);
  CHECK(world.run(world.order(Effect::write, idle ? 400 : 2)));
  CHECK(world.elapsed() < 3500ms);
}

TEST_CASE("A producer that follows has_room and a bulk call both make progress") {
  ClientOptions options = one_node();
  options.limits.operations = GENERATE(1, 64);
  const std::size_t wanted = GENERATE(1, 64);
  World world{options};
  world.serve = [](const Seen&) { return Service{10ms}; };
  int read = 0;
  bool waits = false;
  std::function<void()> fill = [&] {
    while (world.admission.has_room()) {
      world.submit(Effect::read, {"0", ""}, 5s, [&](const Error*) {
        ++read;
        fill();
      });
    }
    if (std::exchange(waits, true)) return;
    world.flow.waiters().add(wanted, std::nullopt, [&](const Result<void>&) {
      waits = false;
      fill();
    });
  };
  fill();
  CHECK(world.run(world.order(Effect::write, 200)));
  CHECK(read >= 100);
  CHECK(world.elapsed() < (options.limits.operations == 1 ? 7s : 1s));
}

TEST_CASE("Bulk writes do not time out behind reads that queue for the slots of a node") {
  ClientOptions options = one_node();
  options.limits.in_flight_per_node = 8;
  World world{options};
  world.serve = [](const Seen&) { return Service{100ms}; };
  for (int i = 0; i < 800; ++i) world.submit(Effect::read, {"0", ""}, 60s, [](const Error*) {});
  world.run_for(500ms);
  CHECK(world.run(world.order({{"0", ""}, {"4", ""}, {"8", ""}})));
  CHECK(world.elapsed() < 1500ms);
}

TEST_CASE("A waiter for the whole client is woken beside an endless bulk call, which then goes on") {
  World world;
  world.serve = at_rate(world, 100);
  world.start(world.order(Effect::write, UINT64_MAX));
  world.run_for(1s);
  bool woken = false;
  world.flow.waiters().add(SIZE_MAX, std::nullopt,
                           [&](const Result<void>&) { woken = world.admission.operations() == 0; });
  world.run_for(1500ms);
  CHECK(woken);
  CHECK(world.admission.operations() > 0);
}

TEST_CASE("A waiter for the whole client does not stop a bulk call while a job hangs") {
  World world;
  world.serve = [](const Seen& seen) { return seen.shard == 0 ? Service{std::nullopt} : Service{100ms}; };
  world.start(world.order(Effect::write, 3000));
  world.run_for(10ms);
  world.flow.waiters().add(SIZE_MAX, std::nullopt, [](const Result<void>&) {});
  world.run_for(3s);
  CHECK(world.stored.size() > 500);
}

TEST_CASE("A bulk read goes on while a bulk write waits in a client that is full of writes") {
  ClientOptions options = one_node();
  options.limits.operations = 16;
  World world{options};
  world.serve = [](const Seen& seen) { return seen.method == wire::Method::put ? Service{std::nullopt} : Service{}; };
  for (int i = 0; i < 16; ++i) world.submit(Effect::write, {std::to_string(i), ""}, 60s, [](const Error*) {});
  world.start(world.order(Effect::write, 3));
  CHECK(world.run(world.order(Effect::read, 100)));
  CHECK(world.elapsed() < 1s);
}

TEST_CASE("A source that computes leaves the loop responsive") {
  World world;
  flow::BulkOrder order = world.order(Effect::write, 1000);
  order.next = [&, next = std::move(order.next)]() mutable {
    world.now += 10ms;
    return next();
  };
  const BulkResult result = world.run(std::move(order));
  CHECK(result);
  CHECK(world.longest_turn <= 20ms);
  CHECK(world.elapsed() < 10500ms);
}

TEST_CASE("A step takes no more entries than a turn completes") {
  World world;
  flow::BulkOrder order = world.order(Effect::write, 0);
  std::size_t taken = 0;
  order.next = [&] {
    ++taken;
    return KeyValue{"0", "invalid"};
  };
  world.start(std::move(order));
  world.run_until([] { return true; });
  CHECK(taken == flow::Scheduler::jobs_per_turn);
}

// --- stalls ---

TEST_CASE("Bulk calls end about one timeout after the cluster has died") {
  const Duration dies = GENERATE(0ms, 700ms);
  World world{one_node(GENERATE(4U, 256U))};
  world.serve = [&](const Seen&) { return world.elapsed() + 150ms < dies ? Service{150ms} : Service{std::nullopt}; };
  const Outcome endless = world.start(world.order(GENERATE(Effect::read, Effect::write), 100'000));
  std::vector<Outcome> small;
  small.reserve(100);
  world.run_for(dies);
  for (int call = 0; call < 100; ++call) small.push_back(world.start(world.order({{std::to_string(call), ""}})));
  const BulkResult result = world.finish(endless);
  REQUIRE(result.stopped);
  CHECK(result.stopped->code == ErrorCode::deadline_exceeded);
  for (const Outcome& outcome : small) CHECK_FALSE(world.finish(outcome));
  CHECK(world.elapsed() - dies > 4s);
  CHECK(world.elapsed() - dies < 5200ms);
}

TEST_CASE("A dead shard does not keep a bulk call from the others") {
  const Effect effect = GENERATE(Effect::read, Effect::write);
  const std::size_t size = GENERATE(10, 100'000), count = size == 10 ? 10'000 : 300;
  World world{one_node(2)};
  world.value_size = [size](const auto&) { return size; };
  world.serve = [](const Seen& seen) { return seen.shard == 1 ? Service{} : Service{std::nullopt}; };
  const BulkResult result = world.run(world.order(effect, count));
  CAPTURE(effect, size);
  CHECK(result.succeeded == count / 2);
  CHECK_FALSE(result);
  CHECK_FALSE(result.stopped);
  CHECK(world.elapsed() < 7s);
}

TEST_CASE("A key that hangs fails after its timeout, although large values move on a fast link") {
  World world;
  world.bytes_per_second = 1e8;
  world.value_size = [](const auto&) { return 100'000; };
  world.serve = [](const Seen& seen) { return seen.key == "40" ? Service{std::nullopt} : Service{}; };
  flow::BulkOrder order = world.order(Effect::write, UINT64_MAX);
  order.next = [next = 0]() mutable {
    ++next;
    return KeyValue{std::to_string(next == 40 ? 40 : 100 + next % 64), std::string(100'000, 'v')};
  };
  order.max_failures = 1;
  order.timeout = 500ms;
  const BulkResult result = world.run(std::move(order));
  CHECK(result.failed.front().key == "40");
  CHECK(world.elapsed() < 700ms);
}

TEST_CASE("A bulk call completes although its process was suspended") {
  ClientOptions options = one_node();
  options.writes.combine = GENERATE(false, true);
  World world{options};
  world.serve = at_rate(world, 200);
  const Outcome outcome = world.start(world.order(GENERATE(Effect::read, Effect::write), 1000));
  world.run_for(500ms);
  world.now += GENERATE(7s, 1000s);
  CHECK(world.finish(outcome));
  CHECK(world.requests == 1000 + world.session.counters().requests.probes.value());
}

TEST_CASE("A bulk call waits for the opening of a shard while the node sends views, for at most a minute") {
  ClientOptions options = one_node();
  options.connection.watch_topology = true;
  World world{options};
  const auto [views, opening] = GENERATE(std::pair{true, 30s}, std::pair{false, 30s}, std::pair{true, 300s});
  if (views) world.send_views();
  world.serve = [&, opening = opening](const Seen& seen) {
    return seen.shard == 2 && world.elapsed() < opening ? Service{opening - world.elapsed()} : Service{};
  };
  const BulkResult result = world.run(world.order(Effect::write, 400));
  CHECK(result.succeeded == (views && opening == 30s ? 400 : 300));
  CHECK(world.elapsed() < (!views ? 6s : opening == 30s ? 31s : 66s));
}

TEST_CASE("A bulk call waits for a slot while the openings of other shards hold all slots") {
  ClientOptions options = one_node(8);
  options.connection.watch_topology = true;
  options.limits.in_flight_per_node = 2;
  World world{options};
  world.send_views();
  world.serve = [&](const Seen& seen) {
    return seen.shard > 0 && world.elapsed() < 20s ? Service{20s - world.elapsed()} : Service{};
  };
  for (const char* key : {"6", "7"}) world.submit(Effect::read, {key, ""}, 1s, [](const Error*) {});
  CHECK(world.run(world.order(Effect::write, 4)).succeeded == 4);
}

TEST_CASE("A bulk call waits for an open shard while the opening of another one blocks the node") {
  ClientOptions options = one_node(2);
  options.connection.watch_topology = true;
  World world{options};
  world.send_views();
  world.serve = [&](const Seen&) { return world.elapsed() < 20s ? Service{20s - world.elapsed()} : Service{}; };
  world.submit(Effect::read, {"1", ""}, 1s, [](const Error*) {});
  CHECK(world.run(world.order(GENERATE(Effect::read, Effect::write), 20)).succeeded == 20);
}

TEST_CASE("An outage that is shorter than the timeout fails no entry") {
  World world;
  auto healthy = at_rate(world, 100);
  world.serve = [&](const Seen& seen) {
    const Duration time = world.elapsed();
    const Service service = healthy(seen);
    return time > 1s && time < 5600ms ? Service{5600ms - time + *service.takes} : service;
  };
  CHECK(world.run(world.order(GENERATE(Effect::read, Effect::write), 2000)));
}

TEST_CASE("A bulk call in a client that stays full ends with overloaded after one timeout") {
  ClientOptions options = one_node();
  options.limits.operations = 4;
  World world{options};
  world.serve = [](const Seen&) { return Service{std::nullopt}; };
  for (int i = 0; i < 4; ++i) world.submit(Effect::read, {"0", ""}, 60s, [](const Error*) {});
  const BulkResult result = world.run(world.order(Effect::write, 3));
  REQUIRE(result.stopped);
  CHECK(result.stopped->code == ErrorCode::overloaded);
  CHECK(result.not_tried.size() == 3);
  CHECK((world.elapsed() >= 5s && world.elapsed() < 5100ms));
}

// The entries start with the rest of their timeout, so their shard has been silent for less than a timeout when they
// fail. The source has no other entry waiting then.
TEST_CASE("A bulk call on a dead cluster stops after one timeout, although a full client has delayed its entries") {
  ClientOptions options = one_node();
  options.limits.operations = 8;
  World world{options};
  world.serve = [](const Seen&) { return Service{std::nullopt}; };
  for (int i = 0; i < 8; ++i) world.submit(Effect::write, {std::to_string(i), ""}, 2s, [](const Error*) {});
  flow::BulkOrder order = world.order({{"100", ""}});
  order.ask = [] {};
  const BulkResult result = world.run(std::move(order));
  CHECK(result.stopped.value().code == ErrorCode::deadline_exceeded);
  CHECK(world.elapsed() < 5500ms);
}

}  // namespace norikv::flow_test
