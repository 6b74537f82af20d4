#include "simulation/world.hpp"

#include <array>
#include <utility>

#include "simulation/service/properties.hpp"
#include "util/text.hpp"

// The service scenario: which situation a seed has, and what happens in it.
namespace norikv::simulation {
namespace {

using namespace std::chrono_literals;

enum class Situation : std::uint8_t { peak, cut_off, new_route, congestion, restart, freeze, losses, reads, snapshots };
constexpr std::array situation_names{"a peak",   "a node is cut off", "a new route", "congestion",    "a restart",
                                     "a freeze", "lost requests",     "many reads",  "many snapshots"};

FlowScenario draw_service(std::uint64_t seed, Situation situation, Dice& dice) {
  FlowScenario scenario;
  scenario.seed = seed;
  scenario.health = FlowScenario::Health::faulty;  // the properties say what must succeed
  testing::ClusterConfig& cluster = scenario.cluster;
  const bool has_one_node = situation == Situation::peak || situation == Situation::reads;
  const bool is_replicated = situation == Situation::cut_off || dice.chance(0.25);
  cluster.profile = is_replicated ? testing::Profile::replicated : testing::Profile::norikv;
  cluster.nodes = is_replicated && !has_one_node ? static_cast<std::uint32_t>(dice.between(3, 5)) : 1;
  cluster.total_shards = static_cast<std::uint32_t>(dice.between(1, 4));
  if (situation == Situation::cut_off) cluster.total_shards *= 16;
  if (situation == Situation::snapshots) cluster.total_shards *= 4;
  cluster.commit_delay = true;
  cluster.overlap_window = dice.up_to(2ms);
  scenario.latency = situation == Situation::reads ? 8ms + dice.up_to(4ms) : 100us + dice.up_to(2ms);
  scenario.jitter = dice.up_to(2ms);
  scenario.service_time = dice.up_to(100us);
  scenario.faults.broken_after = scenario.faults.vanished_before = scenario.faults.not_sent = 0.1;

  use_url(scenario, dice);
  ClientOptions& options = scenario.options;
  if (situation == Situation::reads) options.limits.in_flight_per_node = dice.between(8, 24);
  options.connection.watch_topology = dice.chance(situation == Situation::snapshots ? 0.5 : 0.85);
  if (!options.connection.watch_topology && seed % 2 == 1) {  // as with `shards=N`, which the manual advises then
    options.total_shards = cluster.total_shards;
  }
  if (options.connection.watch_topology && seed % 3 == 1) options.total_shards = cluster.total_shards;
  options.fail_fast = Dice{seed, 20}.chance(0.3);
  return scenario;
}

/// The server works at 70 % of its capacity, and gets twice its capacity for up to 2 s. No get then waits for as long
/// as half of its timeout, unless the client lengthens the queue.
void go_through_peak(Service& service, Dice& dice) {
  constexpr int capacity = gets_per_second * 10 / 7;
  service.servers().set_service_time(Duration{1s} / capacity);
  Work& gets = service.new_work("gets through a peak");
  const TimePoint began = service.now();
  service.start_steadily(gets, OperationKind::get, gets_per_second, 10s);
  service.start_steadily(gets, OperationKind::get, 2 * capacity - gets_per_second, 1s + dice.up_to(1s));
  service.await(gets);
  check_bounded_load(service, began);
  // If the shard count stays unknown, a get can wait for several others that might open its shard.
  const ClientOptions& options = service.scenario().options;
  const bool stays_unknown = !options.connection.watch_topology && !options.total_shards;
  constexpr std::size_t few = 5;  // of more than 1,000
  if (stays_unknown) gets.failed -= std::min(gets.timed_out_at_opening, few);
  service.expect_success(gets, "bounded-load");
  service.servers().set_service_time(service.scenario().service_time);
}

void interrupt_node(Service& service, Situation situation, std::size_t node, Duration time) {
  if (situation == Situation::freeze) {
    service.servers().freeze(node);
  } else {
    service.servers().stop(node);
    service.network().reset(node);
  }
  service.pass(time);
  if (situation == Situation::freeze)
    service.servers().thaw(node);
  else
    service.servers().restart(node);
}

/// Returns the conditions that hold afterwards.
FlowScenario disturb(Service& service, Situation situation, Dice& dice) {
  FlowScenario settled = service.scenario();
  if (situation == Situation::peak) {
    go_through_peak(service, dice);
    return settled;
  }
  Network& network = service.network();
  const Duration time = 1s + dice.up_to(situation == Situation::cut_off ? 12s : 7s);
  const std::size_t node = dice.below(settled.cluster.nodes);
  Work& work = service.new_work("the work during the trouble");
  service.start_steadily(work, OperationKind::get, gets_per_second, time);
  service.start_steadily(work, OperationKind::put, puts_per_second, time);
  if (situation == Situation::cut_off) {
    network.cut(node);
    service.pass(time);
    network.heal(node);
  } else if (situation == Situation::losses) {
    network.start_faults();
    service.pass(time);
    network.stop_faults();
  } else if (situation == Situation::congestion) {
    network.set_delay(settled.latency, 50ms + dice.up_to(150ms));
    service.pass(time);
    network.set_delay(settled.latency, settled.jitter);
  } else if (situation == Situation::new_route) {
    service.pass(time);
    settled.latency = 10ms + dice.up_to(dice.chance(0.7) ? 30ms : 90ms);
    settled.jitter = dice.up_to(settled.latency / 4);
    network.set_delay(settled.latency, settled.jitter);
    if (dice.chance(0.5)) network.reset(node);
  } else {
    interrupt_node(service, situation, node, time);
  }
  return settled;
}

void reconnect(Service& service) {
  for (std::size_t node = 0; node < service.scenario().cluster.nodes; ++node) service.network().reset(node);
  service.pass(time_to_recover);
}

void run_service(std::uint64_t seed, Tracing tracing, Report& report) {
  Dice dice{seed, 2000};
  const std::size_t index = seed % situation_names.size();
  const auto situation = static_cast<Situation>(index);
  Service service{draw_service(seed, situation, dice), tracing, report};
  report.scenario = fmt::format("service: {}, {}", situation_names[index], service.scenario().describe());
  service.warm_up();
  if (situation == Situation::reads) {
    check_progress_beside_reads(service);
  } else if (situation == Situation::snapshots) {
    check_progress_beside_snapshots(service, dice);
  } else {
    const TimePoint began = service.now();
    FlowScenario settled = disturb(service, situation, dice);
    service.trace()("the conditions have settled");
    // A client must also forget the trouble if it has nothing to do.
    const bool is_idle = !dice.chance(0.5);
    if (!is_idle) {
      Work& work = service.new_work("the work after the trouble");
      service.start_steadily(work, OperationKind::get, 20, time_to_recover);
      service.start_steadily(work, OperationKind::put, 5, time_to_recover);
    }
    service.pass(time_to_recover);
    // Without views, an opening that has vanished looks like a slow one, and a second opening could lose data.
    if (service.network().has_vanished_calls() && !settled.options.connection.watch_topology) service.pass(15min);
    check_bounded_load(service, began);
    Service fresh{std::move(settled), Tracing::off, report};
    fresh.warm_up();
    // Only requests can prove the shard count after a reconnect, so the new client must not have that proof either.
    const bool may_have_reconnected = situation != Situation::peak && situation != Situation::congestion;
    const bool has_lost_proof = service.has_uncertain_openings() && !fresh.has_uncertain_openings();
    if (is_idle && may_have_reconnected && has_lost_proof) reconnect(fresh);
    check_recovery(service, fresh);
  }
  service.close();
}

}  // namespace

Report run_service_seed(std::uint64_t seed, Tracing tracing) {
  Report report;
  report.violation = violation_of([&] { run_service(seed, tracing, report); });
  if (report.violation && tracing == Tracing::on) report.trace += "VIOLATION of " + report.violation->describe() + '\n';
  return report;
}

}  // namespace norikv::simulation
