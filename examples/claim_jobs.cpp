// Three workers, each with a client of its own, try to claim the same jobs. docs/write-safety.md#claims says what a
// claim promises.
#include <chrono>
#include <future>
#include <iostream>
#include <string>
#include <thread>
#include <vector>

#include <norikv/blocking.hpp>
#include <norikv/testing/cluster.hpp>

using namespace std::chrono_literals;

constexpr int jobs = 30;

/// Whether this worker owns the job. Call it again after an error, but never after a result. `worker` must be a name
/// that no other program has, so a worker takes a new one when it restarts.
norikv::Result<bool> claim(norikv::blocking::Client& client, const std::string& job, const std::string& worker) {
  const auto written = client.put(job, worker, {.precondition = norikv::absent});
  if (written) return true;
  const norikv::Error& error = written.error();
  // Another worker was first, even if the job holds this worker's name now.
  if (error.cause == norikv::ErrorCause::concurrent_write) return false;
  if (error.code != norikv::ErrorCode::precondition_failed) return tl::make_unexpected(error);

  // The job is taken, perhaps by an earlier try of this worker.
  const auto found = client.get(job);
  if (!found) return tl::make_unexpected(found.error());
  if (!*found) return tl::make_unexpected(error);
  return (*found)->value == worker;
}

/// Returns how many jobs the worker has done.
int work(const std::string& url, const std::string& worker) {
  auto client = norikv::blocking::Client::from_url(url).value();
  int done = 0;
  for (int job = 0; job < jobs; ++job) {
    const std::string key = "job/" + std::to_string(job);
    norikv::Result<bool> is_mine = claim(client, key, worker);
    for (int tries = 1; !is_mine && tries < 10; ++tries) {
      std::this_thread::sleep_for(1s);
      is_mine = claim(client, key, worker);
    }
    if (!is_mine) std::cerr << is_mine.error().describe() << '\n';
    if (is_mine.value_or(false)) ++done;
  }
  return done;
}

int main() {
  const auto cluster = norikv::testing::Cluster::start({.profile = norikv::testing::Profile::replicated}).value();
  std::vector<std::future<int>> workers;
  for (const char* name : {"worker-1", "worker-2", "worker-3"})
    workers.push_back(std::async(std::launch::async, work, cluster.plain_url(), name));
  int done = 0;
  for (std::future<int>& worker : workers) done += worker.get();
  std::cout << jobs << " jobs, " << done << " successful claims\n";
}
