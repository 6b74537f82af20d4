// Compares `co_await` with callbacks: gets of one client over h2, 64 in flight. google-benchmark measures the CPU time
// of this thread, which runs the loop. bench.py runs the server. The gets run in chains, each of which starts its next
// get when one has ended, or in batches, each of which starts when the whole batch before it has ended.
#include <benchmark/benchmark.h>

#include <algorithm>
#include <cstdlib>
#include <optional>
#include <ranges>
#include <string>
#include <utility>
#include <vector>

#include <norikv/coro.hpp>

#include <uv.h>

namespace {

using namespace norikv;

constexpr int in_flight = 64;
constexpr int gets_per_round = 100 * in_flight;

/// A client that runs concurrent chains of sequential gets, or sequential batches of concurrent gets.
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
  void round(Start start, int chains) {
    left_ = gets_per_round;
    running_ = chains;
    for (int i = 0; i < chains; ++i) start(*this);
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

  /// It collects the results, as `when_all` does.
  static void call_batch(Gets& gets) {
    if (gets.left_ == 0) return static_cast<void>(--gets.running_);
    gets.batch_ = std::vector<Found>(in_flight);
    for (Found& place : gets.batch_) {
      gets.client_->get("key", [&gets, &place](Found found) {
        place = std::move(found);
        if (--gets.left_ % in_flight != 0) return;
        require_all(gets.batch_);
        call_batch(gets);
      });
    }
  }

  static void await_batch(Gets& gets) { coro::spawn(await_batches(gets)); }

 private:
  using Found = Result<std::optional<Entry>>;

  static void require_all(const std::vector<Found>& batch) {
    if (!std::ranges::all_of(batch, [](const Found& found) { return found.has_value(); })) std::abort();
  }

  static coro::Task<> await_batches(Gets& gets) {
    Client& client = *gets.client_;
    const auto batch =
        std::views::iota(0, in_flight) | std::views::transform([&client](int) { return coro::get(client, "key"); });
    for (; gets.left_ > 0; gets.left_ -= in_flight) require_all(co_await coro::when_all(client, batch));
    --gets.running_;
  }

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
  std::vector<Found> batch_;
  int left_ = 0, running_ = 0;
};

template <class Start>
void measure(benchmark::State& state, Start start, int chains) {
  const char* const node = std::getenv("NORIKV_NODE");  // NOLINT(concurrency-mt-unsafe)
  if (node == nullptr) return state.SkipWithError("NORIKV_NODE names no reply server");
  Gets gets{node};
  gets.round(start, chains);
  while (state.KeepRunningBatch(gets_per_round)) gets.round(start, chains);
}

void get_with_callback(benchmark::State& state) { measure(state, Gets::call, in_flight); }
void get_awaited(benchmark::State& state) { measure(state, Gets::await, in_flight); }
void batch_with_callbacks(benchmark::State& state) { measure(state, Gets::call_batch, 1); }
void batch_with_when_all(benchmark::State& state) { measure(state, Gets::await_batch, 1); }
/// The run that other programs disturbed least.
double least(const std::vector<double>& runs) { return *std::min_element(runs.begin(), runs.end()); }
BENCHMARK(get_with_callback)->ComputeStatistics("least", least);
BENCHMARK(get_awaited)->ComputeStatistics("least", least);
BENCHMARK(batch_with_callbacks)->ComputeStatistics("least", least);
BENCHMARK(batch_with_when_all)->ComputeStatistics("least", least);

}  // namespace
