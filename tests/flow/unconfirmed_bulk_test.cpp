#include "flow/world.hpp"

// Bulk calls of a client with `confirm=never&writes=ordered`, which would not notice a collision of its writes.
namespace norikv::flow_unconfirmed_bulk_test {

using namespace norikv::flow_test;

namespace {

constexpr Duration commit = 150ms;

ClientOptions ordered_and_unconfirmed() {
  ClientOptions options = test::nodes(1);
  options.total_shards = 4;
  return options;
}

}  // namespace

TEST_CASE("Without confirmation, ordered bulk writes overlap with no other write of their shard") {
  World world{ordered_and_unconfirmed()};
  world.orders_by_key = false;
  std::map<std::uint32_t, TimePoint> busy_until;
  int overlaps = 0;
  world.serve = [&](const Seen& seen) {
    if (seen.method != wire::Method::put) return Service{};
    if (std::exchange(busy_until[seen.shard], world.now + commit) > world.now) ++overlaps;
    return Service{commit};
  };
  const Outcome outcome = world.start(world.order(core::Effect::write, 400));
  world.run_for(5s);
  // A single write waits for one entry at most.
  bool has_succeeded = false;
  world.submit(core::Effect::write, {"1000", "v"}, 1s, [&](const Error* error) { has_succeeded = error == nullptr; });
  CHECK(world.finish(outcome).succeeded == 400);
  CHECK((overlaps == 0 && has_succeeded));
  CHECK(world.elapsed() < 105 * commit);  // The four shards work in parallel.
}

TEST_CASE("While the number of shards is unknown, such a client has one bulk write in flight") {
  ClientOptions options = ordered_and_unconfirmed();
  options.total_shards.reset();
  options.pin_shards = false;
  options.connection.watch_topology = true;
  World world{options};
  world.serve = [](const Seen& seen) { return Service{seen.method == wire::Method::put ? commit : 1ms}; };
  world.start(world.order(core::Effect::write, 400));
  world.run_for(1s);
  REQUIRE(world.session.shard_knowledge().is_count_unknown());
  CHECK((!world.stored.empty() && world.stored.size() <= 1s / commit + 1));
}

}  // namespace norikv::flow_unconfirmed_bulk_test
