#include "flow/bulk.hpp"

#include "flow/world.hpp"
#include "util/make_error.hpp"
#include "util/random.hpp"

// What the result of a bulk call says.
namespace norikv::flow_test {

TEST_CASE("A failed entry is not listed once a later entry of its key is stored") {
  World world;
  world.serve = [](const Seen& seen) {
    return seen.value == "old" ? Service{1ms, test::status(7, "not now"), false} : Service{};
  };
  const BulkResult result = world.run(world.order({{"1", "old"}, {"2", "old"}, {"1", "new"}, {"1", "invalid"}}));
  CHECK(result.succeeded == 2);
  REQUIRE(result.failed.size() == 2);
  CHECK((result.failed[0].index == 1 && result.failed[1].index == 3));
}

TEST_CASE("A result whose failures were all superseded still has an error for its skipped entries") {
  flow::BulkTally tally;
  const std::uint64_t indices[] = {tally.take(), tally.take(), tally.take()};
  Error unknown = util::make_error(ErrorCode::unavailable, {});
  unknown.maybe_applied = true;
  tally.on_failed("a", {&indices[0], 1}, unknown);
  tally.on_skipped("b", {&indices[1], 1});
  tally.on_written("a", {&indices[2], 1});
  const BulkResult result = tally.take_result();
  REQUIRE_FALSE(result);
  CHECK((result.succeeded == 2 && result.failed.front().key == "b"));
  CHECK((result.error().code == ErrorCode::unavailable && !result.error().maybe_applied));
}

TEST_CASE("The error of a source stops a bulk call after the earlier entries are stored") {
  World world;
  flow::BulkOrder order = world.order(core::Effect::write, 3);
  order.next = [next = std::move(order.next)]() mutable -> Result<std::optional<KeyValue>> {
    if (auto entry = next(); *entry) return entry;
    return tl::make_unexpected(util::make_error(ErrorCode::data_loss, {}));
  };
  const BulkResult result = world.run(std::move(order));
  CHECK(result.succeeded == 3);
  REQUIRE(result.stopped);
  CHECK(result.stopped->code == ErrorCode::data_loss);
}

TEST_CASE("The result of a bulk call describes a sequential run, and writing its lists again completes it") {
  for (std::uint64_t seed = 1; seed <= 150; ++seed) {
    CAPTURE(seed);
    util::Random random{seed};
    ClientOptions options = one_node(3);
    options.timeout = 1s;
    options.limits.operations = 1 + random.below(100);
    options.writes.combine = seed % 3 == 0;
    World world{options};
    std::vector<KeyValue> entries(random.below(200));
    const std::uint64_t distinct = 1 + random.below(100);
    for (std::size_t index = 0; index < entries.size(); ++index)
      entries[index] = {std::to_string(random.below(distinct)),
                        random.below(30) == 0 ? "invalid" : std::to_string(index)};
    world.serve = [&](const Seen& seen) {
      const std::uint64_t fate = seen.method == wire::Method::put ? random.below(12) : 12;
      const Duration takes = random.jitter(random.below(50) == 0 ? 2s : 20ms);
      if (fate == 0) return Service{takes, test::status(7), false};
      return fate < 3 ? Service{takes, test::status(10), fate == 1} : Service{takes};
    };
    flow::BulkOrder order = world.order(entries);
    const std::uint64_t id = order.id;
    order.max_failures = 1 + random.below(150);
    const Outcome outcome = world.start(std::move(order));
    if (seed % 4 == 0) {
      world.run_for(random.jitter(200ms));
      world.flow.cancel(id, world.now);
    }
    const BulkResult result = world.finish(outcome);
    REQUIRE(world.admission.operations() == 0);

    std::map<std::uint64_t, bool> maybe;  // of the entries that have not succeeded
    for (const auto& it : result.failed) REQUIRE(maybe.emplace(it.index, it.error.maybe_applied).second);
    for (const auto& it : result.not_tried) REQUIRE(maybe.emplace(it.index, false).second);
    REQUIRE(result.succeeded + maybe.size() == (result.stopped ? result.taken : entries.size()));
    REQUIRE((!result || result.succeeded == entries.size()));
    std::map<std::string, std::set<std::string>> possible;  // the empty value stands for "missing"
    for (std::uint64_t index = 0; index < result.taken; ++index) {
      std::set<std::string>& values =
          possible.try_emplace(entries[index].first, std::set<std::string>{""}).first->second;
      if (!maybe.contains(index)) values.clear();
      if (!maybe.contains(index) || maybe[index]) values.insert(entries[index].second);
    }
    for (const auto& [key, values] : possible) REQUIRE(values.contains(world.stored[key]));

    std::vector<std::uint64_t> again;
    for (const auto& it : result.failed) again.push_back(it.index);
    for (const auto& it : result.not_tried) again.push_back(it.index);
    for (std::uint64_t index = result.taken; index < entries.size(); ++index) again.push_back(index);
    std::erase_if(world.stored, [](const auto& it) { return it.second.empty(); });
    std::map<std::string, std::string> wanted;
    for (const auto& [key, value] : entries) {
      if (value != "invalid") wanted[key] = value;
    }
    for (const std::uint64_t index : again) {
      if (entries[index].second != "invalid") world.stored[entries[index].first] = entries[index].second;
    }
    REQUIRE(world.stored == wanted);
  }
}

TEST_CASE("A call that stops because a shard drops writes does not say so of an interrupted entry's shard") {
  ClientOptions options = one_node();
  options.writes.confirm = Confirm::always;
  World world{options};
  world.serve = [](const Seen& seen) {
    if (seen.method == wire::Method::get) return Service{1ms, test::missing()};
    return seen.shard == 1 ? Service{50ms, test::written(1)} : Service{std::nullopt};
  };
  flow::BulkOrder order = world.order(core::Effect::write, 2);
  order.max_failures = 1;
  const BulkResult result = world.run(std::move(order));
  REQUIRE(result.failed.size() == 2);
  CHECK(result.failed[1].error.cause == ErrorCause::writes_dropped);
  CHECK(result.failed[0].error.shard == 0U);
  CHECK(result.failed[0].error.cause != ErrorCause::writes_dropped);
}

}  // namespace norikv::flow_test
