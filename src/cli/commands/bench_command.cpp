#include <algorithm>
#include <atomic>
#include <chrono>
#include <future>
#include <string>
#include <thread>
#include <utility>
#include <vector>

#include <fmt/format.h>

#include "cli/commands/bench_keys.hpp"
#include "cli/commands/closing.hpp"
#include "cli/commands/commands.hpp"
#include "cli/commands/connect.hpp"
#include "cli/commands/load.hpp"
#include "cli/commands/stop.hpp"
#include "cli/commands/warnings.hpp"
#include "cli/commands/work.hpp"
#include "cli/output/output.hpp"

namespace norikv::cli {
namespace {

using Clock = std::chrono::steady_clock;

// The minimum time between two ticks. Operations that become due in between start together, and the delay counts
// towards their latency. Without a rate, a tick only replaces failed operations.
constexpr auto pause_at_rate = std::chrono::microseconds{250};
constexpr auto pause = std::chrono::milliseconds{20};
constexpr auto progress_interval = std::chrono::milliseconds{500};
/// Upper bound on the size of a request's key and framing.
constexpr std::size_t bytes_beside_value = 2048;

ClientOptions options_of(const Bench& bench) {
  ClientOptions options = options_for_writes(bench.target, bench.allow_large);
  options.connection.transport = bench.transport;
  options.writes.combine = false;  // each put is measured as a request of its own
  options.writes.repeatable = bench.repeatable;
  if (bench.writes_per_shard) options.writes.in_flight_per_shard = *bench.writes_per_shard;
  // Raise the client's limits so that they do not affect the measurement.
  options.writes.queued_per_shard = std::max(options.writes.queued_per_shard, bench.in_flight);
  options.limits.operations = std::max<std::size_t>(options.limits.operations, bench.in_flight);
  options.limits.in_flight_per_node = std::max<std::size_t>(options.limits.in_flight_per_node, bench.in_flight);
  options.limits.bytes =
      std::max(options.limits.bytes, std::size_t{bench.in_flight} * (bench.value_bytes + bytes_beside_value));
  return options;
}

/// Calls `load.tick()` when needed and `show` periodically, until `end` is reached or a stop signal arrives.
template <class Show>
void drive_load(Load& load, Clock::duration between, Stop& stop, TimePoint end, Show show) {
  auto next_progress = Clock::now();
  while (!stop.requested() && Clock::now() < end) {
    load.tick();
    if (Clock::now() >= next_progress) {
      show_progress(show());
      next_progress += progress_interval;
    }
    std::this_thread::sleep_for(between);
    stop.wait_until(std::min({load.next_tick(), next_progress, end}));
  }
  load.finish();
  show_progress("");
}

/// Stores every key once. Returns the error of the first failed write, if any.
Outcome<void> fill(Client& client, const Bench& bench, const std::vector<std::string>& keys, Stop& stop) {
  const auto next = [&bench, &keys, number = std::uint32_t{0}]() mutable -> std::optional<KeyValue> {
    if (number == bench.keys) return std::nullopt;
    return KeyValue{keys[number++], std::string(bench.value_bytes, 'v')};
  };
  std::atomic<std::uint64_t> stored = 0;
  const auto count = [&stored](const BulkProgress& progress) { stored = progress.succeeded; };
  std::promise<BulkResult> promise;
  std::future<BulkResult> ended = promise.get_future();
  const Operation call = client.put_many(
      next, {.ttl = bench_ttl(bench), .max_failures = 1, .progress = count, .unenforced = true},
      [promise = std::move(promise)](BulkResult result) mutable { promise.set_value(std::move(result)); });
  do {
    show_progress(fmt::format("storing keys: {} of {} (--keys)", grouped(stored), grouped(bench.keys)));
    if (stop.requested()) call.cancel();
  } while (ended.wait_for(progress_interval) != std::future_status::ready);
  show_progress("");
  const BulkResult result = ended.get();
  if (result || stop.requested()) return {};
  return tl::unexpected(
      client_failure(result.failed.empty() ? result.error() : result.failed.front().error, bench.target));
}

std::string load_status(const Load& load, Clock::duration passed, const Bench& bench, double rate) {
  const auto seconds = [](Duration duration) { return std::chrono::duration<double>(duration).count(); };
  return fmt::format("{:.1f} of {:.1f} s: {} per second, {} failed", seconds(passed), seconds(bench.time),
                     grouped(static_cast<std::uint64_t>(rate)), grouped(load.failed()));
}

Outcome<void> measure(const Bench& bench, BenchKeys chosen, Client& client, Stop& stop, Format format) {
  // A wrong number of shards or lost writes invalidate the results. They are printed at the end, below the progress.
  const Warnings warnings{client, bench.target, format};
  stop.listen();
  Outcome<void> filled = fill(client, bench, chosen.keys, stop);
  // The note would only distract from the error of a server that has never answered.
  if (!chosen.note.empty() && (filled || chosen.proven_shards)) write_note(chosen.note, format);
  if (!filled || stop.requested()) return filled;

  Load load(client, bench, std::move(chosen.keys), stop);
  const auto began = Clock::now();
  auto last_time = began;
  std::uint64_t last_count = 0;
  drive_load(load, bench.rate ? Clock::duration{pause_at_rate} : Clock::duration{pause}, stop, began + bench.time, [&] {
    const auto now = Clock::now();
    const std::uint64_t count = load.succeeded();
    const double passed = std::chrono::duration<double>(now - std::exchange(last_time, now)).count();
    const double since = static_cast<double>(count - std::exchange(last_count, count));
    return load_status(load, now - began, bench, passed > 0 ? since / passed : 0);
  });
  if (load.succeeded() == 0 && load.first_error()) {
    return tl::unexpected(client_failure(*load.first_error(), bench.target));
  }
  return write_stdout(format == Format::json ? to_json(bench, load.result()) + '\n' : to_text(bench, load.result()));
}

}  // namespace

Outcome<void> run(const Bench& bench, Format format) {
  Outcome<Target> target = with_reusable_token(bench.target);
  if (!target) return tl::unexpected(std::move(target.error()));
  Bench adjusted = bench;
  adjusted.target = std::move(*target);
  BenchKeys chosen = choose_keys(adjusted, format);
  if (chosen.proven_shards) adjusted.target = with_proven_shards(adjusted.target, *chosen.proven_shards, format);
  if (!chosen.note.empty()) {
    // The numbers in these keys have more digits, which must not take an entry beyond the limit.
    const std::size_t room =
        options_of(bench).limits.entry_bytes - bench.target.base.key_prefix.size() - chosen.keys.back().size();
    adjusted.value_bytes = std::min(bench.value_bytes, static_cast<std::uint32_t>(room));
  }
  Stop stop{Stop::Hangup::stops};
  Outcome<Client> client = connect(adjusted.target, options_of(adjusted));
  if (!client) return tl::unexpected(std::move(client.error()));
  return close_client(*client, stop, measure(adjusted, std::move(chosen), *client, stop, format), format);
}

}  // namespace norikv::cli
