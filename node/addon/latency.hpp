#pragma once

#include <algorithm>
#include <cstddef>
#include <optional>

#include <norikv/stats.hpp>

namespace norikv::node {

/// Adds a sample to a histogram.
inline void record(LatencyHistogram& histogram, Duration duration) {
  std::size_t bucket = 0;
  for (std::size_t last = LatencyHistogram::bucket_count - 1; bucket < last;) {
    const std::size_t middle = (bucket + last) / 2;
    if (duration < LatencyHistogram::upper_bound(middle)) {
      last = middle;
    } else {
      bucket = middle + 1;
    }
  }
  histogram.buckets.at(bucket) += 1;
  histogram.count += 1;
  histogram.sum += duration;
  histogram.max = std::max(histogram.max, duration);
}

/// The latency of reads or writes as their callers see it. Its samples are the library's, except in the periods in
/// which src/waiting.ts has taken over. Each `library` is the library's histogram at that moment.
class CallerLatency {
 public:
  void take_over(const LatencyHistogram& library) {
    samples_ = total(library);
    library_at_start_.reset();
  }
  void hand_back(const LatencyHistogram& library) { library_at_start_ = library; }
  void add(Duration duration) { record(samples_, duration); }

  [[nodiscard]] LatencyHistogram total(const LatencyHistogram& library) const {
    LatencyHistogram result = samples_;
    result.max = std::max(result.max, library.max);
    if (!library_at_start_) return result;
    for (std::size_t bucket = 0; bucket < result.buckets.size(); ++bucket)
      result.buckets.at(bucket) += library.buckets.at(bucket) - library_at_start_->buckets.at(bucket);
    result.count += library.count - library_at_start_->count;
    result.sum += library.sum - library_at_start_->sum;
    return result;
  }

 private:
  LatencyHistogram samples_;  ///< All but those of the library's current period.
  /// The library's histogram when its current period began; unset while JavaScript measures.
  std::optional<LatencyHistogram> library_at_start_ = LatencyHistogram{};
};

}  // namespace norikv::node
