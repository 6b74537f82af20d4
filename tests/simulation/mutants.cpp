#include <cstdint>
#include <cstdio>
#include <functional>
#include <mutex>
#include <string>
#include <vector>

#include <fmt/format.h>

#include "simulation/flow/mutation.hpp"
#include "simulation/mutation.hpp"
#include "simulation/program.hpp"
#include "simulation/world.hpp"

// The command behind `./dev simulate --mutations`, and the test `mutations`: which check detects each defect, and at
// which seed.
namespace {

using namespace norikv::simulation;

struct Arguments {
  std::uint64_t seeds = 5000;
  std::uint64_t seed = 0;  // run only this seed
  std::uint64_t only = 0;  // run only this mutation; 0 = all
  std::uint64_t jobs = processors();
  bool trace = false;
  bool list = false;
};

/// A mutation of either scenario.
struct Defect {
  const char* name;
  const char* policy;
  std::function<Report(std::uint64_t seed, Tracing tracing, bool mutated)> run;
};

const std::vector<Defect>& defects() {
  static const std::vector<Defect> all = [] {
    std::vector<Defect> list;
    for (const Mutation& each : mutations()) {
      list.push_back({each.name, each.policy, [&each](std::uint64_t seed, Tracing tracing, bool mutated) {
                        return run_seed(seed, tracing, mutated ? &each : nullptr);
                      }});
    }
    for (const FlowMutation& each : flow_mutations()) {
      list.push_back({each.name, "flow", [&each](std::uint64_t seed, Tracing tracing, bool mutated) {
                        return run_flow_seed(seed, tracing, mutated ? &each : nullptr);
                      }});
    }
    return list;
  }();
  return all;
}

struct Detected {
  std::string check;  // empty if no check detected the mutation
  std::uint64_t seed = 0;
};

Detected run(const Defect& mutation, std::uint64_t seeds) {
  for (std::uint64_t seed = 1; seed <= seeds; ++seed) {
    const Report report = mutation.run(seed, Tracing::off, true);
    // A seed that also fails without the mutation does not count.
    if (report.violation && !mutation.run(seed, Tracing::off, false).violation) return {report.violation->name(), seed};
  }
  return {};
}

class Runner {
 public:
  explicit Runner(const Arguments& arguments) : arguments_(arguments) {}

  int run_all() {
    const std::uint64_t only = arguments_.only;
    on_threads(arguments_.jobs, only == 0 ? 1 : only, only == 0 ? defects().size() + 1 : only + 1,
               [this](std::uint64_t number) { record(number, run(defects()[number - 1], arguments_.seeds)); });
    std::printf("%zu passed, %zu failed\n", passed_, failed_);
    return failed_ > 0 ? 1 : 0;
  }

 private:
  void record(std::uint64_t number, const Detected& detected) {
    const Defect& mutation = defects()[number - 1];
    const bool passed = !detected.check.empty();
    const std::string result = passed ? fmt::format("{}, seed {}", detected.check, detected.seed) : "NOT DETECTED";
    const std::lock_guard lock{mutex_};
    ++(passed ? passed_ : failed_);
    std::printf("%3llu | %s | %s | %s\n", static_cast<unsigned long long>(number), mutation.policy, mutation.name,
                result.c_str());
    std::fflush(stdout);
  }

  const Arguments arguments_;
  std::mutex mutex_;
  std::size_t passed_ = 0, failed_ = 0;
};

int run_one(const Defect& mutation, std::uint64_t seed, bool trace) {
  const Report report = mutation.run(seed, trace ? Tracing::on : Tracing::off, true);
  std::fputs(report.trace.c_str(), stdout);
  if (report.violation) std::printf("%s\n", report.violation->describe().c_str());
  return report.violation ? 1 : 0;
}

}  // namespace

int main(int count, char** words) {
  Arguments arguments;
  const bool understood = read_arguments(count, words,
                                         {{"--seeds", &arguments.seeds},
                                          {"--seed", &arguments.seed},
                                          {"--only", &arguments.only},
                                          {"--jobs", &arguments.jobs}},
                                         {{"--trace", &arguments.trace}, {"--list", &arguments.list}});
  if (!understood || arguments.only > defects().size() || (arguments.seed != 0 && arguments.only == 0)) {
    std::fputs("usage: mutants [--list] [--seeds N] [--jobs N] [--only MUTATION [--seed SEED [--trace]]]\n", stderr);
    return 2;
  }
  if (arguments.list) {
    std::size_t number = 0;
    for (const Defect& mutation : defects()) std::printf("%3zu | %s | %s\n", ++number, mutation.policy, mutation.name);
    return 0;
  }
  if (arguments.seed != 0) return run_one(defects()[arguments.only - 1], arguments.seed, arguments.trace);
  return Runner{arguments}.run_all();
}
