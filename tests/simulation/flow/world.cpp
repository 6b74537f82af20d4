#include "simulation/world.hpp"

#include <algorithm>

#include "simulation/flow/users.hpp"

namespace norikv::simulation {
namespace {

using namespace std::chrono_literals;

class FlowWorld {
 public:
  FlowWorld(std::uint64_t seed, Tracing tracing, const FlowMutation* mutation)
      : scenario_(draw_flow_scenario(seed)),
        trace_(agenda_, tracing == Tracing::on),
        host_(scenario_, agenda_, trace_, servers_, guarantees_, mutation) {}

  Report run() {
    Report report;
    report.scenario = scenario_.describe_flow();
    trace_("{}", report.scenario);
    report.violation = violation_of([this] { run_phases(); });
    if (report.violation) trace_("VIOLATION of {}", report.violation->describe());
    report.trace = trace_.text();
    report.steps = agenda_.steps();
    report.operations = guarantees_.asked().size();
    report.succeeded =
        static_cast<std::size_t>(std::ranges::count(guarantees_.asked(), Asked::Outcome::succeeded, &Asked::outcome));
    report.requests = guarantees_.requests();
    return report;
  }

 private:
  void run_phases() {
    users_.start();
    schedule_failures();
    if (scenario_.closes_in_chaos) agenda_.after(dice_.up_to(scenario_.chaos), [this] { close(); });
    if (!run_until(10min, [this] { return users_.done(); }))
      guarantees_.fail("endless", "a user still waits for a callback");
    close();

    run_until(16min, [this] { return host_.closing() && host_.network().open() == 0 && !host_.flow().busy(); });
    // The pauses and the grace end, and the servers may still apply what the client has given up.
    run_until(scenario_.chaos + scenario_.longest_pause + 3s, [] { return false; });
    check_openings();
    guarantees_.at_end();
    host_.check_released();
    throw_violation();
  }

  // A fault can end a request while its opening goes on. A restart ends both.
  void check_openings() {
    using Health = FlowScenario::Health;
    if ((scenario_.health == Health::healthy || scenario_.health == Health::restarts) &&
        servers_.openings().overlapping() > 0)
      guarantees_.fail("opened-twice", "a node opened a shard twice at once");
    if (scenario_.health == Health::healthy && servers_.openings().cancelled() > 0)
      guarantees_.fail("opening-cancelled", "the client has cancelled an opening");
  }

  void close() {
    host_.post([this] {
      if (!host_.closing()) users_.close(dice_.chance(0.3) ? 0s : dice_.up_to(2s));
    });
  }

  template <class Done>
  bool run_until(Duration limit, Done done) {
    const TimePoint end = agenda_.now() + limit;
    while (!done() && agenda_.advance(end)) {
      if (agenda_.steps() > 1'000'000) guarantees_.fail("endless", "the run exceeds the step limit");
      throw_violation();
    }
    return done();
  }

  void throw_violation() const {
    if (guarantees_.violation()) throw Violation{*guarantees_.violation()};
  }

  void schedule_failures() {
    const Faults& faults = scenario_.faults;
    if (scenario_.longest_pause > 0s)
      during_chaos(scenario_.chaos / 2, [this] { host_.pause(dice_.up_to(scenario_.longest_pause)); });
    during_chaos(faults.outage, [this] { interrupt(some_node(), dice_.chance(0.5), 500ms + dice_.up_to(7s)); });
    during_chaos(faults.reset, [this] { host_.network().reset(some_node()); });
    during_chaos(faults.move, [this] {
      servers_.move_leader(static_cast<std::uint32_t>(dice_.below(scenario_.cluster.total_shards)), some_node());
      host_.network().publish_views();
    });
    agenda_.after(dice_.up_to(scenario_.chaos / 2), [this] {
      if (scenario_.health == FlowScenario::Health::restarts) interrupt(some_node(), false, 500ms + dice_.up_to(500ms));
      if (scenario_.health != FlowScenario::Health::dies) return;
      const bool freezes = dice_.chance(0.5);
      for (std::size_t node = 0; node < scenario_.cluster.nodes; ++node) interrupt(node, freezes, 1h);
      users_.on_dead_cluster(freezes);
    });
  }

  void during_chaos(Duration mean, const Step& event) {
    if (mean == 0s) return;
    for (Duration at = dice_.pause(mean); at < scenario_.chaos; at += dice_.pause(mean)) agenda_.after(at, event);
  }

  void interrupt(std::size_t node, bool freezes, Duration time) {
    if (!servers_.running(node) || servers_.frozen(node)) return;
    if (freezes) {
      servers_.freeze(node);
    } else {
      servers_.stop(node);
      host_.network().reset(node);
    }
    host_.network().publish_views();
    agenda_.after(time, [this, node, freezes] {
      if (freezes)
        servers_.thaw(node);
      else
        servers_.restart(node);
      host_.network().publish_views();
    });
  }

  [[nodiscard]] std::size_t some_node() { return dice_.below(scenario_.cluster.nodes); }

  const FlowScenario scenario_;
  Dice dice_{scenario_.seed, 1002};
  Agenda agenda_;
  Trace trace_;
  Servers servers_{scenario_, agenda_, trace_};
  FlowGuarantees guarantees_{scenario_, agenda_};
  FlowHost host_;
  FlowUsers users_{scenario_, agenda_, trace_, host_, guarantees_};
};

}  // namespace

Report run_flow_seed(std::uint64_t seed, Tracing tracing, const FlowMutation* mutation) {
  return FlowWorld{seed, tracing, mutation}.run();
}

}  // namespace norikv::simulation
