#include "flow/world.hpp"
#include "support/write_modes.hpp"

// Peaks, outages and long routes, as a client with the defaults of a URL meets them.
namespace norikv::flow_disturbance_test {

using namespace norikv::flow_test;
using core::Effect;

namespace {

ClientOptions combining() {
  ClientOptions options = one_node();
  options.writes = test::pipelined_writes;
  options.writes.combine = true;
  return options;
}

/// Starts operations on new keys at even intervals, and counts those that fail.
struct Caller {
  void run(Effect effect, int count, Duration time) {
    for (int i = 0; i < count; ++i) {
      world.submit(effect, {std::to_string(key++), "value"}, 5s,
                   [this](const Error* error) { failed += error != nullptr ? 1 : 0; });
      world.run_for(time / count);
    }
  }

  World& world;
  int key = 0;
  int failed = 0;
};

Duration time_of_load(World& world, std::uint64_t entries) {
  const TimePoint start = world.now;
  CHECK(world.run(world.order(Effect::write, entries)).succeeded == entries);
  return world.now - start;
}

}  // namespace

TEST_CASE("A bulk load of combined writes does not queue behind reads") {
  const auto time_with = [](bool combine) {
    ClientOptions options = combining();
    options.writes.combine = combine;
    options.limits.in_flight_per_node = 16;
    World world{options};
    Store store{world};
    store.round_trip = [] { return Duration{20ms}; };
    std::function<void(const Error*)> read = [&](const Error*) { world.submit(Effect::read, {"1000", ""}, 5s, read); };
    for (int i = 0; i < 500; ++i) read(nullptr);
    return time_of_load(world, 60);
  };
  CHECK(time_with(true) < time_with(false) * 3 / 2);
}

TEST_CASE("A bulk load starts fast, but a single put during it is spaced from the other writes") {
  ClientOptions options = combining();
  options.total_shards = 1;
  World world{options};
  Store store{world};
  std::vector<TimePoint> sent;
  std::size_t single = 0;
  store.loses = [&](const std::string& key) {
    if (key == "9999") single = sent.size();
    sent.push_back(world.now);
    return false;
  };
  const Outcome load = world.start(world.order(Effect::write, 600));
  world.run_until([&] { return sent.size() >= 150; });
  CHECK(sent[149] - sent[148] < 2ms);
  world.submit(Effect::write, {"9999", "value"}, 5s, [](const Error* error) { CHECK(error == nullptr); });
  CHECK(world.finish(load));
  CHECK(sent.at(single) - sent.at(single - 1) > 3ms);
  CHECK(sent.at(single + 1) - sent.at(single) > 3ms);
}

TEST_CASE("A short peak does not keep a server overloaded") {
  World world{combining()};
  TimePoint free{};
  world.serve = [&](const Seen&) {
    free = std::max(free, world.now) + 5ms;
    return Service{free - world.now};
  };
  Caller caller{world};
  caller.run(Effect::read, 280, 2s);
  caller.run(Effect::read, 800, 2s);
  caller.run(Effect::read, 2100, 15s);
  CHECK(caller.failed == 0);
  CHECK(world.requests < 3180 * 105 / 100);
}

TEST_CASE("Reads that hang among prompt ones still get a second attempt") {
  World world{combining()};
  world.serve = [&](const Seen&) { return world.requests % 25 == 0 ? Service{std::nullopt} : Service{}; };
  Caller caller{world};
  caller.run(Effect::read, 3000, 6s);
  world.run_for(5s);
  CHECK(caller.failed == 0);
}

TEST_CASE("Reads that all hang get second attempts as long as those are answered promptly") {
  World world{combining()};
  Caller caller{world};
  caller.run(Effect::read, 20, 1s);
  world.serve = [&, last = world.requests + 100](const Seen&) {
    return world.requests <= last ? Service{std::nullopt} : Service{};
  };
  caller.run(Effect::read, 100, 1ms);
  world.run_for(5s);
  CHECK(caller.failed == 0);
}

TEST_CASE("After its route has become longer, a client writes as fast as a new one") {
  const Duration jitter = GENERATE(0ms, 60ms);
  const auto time_after = [&](int earlier_puts) {
    World world{combining()};
    Store store{world};
    Caller caller{world};
    caller.run(Effect::write, earlier_puts, 1s);
    store.round_trip = [&, random = util::Random{1}]() mutable { return 50ms + random.jitter(jitter + 1ms); };
    caller.run(Effect::write, earlier_puts * 40, 4s);
    world.run_for(1s);
    CHECK(caller.failed == 0);
    return time_of_load(world, 800);
  };
  CHECK(time_after(5) < time_after(0) * 5 / 4);
}

TEST_CASE("A distant bulk write that is lost for a whole timeout is still stored, and its repetitions are counted") {
  ClientOptions options = combining();
  options.writes.spacing = 100ms;  // so that the shard stores other entries all the time
  World world{options};
  Store store{world};
  store.round_trip = [] { return Duration{220ms}; };
  std::uint64_t losses = 0;
  store.loses = [&](const std::string& key) {
    if (key != "7" || losses == 9) return false;
    ++losses;
    return true;
  };
  CHECK(world.run(world.order(Effect::write, 400)).succeeded == 400);
  CHECK(world.session.counters().writes.lost_writes_repeated.value() >= losses - 1);  // the timeout interrupts one try
}

TEST_CASE("With fail_fast, writes behind a sent one and a get_many end at an outage, and a bulk write waits") {
  ClientOptions options = combining();
  options.writes.confirm = Confirm::never;
  options.fail_fast = true;
  World world{options};
  world.serve = [](const Seen& seen) { return Service{seen.method == wire::Method::put ? 900ms : 1ms}; };
  std::vector<std::string> ends;
  const auto note = [&](const Error* error) { ends.emplace_back(error == nullptr ? "ok" : to_string(error->code)); };
  world.submit(Effect::write, {"100", "sent"}, 5s, note);
  world.run_for(50ms);
  world.submit(Effect::write, {"100", "waiting"}, 5s, note);
  world.session.on_outage(test::address_of(0), {"No connection"}, world.now);
  world.run_for(1ms);
  world.submit(Effect::write, {"100", "new"}, 5s, note);
  const auto reads = world.start(world.order(Effect::read, 10'000));
  const auto writes = world.start(world.order(Effect::write, 10));
  world.run_for(1ms);
  CHECK(ends == std::vector<std::string>{"unavailable", "unavailable"});
  REQUIRE(reads->has_value());
  CHECK((*reads)->stopped->cause == ErrorCause::no_connection);

  world.session.on_outage_end(test::address_of(0), world.now);
  CHECK(world.finish(writes).succeeded == 10);
  CHECK(ends.back() == "ok");
}

TEST_CASE("With fail_fast, combined writes and a get_many wait for a prolonged doubt as long as one attempt takes") {
  ClientOptions options = combining();
  options.writes.confirm = Confirm::never;
  options.fail_fast = true;
  World world{options};
  world.serve = [](const Seen&) { return Service{std::nullopt}; };
  world.submit(Effect::write, {"100", "sent"}, 1h, [](const Error*) {});
  world.run_for(50ms);
  world.session.on_outage(test::address_of(0), {"No answer"}, world.now);
  for (int pause = 0; pause < 2; ++pause) {
    world.now += 1s;
    world.run_for(1ms);
  }
  std::optional<ErrorCode> code;
  world.submit(Effect::write, {"100", "waiting"}, 1h, [&](const Error* error) { code = error->code; });
  const auto reads = world.start(world.order(Effect::read, 10'000));
  world.run_for(990ms);
  CHECK((!code && !reads->has_value()));
  world.run_for(70ms);
  CHECK(code == ErrorCode::unavailable);
  REQUIRE(reads->has_value());
  CHECK((*reads)->stopped.value().code == ErrorCode::unavailable);
}

TEST_CASE("With fail_fast, a write does not end early because an older write of its key has waited long enough") {
  ClientOptions options = combining();
  options.fail_fast = true;
  World world{options};
  world.session.on_outage(test::address_of(0), {"No answer"}, world.now);
  for (int pause = 0; pause < 2; ++pause) {
    world.now += 1s;
    world.run_for(1ms);
  }
  std::vector<Duration> waits;
  for (int write = 0; write < 3; ++write) {
    world.submit(Effect::write, {"100", "value"}, 1h,
                 [&, began = world.now](const Error*) { waits.push_back(world.now - began); });
    world.run_for(300ms);
  }
  world.run_until([&] { return waits.size() == 3; });
  for (const Duration wait : waits) CHECK((wait >= 1s && wait <= 1s + core::Outages::doubt_step));
}

TEST_CASE("With fail_fast, a get_many that was sent whole waits for its answers") {
  ClientOptions options = combining();
  options.fail_fast = true;
  World world{options};
  REQUIRE(world.run(world.order(Effect::read, 4)).succeeded == 4);
  world.serve = [](const Seen&) { return Service{500ms}; };
  const auto reads = world.start(world.order(Effect::read, 2));
  world.run_for(50ms);
  world.session.on_outage(test::address_of(0), {"No answer"}, world.now);
  CHECK(world.finish(reads).succeeded == 2);
}

TEST_CASE("With fail_fast, a get_many ends at an outage if one of its keys still waits in the session") {
  ClientOptions options = combining();
  options.fail_fast = true;
  World world{options};
  REQUIRE(world.run(world.order(Effect::read, 4)).succeeded == 4);
  world.serve = [](const Seen&) { return Service{500ms}; };
  const auto reads = world.start(world.order(Effect::read, 4));  // a new link admits only three reads at once
  world.run_for(50ms);
  world.session.on_outage(test::address_of(0), {"No answer"}, world.now);
  world.run_for(1ms);
  REQUIRE(reads->has_value());
  CHECK((*reads)->succeeded == 0);
}

}  // namespace norikv::flow_disturbance_test
