#include "simulation/service/service.hpp"

#include <algorithm>
#include <memory>
#include <utility>
#include <vector>

#include "util/text.hpp"

namespace norikv::simulation {

using namespace std::chrono_literals;

Service::Service(FlowScenario scenario, Tracing tracing, Report& report)
    : scenario_(std::move(scenario)),
      report_(report),
      trace_(agenda_, tracing == Tracing::on),
      host_(scenario_, agenda_, trace_, servers_, guarantees_, nullptr) {
  network().stop_faults();
  network().keep_log();
}

Service::~Service() {
  report_.trace += trace_.text();
  report_.steps += agenda_.steps();
  report_.operations += guarantees_.asked().size();
  report_.succeeded +=
      static_cast<std::size_t>(std::ranges::count(guarantees_.asked(), Asked::Outcome::succeeded, &Asked::outcome));
  report_.requests += guarantees_.requests();
}

void Service::warm_up() {
  Work& reads = new_work("the first gets");
  start_steadily(reads, OperationKind::get, 10 + 4 * static_cast<int>(scenario_.cluster.total_shards), 4s);
  await(reads);
  Work& writes = new_work("the first puts");
  start_steadily(writes, OperationKind::put, 5, 2s);
  await(writes);
}

void Service::close() {
  host_.post([this] { host_.close(0s); });
  pass(3s);
  guarantees_.at_end();
  host_.check_released();
  throw_violation();
}

// --- work ---

Work& Service::new_work(std::string name) { return works_.emplace_back(Work{std::move(name), now()}); }

void Service::start(Work& work, OperationKind kind, std::size_t count) {
  work.pending += count;
  for (; count > 0; --count) host_.post([this, &work, kind] { submit(work, kind, nullptr); });
}

void Service::start_steadily(Work& work, OperationKind kind, int per_second, Duration time) {
  for (Duration at{0}; at < time; at += Duration{1s} / per_second) {
    ++work.pending;
    agenda_.after(at, [this, &work, kind] { host_.post([this, &work, kind] { submit(work, kind, nullptr); }); });
  }
}

void Service::read_beside(Work& work, std::size_t readers, const Work& other) {
  work.pending += readers;
  for (; readers > 0; --readers) host_.post([this, &work, &other] { submit(work, OperationKind::get, &other); });
}

void Service::submit(Work& work, OperationKind kind, const Work* repeat_during) {
  const ClientOptions& options = scenario_.options;
  const std::uint64_t number = guarantees_.on_single({kind, new_key(), options.writes.repeatable}, options.timeout);
  trace_("operation {}: {}", number, to_string(kind));
  const auto tell = [this, &work, kind, number, repeat_during](const auto& result) {
    const Error* const error = result ? nullptr : &result.error();
    if (trace_.on()) trace_("operation {} ends: {}", number, result ? "ok" : error->describe());
    guarantees_.on_result(number, error);
    on_end(work, error);
    if (!result || repeat_during == nullptr || repeat_during->pending == 0) return;
    ++work.pending;
    submit(work, kind, repeat_during);
  };
  core::Callback callback = PutCallback{tell};
  if (kind == OperationKind::get) callback = GetCallback{tell};
  host_.submit(number, std::to_string(number) + ',', options.timeout, std::move(callback));
}

void Service::start_bulk(Work& work, OperationKind kind, std::size_t entries) {
  ++work.pending;
  host_.post([this, &work, kind, entries] {
    std::vector<Asked> asked(entries);
    for (Asked& entry : asked) entry = {kind, new_key(), true};
    const std::size_t bulk = guarantees_.on_bulk(std::move(asked), SIZE_MAX);
    const std::uint64_t first = guarantees_.bulks()[bulk].first;
    trace_("bulk call {}: {}, operations {} to {}", bulk, to_string(kind), first, first + entries - 1);
    flow::BulkOrder order = host_.order_of(first);
    for (std::uint64_t number = first; number < first + entries; ++number)
      order.entries.emplace_back(guarantees_.asked()[number].key, std::to_string(number) + ',');
    const auto found =
        std::make_shared<std::vector<Result<std::optional<Entry>>>>(kind == OperationKind::get ? entries : 0);
    order.found = found->data();
    order.progress = [this, bulk](const BulkProgress& progress) { guarantees_.on_progress(bulk, progress); };
    order.callback = [this, &work, bulk, found](const BulkResult& result) {
      guarantees_.on_result(bulk, result, *found);
      if (result) return on_end(work, nullptr);
      const Error& error = result.error();
      on_end(work, &error, Call::bulk);
    };
    host_.start(std::move(order));
  });
}

void Service::start_snapshot(Work& work, std::uint32_t shard) {
  ++work.pending;
  host_.post([this, &work, shard] {
    host_.snapshot(shard, [this, &work, shard](const Result<ShardInfo>& result) {
      trace_("the snapshot of shard {} ends: {}", shard, result ? "ok" : result.error().describe());
      on_end(work, result ? nullptr : &result.error());
    });
  });
}

void Service::on_end(Work& work, const Error* error, Call call) {
  --work.pending;
  work.took = now() - work.began;
  if (error == nullptr) return;
  // It is documented that a write has an unknown outcome if the server loses it and the read-back comes late.
  const bool is_repeatable = call == Call::bulk || scenario_.options.writes.repeatable;
  if (!is_repeatable && error->code == ErrorCode::aborted && error->cause == ErrorCause::write_unconfirmed) {
    ++work.unconfirmed;
    return;
  }
  const bool awaited_opening =
      error->cause == ErrorCause::shard_opening || error->cause == ErrorCause::shard_count_unknown;
  if (error->code == ErrorCode::deadline_exceeded && awaited_opening) ++work.timed_out_at_opening;
  if (work.failed++ == 0) work.first_error = error->describe();
}

// --- time ---

void Service::pass(Duration time) {
  for (const TimePoint end = now() + time; agenda_.advance(end);) throw_violation();
}

void Service::await(const Work& work) {
  for (const TimePoint end = now() + 2min; work.pending > 0 && agenda_.advance(end);) throw_violation();
  if (work.pending > 0) fail_property("progress", work.name + ": no end after two minutes");
  trace_("{}: took {}, {} failed", work.name, util::to_text(work.took), work.failed);
}

void Service::expect_success(const Work& work, const char* check) {
  await(work);
  if (work.failed > 0) fail_property(check, fmt::format("{}: {} failed: {}", work.name, work.failed, work.first_error));
}

void Service::throw_violation() const {
  if (guarantees_.violation()) throw Violation{*guarantees_.violation()};
  if (agenda_.steps() > 1'000'000) fail_property("bounded-load", "the run exceeds the step limit");
}

}  // namespace norikv::simulation
