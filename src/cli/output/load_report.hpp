#pragma once

#include <array>
#include <cstddef>
#include <cstdint>
#include <map>
#include <string>
#include <vector>

#include "cli/arguments/invocation.hpp"

// The results of `bench` and their formatting. No I/O.
namespace norikv::cli {

/// Counts durations, in buckets that are at most 1/32 of their value wide.
class Latencies {
 public:
  /// The number of latencies from the previous row's bound (inclusive) to `below` (exclusive).
  struct Row {
    Duration below;
    std::uint64_t count;
  };

  void add(Duration latency);

  [[nodiscard]] std::uint64_t count() const { return count_; }
  [[nodiscard]] Duration max() const { return max_; }
  /// The quantile for `share` (0 to 1), at most 1/32 too high; 0 if there are no samples.
  [[nodiscard]] Duration quantile(double share) const;
  /// Rows with bounds 1, 2, 5, 10 ..., from the first non-empty row to the last.
  [[nodiscard]] std::vector<Row> rows() const;

 private:
  static constexpr unsigned bits = 5;  // the bits after a value's leading one that select its bucket
  static std::size_t bucket_of(std::uint64_t nanoseconds);
  static std::uint64_t end_of(std::size_t bucket);

  std::array<std::uint64_t, (64U << bits)> buckets_{};
  std::array<std::uint64_t, 28> rows_{};
  std::uint64_t count_ = 0;
  Duration max_{0};
};

struct LoadResult {
  Latencies latencies{};          ///< All successful operations, including those in flight at the end of the run.
  std::uint64_t in_time = 0;      ///< Operations that succeeded before the end of the run.
  std::uint64_t not_started = 0;  ///< Operations that were due but held back by the `in_flight` limit.
  std::uint64_t missing = 0;      ///< Successful gets that found no value.
  std::map<std::string, std::uint64_t> errors{};  ///< How many failed, by the name of their `ErrorCode`.
  double seconds = 0;
  double cpu_seconds = 0;

  [[nodiscard]] std::uint64_t failed() const;
};

/// Several lines with a histogram, for people.
[[nodiscard]] std::string to_text(const Bench& bench, const LoadResult& result);
/// One JSON object.
[[nodiscard]] std::string to_json(const Bench& bench, const LoadResult& result);
/// Three significant digits, such as "1.25 ms".
[[nodiscard]] std::string to_short_text(Duration duration);
/// Such as "1,234,567".
[[nodiscard]] std::string grouped(std::uint64_t number);

}  // namespace norikv::cli
