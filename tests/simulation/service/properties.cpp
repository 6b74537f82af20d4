#include "simulation/service/properties.hpp"

#include <algorithm>
#include <map>
#include <utility>
#include <vector>

#include "util/text.hpp"

namespace norikv::simulation {
namespace {

using namespace std::chrono_literals;

/// In any t seconds there may be `burst + t * per_second` requests.
struct Allowance {
  double burst = 0, per_second = 0;
};

// For each node. The client earns 2 a second, and a tenth of its prompt answers, of which a service has up to 180.
// It saves up to 64, whose own answers earn a tenth again.
constexpr Allowance beside_running_reads{72, 20};

// Snapshots that are asked for together wait once for `WriteOptions::lane_settle`, and a lost write pauses briefly.
constexpr Duration longest_idle_time = 1500ms;

void check_rate(Service& service, const std::vector<TimePoint>& requests, Allowance allowance, const char* what) {
  double excess = 0, highest = 0;
  std::size_t first = 0;  // of the requests that have built up the excess
  for (std::size_t index = 1; index < requests.size(); ++index) {
    const std::chrono::duration<double> pause = requests[index] - requests[index - 1];
    excess = std::max(0.0, excess + 1 - pause.count() * allowance.per_second);
    highest = std::max(highest, excess);
    if (excess == 0) first = index;
    if (excess + 1 <= allowance.burst) continue;
    fail_property("bounded-load", fmt::format("{} {} in {}, and {} in the whole run", index - first + 1, what,
                                              util::to_text(requests[index] - requests[first]), requests.size()));
  }
  service.trace()("load: {} {}, which have used {:.0f} of a burst of {}", requests.size(), what, highest,
                  allowance.burst);
}

void check_not_slower(const Work& work, const Work& reference, double factor, const char* check, const char* when) {
  // The margin covers a last write that is lost and repeated a few times.
  if (work.took <= reference.took * factor + 1s) return;
  fail_property(check, fmt::format("{}: took {}, and {} {}", work.name, util::to_text(work.took),
                                   util::to_text(reference.took), when));
}

std::vector<Work> measure_speed(Service& service) {
  Work& gets = service.new_work("100 gets");
  service.start(gets, OperationKind::get, 100);
  service.expect_success(gets, "recovery");
  const std::size_t shards = std::min<std::size_t>(service.scenario().cluster.total_shards, 3);
  Work& puts = service.new_work("a burst of puts");
  service.start(puts, OperationKind::put, 60 * shards);
  service.expect_success(puts, "recovery");
  Work& load = service.new_work("put_many");
  service.start_bulk(load, OperationKind::put, 120 * shards);
  service.expect_success(load, "recovery");
  return {gets, puts, load};
}

/// While the work was pending, a request must nearly always have been in flight.
void check_never_idle(Service& service, const Work& work) {
  TimePoint busy_until = work.began;
  Duration idle{0};
  for (const Network::Logged& request : service.network().log()) {
    idle += std::max(Duration{0}, request.started - busy_until);
    busy_until = std::max(busy_until, request.ended.value_or(service.now()));
  }
  idle += std::max(Duration{0}, work.began + work.took - busy_until);
  if (idle > longest_idle_time)
    fail_property("progress", fmt::format("{}: waited for {} without a request", work.name, util::to_text(idle)));
}

}  // namespace

// The requests of writes do not count, because read-backs and repetitions have rules of their own.
void check_bounded_load(Service& service, TimePoint since) {
  // These count separately, because the searches during the election after a restart do not wait for the budget.
  std::vector<TimePoint> at_running_nodes, at_stopped_nodes;
  std::map<std::size_t, std::vector<TimePoint>> beside;  // by node
  std::map<std::uint64_t, std::vector<const Network::Logged*>> of_operation;
  for (const Network::Logged& request : service.network().log()) {
    if (request.started < since) continue;
    std::vector<TimePoint>& further = request.node_runs ? at_running_nodes : at_stopped_nodes;
    if (!request.operation) further.push_back(request.started);
    if (!request.operation || service.guarantees().asked()[*request.operation].kind != OperationKind::get) continue;
    std::vector<const Network::Logged*>& earlier = of_operation[*request.operation];
    if (!earlier.empty()) further.push_back(request.started);
    const auto still_runs = [&](const Network::Logged* other) {
      return other->node == request.node && other->ended.value_or(TimePoint::max()) > request.started;
    };
    if (std::ranges::any_of(earlier, still_runs)) beside[request.node].push_back(request.started);
    earlier.push_back(&request);
  }
  const RetryBudget& budget = service.scenario().options.retry.budget;
  const Allowance of_budget{static_cast<double>(budget.burst), static_cast<double>(budget.per_second)};
  check_rate(service, at_running_nodes, of_budget, "further attempts and probes");
  // The budget only delays. If all operations wait for their 5 s, each still tries after 1, 2, 3, 4, 4.5 and 4.8 s.
  constexpr double of_waiting_operations = 6 * (gets_per_second + puts_per_second);
  check_rate(service, at_stopped_nodes, {of_budget.burst, of_waiting_operations},
             "further attempts and probes at stopped nodes");
  for (const auto& [node, requests] : beside)
    check_rate(service, requests, beside_running_reads, "second attempts beside running reads at one node");
}

void check_recovery(Service& running, Service& fresh) {
  const std::vector<Work> reference = measure_speed(fresh);
  const std::vector<Work> measured = measure_speed(running);
  for (std::size_t index = 0; index < measured.size(); ++index) {
    const Work& work = measured[index];
    check_not_slower(work, reference[index], 1.5, "recovery", "in a new client");
    // Which writes collide on a link with jitter is chance.
    if (work.unconfirmed <= 2 * reference[index].unconfirmed + 10) continue;
    fail_property("recovery", fmt::format("{}: {} unknown outcomes, and {} in a new client", work.name,
                                          work.unconfirmed, reference[index].unconfirmed));
  }
}

void check_progress_beside_reads(Service& service) {
  const std::size_t slots = service.scenario().options.limits.in_flight_per_node;
  Work& alone = service.new_work("put_many alone");
  service.start_bulk(alone, OperationKind::put, 8 * slots);
  service.expect_success(alone, "progress");

  Work& reads = service.new_work("gets beside put_many");
  Work& load = service.new_work("put_many beside gets");
  Work& others = service.new_work("puts and get_many beside both");
  service.read_beside(reads, 16 * slots, load);
  service.start_bulk(load, OperationKind::put, 8 * slots);
  service.start(others, OperationKind::put, 2);
  service.start_bulk(others, OperationKind::get, slots);
  service.await(load);
  // Bulk writes get every second slot.
  check_not_slower(load, alone, 3, "progress", "alone");
  for (const Work* const work : {&load, &reads, &others}) service.expect_success(*work, "progress");
}

void check_progress_beside_snapshots(Service& service, Dice& dice) {
  const std::uint32_t shards = service.scenario().cluster.total_shards;
  Work& work = service.new_work("snapshots and writes");
  service.start(work, OperationKind::put, dice.between(1, 3));
  if (dice.chance(0.5)) service.start_bulk(work, OperationKind::put, 40);
  std::vector<std::uint32_t> order;
  for (std::uint32_t shard = 0; shard < shards; ++shard)
    order.insert(order.begin() + static_cast<std::ptrdiff_t>(dice.below(shard + 1)), shard);
  for (const std::uint32_t shard : order) service.start_snapshot(work, shard);
  service.start(work, OperationKind::put, dice.between(1, 3));
  service.await(work);
  check_never_idle(service, work);
  service.expect_success(work, "progress");
}

}  // namespace norikv::simulation
