#include "simulation/world.hpp"

#include <array>

#include "simulation/shared/situations.hpp"
#include "util/text.hpp"

// The shared scenario: which server and which situation a seed has.
namespace norikv::simulation {
namespace {

using namespace std::chrono_literals;

enum class Situation : std::uint8_t {
  first_start,
  restarts,
  failing_clients,
  dead_holder,
  short_timeouts,
  lone,
  open_server,
  counter,
};
constexpr std::array situation_names{"a first start",  "restarts",       "failing clients", "a dead holder",
                                     "short timeouts", "a lone program", "an open server",  "a counter"};

Duration draw_opening(Situation situation, Dice& dice) {
  constexpr Duration shortest = 50ms;
  // After SIGKILL the real server needs this time for any shard.
  if (situation == Situation::dead_holder) return shortest + dice.up_to(700ms - shortest);
  const bool is_crowd = situation <= Situation::failing_clients;
  if (!is_crowd || dice.chance(0.6)) return shortest + dice.up_to(quick_opening - shortest);
  // The client gives an opening up after a minute, which includes the way to the server.
  return shortest + dice.up_to(dice.chance(0.85) ? 4s : 59s);
}

Scenario draw_shared(std::uint64_t seed, Situation situation, Dice& dice) {
  constexpr std::array<std::uint32_t, 5> numbers{4, 7, 16, 32, 1024};
  Scenario scenario;
  scenario.seed = seed;
  scenario.options.nodes = {address_of_node(0)};
  testing::ClusterConfig& cluster = scenario.cluster;
  cluster.total_shards = numbers.at(dice.below(situation == Situation::open_server ? 4 : 5));
  cluster.commit_delay = true;
  cluster.election = 150ms + dice.up_to(250ms);
  cluster.opening = draw_opening(situation, dice);
  cluster.overlap_window = dice.up_to(3ms);
  if (dice.chance(0.5)) cluster.write_loss = testing::WriteLoss::measured;
  cluster.random_seed = seed;
  const bool is_near = situation == Situation::lone || dice.chance(0.5);
  scenario.latency = is_near ? dice.up_to(500us) : dice.chance(0.5) ? Duration{48ms} : dice.up_to(48ms);
  scenario.jitter = dice.up_to(2ms);
  return scenario;
}

void run_shared(std::uint64_t seed, Tracing tracing, core::OwnKeys own_keys, Report& report) {
  Dice dice{seed, 3000};
  const std::size_t index = seed % situation_names.size();
  const auto situation = static_cast<Situation>(index);
  Scenario scenario = draw_shared(seed, situation, dice);
  scenario.own_keys = own_keys;
  report.scenario = fmt::format("shared: {}, {} shards that open in {}, latency {} + {}", situation_names[index],
                                scenario.cluster.total_shards, util::to_text(scenario.cluster.opening),
                                util::to_text(scenario.latency), util::to_text(scenario.jitter));
  Deployment deployment{scenario, tracing, report};
  if (situation != Situation::lone && situation != Situation::open_server && dice.chance(0.5))
    deployment.add_history(dice);
  switch (situation) {
    case Situation::first_start:
      return run_crowd(deployment, Trouble::none, dice);
    case Situation::restarts:
      return run_crowd(deployment, Trouble::restarts, dice);
    case Situation::failing_clients:
      return run_crowd(deployment, Trouble::failing_clients, dice);
    case Situation::dead_holder:
      return run_dead_holder(deployment, dice);
    case Situation::short_timeouts:
      return run_short_timeouts(deployment, dice);
    case Situation::open_server:
      return run_open_server(deployment, dice);
    case Situation::counter:
      return run_counter(deployment, dice);
    case Situation::lone:
      scenario.own_keys = core::OwnKeys::unused;
      Deployment reference{scenario, Tracing::off, report};
      return run_lone_program(deployment, reference, dice);
  }
}

}  // namespace

Report run_shared_seed(std::uint64_t seed, Tracing tracing, core::OwnKeys own_keys) {
  Report report;
  report.violation = violation_of([&] { run_shared(seed, tracing, own_keys, report); });
  if (report.violation && tracing == Tracing::on) report.trace += "VIOLATION of " + report.violation->describe() + '\n';
  return report;
}

}  // namespace norikv::simulation
