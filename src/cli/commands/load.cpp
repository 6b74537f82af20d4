#include "cli/commands/load.hpp"

#include <sys/resource.h>

#include <chrono>
#include <future>
#include <utility>

#include <fmt/format.h>

namespace norikv::cli {
namespace {

using Clock = TimePoint::clock;

/// How long the keys remain after the run.
constexpr auto spare_ttl = std::chrono::hours{1};

double own_cpu_seconds() {
  rusage usage{};
  (void)getrusage(RUSAGE_SELF, &usage);
  const auto seconds = [](const timeval& time) {
    return static_cast<double>(time.tv_sec) + static_cast<double>(time.tv_usec) / 1e6;
  };
  return seconds(usage.ru_utime) + seconds(usage.ru_stime);
}

}  // namespace

Duration bench_ttl(const Bench& bench) { return std::min<Duration>(bench.time + spare_ttl, max_duration); }

Load::Load(Client& client, const Bench& bench, std::vector<std::string> keys, const Stop& stop)
    : client_(client), bench_(bench), stop_(stop), value_(bench.value_bytes, 'v'), keys_(std::move(keys)) {
  put_options_.ttl = bench_ttl(bench);
  put_options_.unenforced = true;
}

void Load::tick() {
  client_.post([this] {
    if (!began_) {
      began_ = Clock::now();
      cpu_at_begin_ = own_cpu_seconds();
    }
    start_due();
  });
}

void Load::finish() {
  std::promise<void> ended;
  client_.post([&] {
    if (began_ && bench_.rate) start_due();  // operations that became due since the last tick
    finished_ = true;
    // Drain here, after the last start: until `finished_` is set, callbacks start more operations.
    client_.drain([&ended] { ended.set_value(); });
    if (!began_) return;
    result_.seconds = std::chrono::duration<double>(Clock::now() - *began_).count();
    result_.cpu_seconds = own_cpu_seconds() - cpu_at_begin_;
    result_.in_time = succeeded_;
    const auto due = static_cast<std::uint64_t>(result_.seconds * bench_.rate.value_or(0));
    result_.not_started = due > started_ && in_flight_ >= bench_.in_flight ? due - started_ : 0;
  });
  ended.get_future().wait();
}

void Load::start_due() {
  const TimePoint now = Clock::now();
  while (!finished_ && in_flight_ < bench_.in_flight) {
    TimePoint due = now;
    if (bench_.rate) {
      const double seconds = static_cast<double>(started_) / *bench_.rate;
      due = *began_ + std::chrono::duration_cast<TimePoint::duration>(std::chrono::duration<double>(seconds));
      if (due > now) return need_tick(due);
    }
    start(due);
  }
  need_tick(TimePoint::max());
}

void Load::need_tick(TimePoint when) {
  if (when < next_tick_.exchange(when)) stop_.wake();
}

void Load::start(TimePoint due) {
  const std::string& key = keys_[started_++ % keys_.size()];
  ++in_flight_;
  if (bench_.verb == Verb::put) {
    client_.put(key, value_, put_options_,
                [this, due](const Result<Written>& written) { on_end(due, written ? nullptr : &written.error()); });
    return;
  }
  client_.get(key, [this, due](const Result<std::optional<Entry>>& found) {
    if (found && !*found) ++result_.missing;
    on_end(due, found ? nullptr : &found.error());
  });
}

void Load::on_end(TimePoint due, const Error* error) {
  --in_flight_;
  if (error != nullptr) {
    // Leave the replacement to the next tick, so that immediate failures do not cause a busy loop.
    ++failed_;
    ++result_.errors[std::string{to_string(error->code)}];
    if (!first_error_) first_error_ = *error;
    return need_tick(Clock::now());
  }
  result_.latencies.add(std::chrono::duration_cast<Duration>(Clock::now() - due));
  ++succeeded_;
  if (finished_) return;
  if (bench_.rate)
    start_due();
  else
    start(Clock::now());
}

}  // namespace norikv::cli
