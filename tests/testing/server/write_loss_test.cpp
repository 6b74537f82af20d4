#include <cmath>
#include <vector>

#include "support/catch.hpp"
#include "testing/model/append_race.hpp"
#include "testing/model/model_world.hpp"

namespace norikv::write_loss_test {

// Compares the losses of profile norikv under WriteLoss::measured with those observed on the real server.
using namespace model_tests;

namespace {

ClusterConfig measured(std::uint64_t seed = 1) { return {.write_loss = WriteLoss::measured, .random_seed = seed}; }

/// Writes different keys of shard 0 at a fixed interval, and returns which writes were acknowledged but lost.
std::vector<int> lost_of_stream(const ClusterConfig& config, int count, Duration interval) {
  World world(config);
  std::vector<WriteTicket> tickets;
  for (int i = 0; i < count; ++i, world.pass(interval))
    tickets.push_back(world.begin(world.key_of(0, i % 100), std::to_string(i)));
  world.pass(1s);
  std::vector<int> lost;
  for (int i = 0; i < count; ++i) {
    const std::uint64_t before = world.model().lost_writes();
    REQUIRE(*world.poll(tickets[static_cast<std::size_t>(i)]));
    if (world.model().lost_writes() > before) lost.push_back(i);
  }
  CHECK(world.model().applied_writes(world.now()) == static_cast<std::uint64_t>(count) - lost.size());
  return lost;
}

}  // namespace

TEST_CASE("Of two writes to one shard one is lost as often as on the real server, by their interval") {
  const std::pair<Duration, int> measured_of_40[] = {{0us, 34}, {500us, 24}, {1ms, 20}, {2ms, 6}, {5ms, 1}, {10ms, 0}};
  constexpr int pairs = 20'000;
  AppendRace race(measured(), 7);
  TimePoint now{1h};
  for (const auto& [interval, of_40] : measured_of_40) {
    int lost = 0;
    for (int i = 0; i < pairs; ++i, now += 1s) {
      if (race.append(now) > now + interval) ++lost;
    }
    INFO(interval.count() << " ns apart: " << lost << " of " << pairs);
    CHECK(std::abs(static_cast<double>(lost) / pairs - of_40 / 40.) < 0.015);
  }
}

TEST_CASE("Of many writes to one shard as many are lost as on the real server, by their interval") {
  struct Row {
    Duration interval;
    double least;
    double most;
  };
  // Measured loss rates: 1, 1, 0.3, 2 and 9 %; in a burst, all but a few writes.
  for (const Row& row : {Row{11ms, 0, 0.01}, Row{6100us, 0, 0.03}, Row{3700us, 0, 0.02}, Row{2470us, 0.01, 0.05},
                         Row{1550us, 0.06, 0.15}, Row{50us, 0.9, 0.99}}) {
    const double lost = static_cast<double>(lost_of_stream(measured(), 5000, row.interval).size()) / 5000;
    INFO(row.interval.count() << " ns apart: " << lost);
    CHECK(lost >= row.least);
    CHECK(lost <= row.most);
  }
}

TEST_CASE("The same seed loses the same writes, another one others") {
  const std::vector<int> lost = lost_of_stream(measured(5), 500, 1ms);
  CHECK(lost == lost_of_stream(measured(5), 500, 1ms));
  CHECK(lost != lost_of_stream(measured(6), 500, 1ms));
}

TEST_CASE("No value comes back that a later write has replaced, however long each takes to be appended") {
  ClusterConfig config = measured();
  config.commit_delay = GENERATE(false, true);
  World world(config);
  const std::string key = world.key_of(0);
  int last = -1;
  for (int i = 0; i < 10'000; ++i, world.pass(1ms)) {
    (void)world.begin(key, std::to_string(i));
    const int seen = std::stoi(world.value(key).value_or("-1"));
    REQUIRE(seen >= last);
    last = seen;
  }
  world.pass(1s);
  CHECK(world.value(key) == "9999");
}

TEST_CASE("Profile replicated loses nothing, whatever the odds") {
  ClusterConfig config = measured();
  config.profile = Profile::replicated;
  CHECK(lost_of_stream(config, 500, 0ms).empty());
}

}  // namespace norikv::write_loss_test
