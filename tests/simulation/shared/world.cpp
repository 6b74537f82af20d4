#include "simulation/world.hpp"

#include <array>
#include <utility>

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
  denied_reader,
};
constexpr std::array situation_names{"a first start",  "restarts",       "failing clients",
                                     "a dead holder",  "short timeouts", "a lone program",
                                     "an open server", "a counter",      "a denied reader"};

Situation situation_of(std::uint64_t seed) {
  constexpr std::uint64_t parts = 8;
  const auto situation = static_cast<Situation>(seed % parts);
  // These two have few variations, so they share their part of the seeds.
  return situation == Situation::short_timeouts && seed / parts % 2 == 1 ? Situation::denied_reader : situation;
}

Duration draw_opening(Situation situation, Dice& dice) {
  constexpr Duration shortest = 50ms;
  // After SIGKILL the real server needs this time for any shard.
  if (situation == Situation::dead_holder) return shortest + dice.up_to(700ms - shortest);
  const bool is_crowd = situation <= Situation::failing_clients;
  if (!is_crowd || dice.chance(0.6)) return shortest + dice.up_to(quick_opening - shortest);
  // A sound log can need more than a minute.
  return shortest + dice.up_to(dice.chance(0.85) ? 4s : 90s);
}

Scenario draw_shared(std::uint64_t seed, Situation situation, Dice& dice) {
  constexpr std::array<std::uint32_t, 5> numbers{4, 7, 16, 32, 1024};
  Scenario scenario;
  scenario.seed = seed;
  scenario.options.nodes = {address_of_node(0)};
  testing::ClusterConfig& cluster = scenario.cluster;
  const bool is_small = situation == Situation::open_server || situation == Situation::denied_reader;
  cluster.total_shards = numbers.at(dice.below(is_small ? 4 : 5));
  cluster.commit_delay = true;
  cluster.election = 150ms + dice.up_to(250ms);
  cluster.opening = draw_opening(situation, dice);
  cluster.overlap_window = dice.up_to(3ms);
  if (dice.chance(0.5)) cluster.write_loss = testing::WriteLoss::measured;
  cluster.random_seed = seed;
  const bool is_near = situation == Situation::lone || dice.chance(0.5);
  scenario.latency = is_near ? dice.up_to(500us) : dice.chance(0.5) ? Duration{48ms} : dice.up_to(48ms);
  scenario.jitter = dice.up_to(2ms);
  scenario.stays = situation != Situation::denied_reader && Dice{seed, 3002}.chance(0.5);
  return scenario;
}

void run_shared(std::uint64_t seed, Tracing tracing, SharedDefect defect, Report& report) {
  Dice dice{seed, 3000};
  const Situation situation = situation_of(seed);
  Scenario scenario = draw_shared(seed, situation, dice);
  scenario.has_private_own_keys = defect == SharedDefect::private_own_keys;
  scenario.awaits_openings = defect != SharedDefect::cancels_openings;
  report.scenario = fmt::format("shared: {}, {} shards that open in {}, latency {} + {}{}",
                                situation_names.at(std::to_underlying(situation)), scenario.cluster.total_shards,
                                util::to_text(scenario.cluster.opening), util::to_text(scenario.latency),
                                util::to_text(scenario.jitter), scenario.stays ? ", programs that stay" : "");
  Deployment deployment{scenario, tracing, report};
  const bool may_have_history =
      situation != Situation::lone && situation != Situation::open_server && situation != Situation::denied_reader;
  if (may_have_history && dice.chance(0.5)) deployment.add_history(dice);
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
    case Situation::denied_reader:
      return run_denied_reader(deployment, dice);
    case Situation::lone:
      scenario.has_private_own_keys = true;
      Deployment reference{scenario, Tracing::off, report};
      return run_lone_program(deployment, reference, dice);
  }
}

}  // namespace

Report run_shared_seed(std::uint64_t seed, Tracing tracing, SharedDefect defect) {
  Report report;
  report.violation = violation_of([&] { run_shared(seed, tracing, defect, report); });
  if (report.violation && tracing == Tracing::on) report.trace += "VIOLATION of " + report.violation->describe() + '\n';
  return report;
}

}  // namespace norikv::simulation
