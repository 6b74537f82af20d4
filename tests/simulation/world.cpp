#include "simulation/world.hpp"

#include <algorithm>
#include <iterator>
#include <memory>
#include <vector>

#include "simulation/chaos.hpp"
#include "simulation/guarantees/effects.hpp"
#include "simulation/guarantees/history.hpp"
#include "simulation/host.hpp"
#include "simulation/users.hpp"
#include "testing/model/lock_record.hpp"
#include "util/own_keys.hpp"

namespace norikv::simulation {
namespace {

using namespace std::chrono_literals;

// Detects a run that never ends. Normal runs stay far below it.
constexpr std::uint64_t max_steps = 400'000;

class World {
 public:
  World(std::uint64_t seed, Tracing tracing, const Mutation* mutation)
      : scenario_(draw_scenario(seed)),
        dice_(seed, 4),
        trace_(agenda_, tracing == Tracing::on),
        servers_(scenario_, agenda_, trace_),
        chaos_(scenario_, agenda_, servers_, hosts_) {
    if (scenario_.cluster.nodes == 1 && Dice{seed, 14}.chance(0.5))
      servers_.seed(util::lock_key, testing::free_lock_with(scenario_.cluster.total_shards));
    for (std::size_t client = 0; client < scenario_.clients; ++client) {
      hosts_.push_back(std::make_unique<Host>(scenario_, client, agenda_, trace_, servers_, mutation));
      users_.push_back(std::make_unique<Users>(scenario_, *hosts_.back(), agenda_, values_));
    }
  }

  Report run() {
    Report report;
    report.scenario = scenario_.describe();
    trace_("{}", report.scenario);
    report.violation = violation_of([this] { run_phases(); });
    if (report.violation) trace_("VIOLATION of {}", report.violation->describe());
    report.trace = trace_.text();
    report.steps = agenda_.steps();
    for (const std::unique_ptr<Host>& host : hosts_) {
      for (const ObservedOperation* operation : host->guarantees().operations()) {
        ++report.operations;
        report.succeeded += operation->succeeded() ? 1 : 0;
      }
      for (const ObservedOperation* sender : host->guarantees().senders()) report.requests += sender->requests.size();
    }
    return report;
  }

 private:
  void run_phases() {
    for (std::size_t client = 0; client < hosts_.size(); ++client) {
      hosts_[client]->start();
      users_[client]->start();
    }
    chaos_.start();
    if (scenario_.closes_in_chaos) {
      agenda_.after(dice_.up_to(scenario_.chaos),
                    [this] { hosts_[0]->close(dice_.chance(0.5) ? 0s : dice_.up_to(1s)); });
    }
    pass(scenario_.chaos);
    trace_("fault injection ends");
    chaos_.end();
    recover();
    close();
  }

  // Once the cluster is healthy again, every operation must succeed.
  void recover() {
    // Streams reconnect within two seconds, and pending operations reach their deadlines.
    pass(3s);
    for (const std::unique_ptr<Users>& users : users_) users->stop();
    if (!scenario_.leaders_possible) return pass(6s);
    pass(6s);
    // An opening that has vanished looks like a slow one, and holds its shard for up to 15 minutes.
    const auto waits = [](const std::unique_ptr<Host>& host) { return host->network().has_vanished_calls(); };
    if (std::ranges::any_of(hosts_, waits)) pass(15min);
    for (std::size_t client = 0; client < hosts_.size(); ++client) {
      if (!hosts_[client]->closing()) users_[client]->try_everything(20s);
    }
    pass(20s);
    for (const std::unique_ptr<Users>& users : users_) users->check_recovered();
  }

  void close() {
    for (const std::unique_ptr<Host>& host : hosts_) {
      if (!host->closing()) host->close(dice_.chance(0.5) ? 0s : 500ms);
    }
    pass(5s);
    // A close waits for openings. One that has vanished takes its whole time, unless a view lists its shard.
    const auto waits = [](const std::unique_ptr<Host>& host) { return host->session().awaits_openings(); };
    for (const TimePoint end = agenda_.now() + 15min; std::ranges::any_of(hosts_, waits) && agenda_.now() < end;)
      pass(5s);
    std::vector<const ObservedOperation*> operations;
    for (const std::unique_ptr<Host>& host : hosts_) {
      host->separate_corrections();
      std::ranges::copy(host->guarantees().senders(), std::back_inserter(operations));
    }
    const Effects effects{operations};
    for (const std::unique_ptr<Host>& host : hosts_) host->guarantees().at_end(effects);
    check_histories(operations, effects);
    for (const std::unique_ptr<Host>& host : hosts_) host->check_released();
    check_openings();
  }

  // The servers' own count, in runs in which one client sees each restart and nothing else ends its requests.
  void check_openings() const {
    const Faults& faults = scenario_.faults;
    const bool sees_restarts =
        faults.outage == 0s || (scenario_.options.connection.watch_topology && faults.stall == 0s &&
                                faults.stream_end == 0s && !scenario_.options.tokens.source);
    const bool disturbed = faults.broken_after + faults.scripted + faults.proxy_before + faults.proxy_after > 0 ||
                           faults.reset + faults.partition + faults.node_change > 0s;
    if (hosts_.size() == 1 && sees_restarts && !disturbed && servers_.openings().overlapping() > 0)
      throw Violation{Violation::Kind::policy, "opened-twice", "a node opened a shard twice at once"};
  }

  void pass(Duration time) {
    const TimePoint end = agenda_.now() + time;
    while (agenda_.advance(end)) {
      if (agenda_.steps() > max_steps)
        throw Violation{Violation::Kind::guarantee, "endless", "the run exceeds the step limit"};
    }
  }

  void check_histories(const std::vector<const ObservedOperation*>& operations, const Effects& effects) {
    // The stale reads of a new leader are not linearizable, whatever the client does.
    if (!scenario_.writes_are_safe() || scenario_.cluster.profile == testing::Profile::electing) return;
    Histories histories{scenario_, agenda_, servers_.kills(), effects};
    for (const ObservedOperation* operation : operations) histories.add(*operation);
    histories.check(trace_);
  }

  const Scenario scenario_;
  Dice dice_;
  Agenda agenda_;
  Trace trace_;
  Servers servers_;
  Values values_;
  std::vector<std::unique_ptr<Host>> hosts_;
  std::vector<std::unique_ptr<Users>> users_;
  Chaos chaos_;
};

}  // namespace

Report run_seed(std::uint64_t seed, Tracing tracing, const Mutation* mutation) {
  return World{seed, tracing, mutation}.run();
}

}  // namespace norikv::simulation
