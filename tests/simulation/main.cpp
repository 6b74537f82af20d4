#include <cstdint>
#include <cstdio>
#include <mutex>
#include <utility>
#include <vector>

#include "simulation/program.hpp"
#include "simulation/world.hpp"

// The command behind `./dev simulate`.
namespace {

using namespace norikv::simulation;

struct Arguments {
  std::uint64_t seeds = 2000;
  std::uint64_t first = 1;
  std::uint64_t seed = 0;  // run only this seed
  std::uint64_t jobs = processors();
  bool trace = false;
  bool session = false, flow = false, service = false, shared = false;  // the scenarios to run; none = all
};

// A service scenario is much longer than the others, so only one of so many seeds runs it unless it is asked for.
constexpr std::uint64_t seeds_per_service = 100;
// The same for the shared scenario. It is prime, so that those seeds have all situations.
constexpr std::uint64_t seeds_per_shared = 11;

/// The reports of a seed's scenarios, each with the option that selects it.
using Reports = std::vector<std::pair<const char*, Report>>;

Reports run_scenarios(std::uint64_t seed, const Arguments& arguments, Tracing tracing) {
  Reports reports;
  const bool all = !arguments.session && !arguments.flow && !arguments.service && !arguments.shared;
  if (all || arguments.session) reports.emplace_back("--session", run_seed(seed, tracing));
  if (all || arguments.flow) reports.emplace_back("--flow", run_flow_seed(seed, tracing));
  if (arguments.service || (all && seed % seeds_per_service == 0))
    reports.emplace_back("--service", run_service_seed(seed, tracing));
  if (arguments.shared || (all && seed % seeds_per_shared == 0))
    reports.emplace_back("--shared", run_shared_seed(seed, tracing));
  return reports;
}

void print(std::uint64_t seed, const Report& report) {
  std::fputs(report.trace.c_str(), stdout);
  std::printf("seed %llu: %s\n%zu operations, %zu succeeded, %zu requests, %llu steps\n",
              static_cast<unsigned long long>(seed), report.scenario.c_str(), report.operations, report.succeeded,
              report.requests, static_cast<unsigned long long>(report.steps));
  if (report.violation) std::printf("%s\n", report.violation->describe().c_str());
}

int run_one(const Arguments& arguments) {
  int failed = 0;
  for (const auto& [option, report] :
       run_scenarios(arguments.seed, arguments, arguments.trace ? Tracing::on : Tracing::off)) {
    print(arguments.seed, report);
    if (report.violation) failed = 1;
  }
  std::printf("%d passed, %d failed\n", 1 - failed, failed);
  return failed;
}

class Runner {
 public:
  explicit Runner(const Arguments& arguments) : arguments_(arguments) {}

  int run() {
    on_threads(arguments_.jobs, arguments_.first, arguments_.first + arguments_.seeds,
               [this](std::uint64_t seed) { record(seed, run_scenarios(seed, arguments_, Tracing::off)); });
    std::printf("%llu operations, %llu succeeded, %llu requests\n", static_cast<unsigned long long>(operations_),
                static_cast<unsigned long long>(succeeded_), static_cast<unsigned long long>(requests_));
    std::printf("%llu passed, %llu failed\n", static_cast<unsigned long long>(arguments_.seeds - failed_),
                static_cast<unsigned long long>(failed_));
    return failed_ > 0 ? 1 : 0;
  }

 private:
  void record(std::uint64_t seed, const Reports& reports) {
    const std::lock_guard lock{mutex_};
    bool has_failed = false;
    for (const auto& [option, report] : reports) {
      operations_ += report.operations;
      succeeded_ += report.succeeded;
      requests_ += report.requests;
      has_failed = has_failed || report.violation;
      if (!report.violation || failed_ >= 20) continue;
      std::printf("seed %llu FAILED (%s)\n  %s\n  replay: ./dev simulate --seed %llu %s --trace\n",
                  static_cast<unsigned long long>(seed), report.scenario.c_str(), report.violation->describe().c_str(),
                  static_cast<unsigned long long>(seed), option);
    }
    if (has_failed) ++failed_;
    const std::uint64_t step = std::max<std::uint64_t>(1, arguments_.seeds / 10);
    if (++done_ % step == 0)
      std::printf("%llu of %llu seeds\n", static_cast<unsigned long long>(done_),
                  static_cast<unsigned long long>(arguments_.seeds));
    std::fflush(stdout);
  }

  const Arguments arguments_;
  std::mutex mutex_;
  std::uint64_t done_ = 0, failed_ = 0, operations_ = 0, succeeded_ = 0, requests_ = 0;
};

}  // namespace

int main(int count, char** words) {
  Arguments arguments;
  if (!read_arguments(count, words,
                      {{"--seeds", &arguments.seeds},
                       {"--first", &arguments.first},
                       {"--seed", &arguments.seed},
                       {"--jobs", &arguments.jobs}},
                      {{"--trace", &arguments.trace},
                       {"--session", &arguments.session},
                       {"--flow", &arguments.flow},
                       {"--service", &arguments.service},
                       {"--shared", &arguments.shared}})) {
    std::fputs(
        "usage: simulate [--session | --flow | --service | --shared] [--seeds N] [--first SEED] [--jobs N] | "
        "--seed SEED [--trace]\n",
        stderr);
    return 2;
  }
  if (arguments.seed != 0) return run_one(arguments);
  return Runner{arguments}.run();
}
