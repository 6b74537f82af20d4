#include "simulation/world.hpp"

#include <map>
#include <string>

#include "simulation/scenario.hpp"
#include "support/catch.hpp"

namespace norikv::simulation_test {

using namespace norikv::simulation;
using norikv::testing::Profile;

namespace {

constexpr std::uint64_t seeds = 2400;

/// Runs the seeds whose scenario matches `wanted`. The three cases below cover all seeds.
template <class Wanted>
void run_seeds(Wanted wanted) {
  std::uint64_t run = 0;
  std::string failures;
  for (std::uint64_t seed = 1; seed <= seeds; ++seed) {
    if (!wanted(draw_scenario(seed))) continue;
    ++run;
    const Report report = run_seed(seed);
    if (!report.violation) continue;
    failures += "seed " + std::to_string(seed) + ": " + report.violation->describe() +
                "\n  replay: ./dev simulate --seed " + std::to_string(seed) + " --trace\n";
  }
  INFO(failures);
  CHECK(failures.empty());
  CHECK(run > seeds / 8);
}

}  // namespace

TEST_CASE("With profile norikv no seed violates a guarantee or a policy") {
  run_seeds([](const Scenario& scenario) { return scenario.cluster.profile == Profile::norikv; });
}

TEST_CASE("With profile replicated no seed violates a guarantee or a policy") {
  run_seeds([](const Scenario& scenario) { return scenario.cluster.profile == Profile::replicated; });
}

TEST_CASE("With profile electing no seed violates a guarantee or a policy") {
  run_seeds([](const Scenario& scenario) { return scenario.cluster.profile == Profile::electing; });
}

TEST_CASE("No flow scenario violates a guarantee, and most of their operations succeed") {
  std::size_t operations = 0;
  std::size_t succeeded = 0;
  for (std::uint64_t seed = 1; seed <= 300; ++seed) {
    const Report report = run_flow_seed(seed);
    operations += report.operations;
    succeeded += report.succeeded;
    if (report.violation)
      FAIL_CHECK(report.violation->describe() << "\n  replay: ./dev simulate --seed " << seed << " --flow --trace");
  }
  CHECK(succeeded > operations / 3);
  CHECK(succeeded < operations);
}

TEST_CASE("A service keeps its load bounded, recovers and makes progress in each situation") {
  for (std::uint64_t seed = 1; seed <= 18; ++seed) {
    const Report report = run_service_seed(seed);
    if (report.violation)
      FAIL_CHECK(report.violation->describe() << "\n  replay: ./dev simulate --seed " << seed << " --service --trace");
  }
}

TEST_CASE("Programs that share a server open no shard twice, each get the lock and lose no increment") {
  for (std::uint64_t seed = 1; seed <= 700; ++seed) {
    const Report report = run_shared_seed(seed);
    if (report.violation)
      FAIL_CHECK(report.violation->describe() << "\n  replay: ./dev simulate --seed " << seed << " --shared --trace");
  }
}

TEST_CASE("Without a shared lock and measured offsets such programs open shards twice and lose increments") {
  std::map<std::string, int> violations;
  for (std::uint64_t seed = 1; seed <= 140; ++seed) {
    const Report report = run_shared_seed(seed, Tracing::off, SharedDefect::private_own_keys);
    if (report.violation) ++violations[report.violation->check];
  }
  // Of these seeds, 60 have a crowd and 20 a counter.
  CHECK(violations["opened-twice"] >= 20);
  CHECK(violations["lost-increment"] >= 5);
}

TEST_CASE("If such programs do not await their openings, the server sees them cancelled") {
  int cancelled = 0;
  for (std::uint64_t seed = 1; seed <= 140; ++seed) {
    const Report report = run_shared_seed(seed, Tracing::off, SharedDefect::cancels_openings);
    if (report.violation && report.violation->check == "opening-cancelled") ++cancelled;
  }
  CHECK(cancelled >= 5);
}

TEST_CASE("A seed replays exactly") {
  for (std::uint64_t seed = 1; seed <= 20; ++seed) {
    INFO("seed " << seed);
    const Report first = run_seed(seed, Tracing::on);
    CHECK(first.trace == run_seed(seed, Tracing::on).trace);
    CHECK(first.steps == run_seed(seed).steps);
    CHECK(first.trace != run_seed(seed + 1, Tracing::on).trace);
    CHECK(run_flow_seed(seed, Tracing::on).trace == run_flow_seed(seed, Tracing::on).trace);
    CHECK(run_shared_seed(seed, Tracing::on).trace == run_shared_seed(seed, Tracing::on).trace);
  }
}

TEST_CASE("The seeds cover operations that succeed, fail, and are retried") {
  std::size_t operations = 0;
  std::size_t succeeded = 0;
  std::size_t requests = 0;
  for (std::uint64_t seed = 1; seed <= 200; ++seed) {
    const Report report = run_seed(seed);
    operations += report.operations;
    succeeded += report.succeeded;
    requests += report.requests;
  }
  CHECK(operations > 200 * 50);
  CHECK(succeeded > operations / 2);
  CHECK(succeeded < operations - operations / 10);
  CHECK(requests > succeeded);
}

}  // namespace norikv::simulation_test
