// key_sets URL KEYS watch_many|get_many: what it costs to keep the keys bench/0, bench/1 and so on in memory, which are
// read about once a second. bench/README.md says how to run it.
#include <sys/resource.h>

#include <algorithm>
#include <chrono>
#include <cstddef>
#include <cstdint>
#include <cstdlib>
#include <ctime>
#include <functional>
#include <iostream>
#include <string>
#include <string_view>
#include <vector>

#include <norikv/norikv.hpp>

#include <uv.h>

namespace {

using namespace std::chrono_literals;

// The period of a set's polls at the default interval. Both times are whole periods.
constexpr norikv::Duration period = 950ms;
constexpr norikv::Duration warm_up = 4 * period;
constexpr norikv::Duration measured = 10 * period;

double cpu_ms(clockid_t clock) {
  timespec time{};
  clock_gettime(clock, &time);
  return (static_cast<double>(time.tv_sec) * 1e3) + (static_cast<double>(time.tv_nsec) / 1e6);
}

/// Runs the loop to its end, and returns the most CPU time that an iteration has taken.
double run_loop() {
  double longest = 0;
  for (bool is_alive = true; is_alive;) {
    const double began = cpu_ms(CLOCK_THREAD_CPUTIME_ID);
    is_alive = uv_run(uv_default_loop(), UV_RUN_ONCE) != 0;
    longest = std::max(longest, cpu_ms(CLOCK_THREAD_CPUTIME_ID) - began);
  }
  return longest;
}

long peak_kilobytes() {
  rusage usage{};
  getrusage(RUSAGE_SELF, &usage);
  return usage.ru_maxrss;
}

}  // namespace

int main(int count, char** arguments) {
  if (count != 4) return 2;
  norikv::Client client = norikv::Client::from_url(uv_default_loop(), arguments[1]).value();
  std::vector<std::string> keys(std::strtoul(arguments[2], nullptr, 10));
  for (std::size_t index = 0; index < keys.size(); ++index) keys[index] = "bench/" + std::to_string(index);

  std::size_t changes = 0;
  std::size_t errors = 0;
  norikv::Subscription subscription;
  const std::function<void(norikv::Result<void>)> read_all = [&](const norikv::Result<void>& slept) {
    if (!slept) return;
    client.get_many(keys, [](const auto&) {});
    client.sleep(period, read_all);
  };
  if (std::string_view{arguments[3]} == "get_many") {
    read_all({});
  } else {
    subscription = client.watch_many(keys).subscribe([&](const norikv::KeySetEvent& event) {
      changes += event.changed.size();
      errors += event.error ? 1 : 0;
    });
  }

  double cpu = 0;
  std::uint64_t reads = 0;
  client.sleep(warm_up, [&](const auto&) {
    cpu = cpu_ms(CLOCK_PROCESS_CPUTIME_ID);
    reads = client.stats().succeeded;
    changes = 0;
  });
  client.sleep(warm_up + measured, [&](const auto&) {
    cpu = cpu_ms(CLOCK_PROCESS_CPUTIME_ID) - cpu;
    reads = client.stats().succeeded - reads;
    client.close();
  });
  const double longest = run_loop();
  std::cout << "cpu_ms=" << cpu << " reads=" << reads << " changes=" << changes << " errors=" << errors
            << " longest_iteration_ms=" << longest << " peak_kb=" << peak_kilobytes() << '\n';
}
