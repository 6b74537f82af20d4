// Compares `co_await` with callbacks: gets of one client over h2, 64 in flight. google-benchmark measures the CPU time
// of this thread, which runs the loop. bench.py runs the server.
#include <benchmark/benchmark.h>

#include <algorithm>
#include <cstdlib>
#include <optional>
#include <string>
#include <utility>
#include <vector>

#include <norikv/coro.hpp>

#include <uv.h>

namespace {

using namespace norikv;

constexpr int in_flight = 64;
constexpr int gets_per_round = 100 * in_flight;

/// A client that runs concurrent chains of sequential gets.
class Gets {
 public:
  explicit Gets(std::string node) {
    ClientOptions options;
    options.nodes = {std::move(node)};
    options.total_shards = 64;
    options.connection.transport = TransportKind::h2;
    uv_loop_init(&loop_);
    client_.emplace(Client::create(&loop_, options).value());
  }
  Gets(const Gets&) = delete;
  Gets& operator=(const Gets&) = delete;
  ~Gets() {
    client_.reset();
    uv_run(&loop_, UV_RUN_DEFAULT);
    uv_loop_close(&loop_);
  }

  template <class Start>
  void round(Start start) {
    left_ = gets_per_round;
    running_ = in_flight;
    for (int i = 0; i < in_flight; ++i) start(*this);
    while (running_ > 0) uv_run(&loop_, UV_RUN_ONCE);
  }

  static void call(Gets& gets) {
    if (gets.left_ == 0) return static_cast<void>(--gets.running_);
    --gets.left_;
    gets.client_->get("key", [&gets](const Result<std::optional<Entry>>& found) {
      if (!found) std::abort();
      call(gets);
    });
  }

  static void await(Gets& gets) { coro::spawn(await_all(gets)); }

 private:
  static coro::Task<> await_all(Gets& gets) {
    while (gets.left_ > 0) {
      --gets.left_;
      const Result<std::optional<Entry>> found = co_await coro::get(*gets.client_, "key");
      if (!found) std::abort();
    }
    --gets.running_;
  }

  uv_loop_t loop_{};
  std::optional<Client> client_;
  int left_ = 0, running_ = 0;
};

template <class Start>
void measure(benchmark::State& state, Start start) {
  const char* const node = std::getenv("NORIKV_NODE");  // NOLINT(concurrency-mt-unsafe)
  if (node == nullptr) return state.SkipWithError("NORIKV_NODE names no reply server");
  Gets gets{node};
  gets.round(start);
  while (state.KeepRunningBatch(gets_per_round)) gets.round(start);
}

void get_with_callback(benchmark::State& state) { measure(state, Gets::call); }
void get_awaited(benchmark::State& state) { measure(state, Gets::await); }
/// The run that other programs disturbed least.
double least(const std::vector<double>& runs) { return *std::min_element(runs.begin(), runs.end()); }
BENCHMARK(get_with_callback)->ComputeStatistics("least", least);
BENCHMARK(get_awaited)->ComputeStatistics("least", least);

}  // namespace
