#include "simulation/flow/scenario.hpp"

#include <algorithm>

#include <fmt/format.h>

#include "support/write_modes.hpp"
#include "util/text.hpp"

namespace norikv::simulation {
namespace {

using namespace std::chrono_literals;
using Health = FlowScenario::Health;

void draw_servers(FlowScenario& scenario, Dice& dice) {
  testing::ClusterConfig& cluster = scenario.cluster;
  const bool replicated = dice.chance(0.4);
  cluster.profile = replicated ? testing::Profile::replicated : testing::Profile::norikv;
  cluster.nodes = replicated ? static_cast<std::uint32_t>(dice.between(1, 3)) : 1;
  cluster.total_shards = static_cast<std::uint32_t>(dice.between(1, 4));
  cluster.commit_delay = dice.chance(0.6);
  cluster.election = 20ms + dice.up_to(300ms);
  cluster.overlap_window = dice.up_to(2ms);
  if (!replicated && dice.chance(0.3)) cluster.opening = dice.up_to(8s);
  scenario.latency = dice.up_to(2ms);
  scenario.jitter = dice.up_to(dice.chance(0.7) ? 3ms : 30ms);
}

void draw_options(FlowScenario& scenario, Dice& dice) {
  ClientOptions& options = scenario.options;
  for (std::size_t node = 0; node < scenario.cluster.nodes; ++node) options.nodes.push_back(address_of_node(node));
  options.total_shards = scenario.cluster.total_shards;
  if (dice.chance(0.4)) options.writes = dice.chance(0.7) ? test::ordered_writes : test::pipelined_writes;
  if (dice.chance(0.3)) options.writes.confirm = Confirm::automatic;
  if (dice.chance(0.3)) options.timeout = 3s + dice.up_to(2s);
  if (dice.chance(0.2)) options.limits.operations = dice.between(8, 40);
  if (dice.chance(0.2)) options.limits.in_flight_per_node = dice.between(8, 16);
  if (dice.chance(0.2)) options.limits.callbacks_per_turn = dice.between(1, 4);
}

// A bulk call has few large values, or many small ones, which keeps a run cheap.
void draw_sizes(FlowScenario& scenario, Dice& dice) {
  scenario.value_bytes = dice.below(100);
  scenario.entries = dice.chance(0.01) ? 10'000 : dice.chance(0.25) ? 150 : 24;
  if (scenario.entries > 1000 || scenario.health == Health::dies || dice.chance(0.5)) return;
  scenario.value_bytes = dice.between(2'000, dice.chance(0.5) ? 20'000 : 120'000);
  scenario.bytes_per_second = std::size_t{16'000} << dice.below(7);
  scenario.entries = std::clamp<std::size_t>(
      std::min<std::size_t>(scenario.bytes_per_second * 10, 1'200'000) / scenario.value_bytes, 4, scenario.entries);
}

// The client has no number, or a hint that is too large or too small.
void draw_wrong_shards(FlowScenario& scenario, Dice dice) {
  if (!dice.chance(0.3)) return;
  ClientOptions& options = scenario.options;
  if (dice.chance(0.4)) scenario.cluster.total_shards = static_cast<std::uint32_t>(dice.between(5, 20));
  options.total_shards = static_cast<std::uint32_t>(dice.between(1, dice.chance(0.5) ? 4 : 32));
  if (dice.chance(0.3)) options.total_shards.reset();
}

void draw_failures(Faults& faults, Dice& dice) {
  for (double* const rate : {&faults.not_sent, &faults.broken_before, &faults.broken_after, &faults.vanished_before,
                             &faults.vanished_after, &faults.scripted, &faults.commit_timeout, &faults.slow_answer}) {
    if (dice.chance(0.4)) *rate = static_cast<double>(dice.below(100)) / 1000;
  }
  for (Duration* const mean : {&faults.outage, &faults.reset, &faults.move}) {
    if (dice.chance(0.5)) *mean = 500ms + dice.up_to(4s);
  }
}

}  // namespace

FlowScenario draw_flow_scenario(std::uint64_t seed) {
  constexpr Health healths[] = {Health::healthy, Health::healthy, Health::healthy, Health::restarts,
                                Health::faulty,  Health::faulty,  Health::faulty,  Health::dies};
  FlowScenario scenario;
  scenario.seed = seed;
  Dice dice{seed, 1000};
  scenario.health = healths[dice.below(std::size(healths))];
  scenario.chaos = 200ms + dice.up_to(3s);
  draw_servers(scenario, dice);
  draw_options(scenario, dice);
  draw_wrong_shards(scenario, Dice{seed, 1005});
  draw_origin_of_options(scenario);
  draw_sizes(scenario, dice);
  if (scenario.health == Health::faulty) draw_failures(scenario.faults, dice);
  if (scenario.health != Health::dies && dice.chance(0.3)) scenario.longest_pause = dice.chance(0.5) ? 1s : 15s;
  scenario.closes_in_chaos = dice.chance(0.15);
  return scenario;
}

std::string FlowScenario::describe_flow() const {
  constexpr const char* healths[] = {"healthy", "one restart", "faulty", "dies"};
  return fmt::format("flow: {}, {}, values of {} bytes, {}, pauses of up to {}, timeout {}, {} operations",
                     healths[static_cast<std::size_t>(health)], describe(), value_bytes,
                     bytes_per_second == 0 ? "fast links" : fmt::format("{} bytes/s", bytes_per_second),
                     util::to_text(longest_pause), util::to_text(options.timeout), options.limits.operations);
}

}  // namespace norikv::simulation
