#include <cstdint>
#include <cstdio>
#include <mutex>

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
};

int run_one(std::uint64_t seed, bool trace) {
  const Report report = run_seed(seed, trace ? Tracing::on : Tracing::off);
  std::fputs(report.trace.c_str(), stdout);
  std::printf("seed %llu: %s\n%zu operations, %zu succeeded, %zu requests, %llu steps\n",
              static_cast<unsigned long long>(seed), report.scenario.c_str(), report.operations, report.succeeded,
              report.requests, static_cast<unsigned long long>(report.steps));
  if (report.violation) std::printf("%s\n", report.violation->describe().c_str());
  std::printf("%d passed, %d failed\n", report.violation ? 0 : 1, report.violation ? 1 : 0);
  return report.violation ? 1 : 0;
}

class Runner {
 public:
  explicit Runner(const Arguments& arguments) : arguments_(arguments) {}

  int run() {
    on_threads(arguments_.jobs, arguments_.first, arguments_.first + arguments_.seeds,
               [this](std::uint64_t seed) { record(seed, run_seed(seed)); });
    std::printf("%llu operations, %llu succeeded, %llu requests\n", static_cast<unsigned long long>(operations_),
                static_cast<unsigned long long>(succeeded_), static_cast<unsigned long long>(requests_));
    std::printf("%llu passed, %llu failed\n", static_cast<unsigned long long>(arguments_.seeds - failed_),
                static_cast<unsigned long long>(failed_));
    return failed_ > 0 ? 1 : 0;
  }

 private:
  void record(std::uint64_t seed, const Report& report) {
    const std::lock_guard lock{mutex_};
    operations_ += report.operations;
    succeeded_ += report.succeeded;
    requests_ += report.requests;
    if (report.violation && ++failed_ <= 20) {
      std::printf("seed %llu FAILED (%s)\n  %s\n  replay: ./dev simulate --seed %llu --trace\n",
                  static_cast<unsigned long long>(seed), report.scenario.c_str(), report.violation->describe().c_str(),
                  static_cast<unsigned long long>(seed));
    }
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
                      {{"--trace", &arguments.trace}})) {
    std::fputs("usage: simulate [--seeds N] [--first SEED] [--jobs N] | --seed SEED [--trace]\n", stderr);
    return 2;
  }
  if (arguments.seed != 0) return run_one(arguments.seed, arguments.trace);
  return Runner{arguments}.run();
}
