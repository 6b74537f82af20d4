#pragma once

#include <atomic>
#include <cstdint>
#include <optional>
#include <string>
#include <vector>

#include <norikv/client.hpp>

#include "cli/commands/stop.hpp"
#include "cli/output/load_report.hpp"

namespace norikv::cli {

/// How long the keys of a run live. The TTL only tidies up, so the server need not enforce it.
[[nodiscard]] Duration bench_ttl(const Bench& bench);

/// Keeps operations in flight. The main thread owns it and calls the public methods; everything else runs on the
/// client's thread. Must stay alive until `finish` has returned.
class Load {
 public:
  /// The load wakes `stop` when `next_tick` moves to an earlier time.
  Load(Client& client, const Bench& bench, std::vector<std::string> keys, const Stop& stop);

  /// Starts the operations that are due, and replacements for failed ones.
  void tick();
  /// When `tick` is next needed; `TimePoint::max()` while completions alone keep the load running.
  [[nodiscard]] TimePoint next_tick() const { return next_tick_; }
  /// Stops starting operations and waits for those in flight, so that a stall at the end shows in the result.
  void finish();

  [[nodiscard]] std::uint64_t succeeded() const { return succeeded_; }
  [[nodiscard]] std::uint64_t failed() const { return failed_; }

  // Valid after `finish`.
  [[nodiscard]] const LoadResult& result() const { return result_; }
  [[nodiscard]] const std::optional<Error>& first_error() const { return first_error_; }

 private:
  void start_due();
  void start(TimePoint due);
  void on_end(TimePoint due, const Error* error);
  void need_tick(TimePoint when);

  Client& client_;
  const Bench& bench_;
  const Stop& stop_;
  std::string value_;
  std::vector<std::string> keys_;
  PutOptions put_options_;
  std::optional<TimePoint> began_;
  double cpu_at_begin_ = 0;
  std::uint64_t started_ = 0;
  std::uint32_t in_flight_ = 0;
  bool finished_ = false;
  LoadResult result_;
  std::optional<Error> first_error_;
  // Read by the main thread.
  std::atomic<TimePoint> next_tick_ = TimePoint::max();
  std::atomic<std::uint64_t> succeeded_ = 0;
  std::atomic<std::uint64_t> failed_ = 0;
};

}  // namespace norikv::cli
