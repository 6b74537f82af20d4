#pragma once

#include <chrono>
#include <cstdint>

#include <norikv/types.hpp>

#include "util/random.hpp"

namespace norikv::watch {

/// The time for which polls leave it to other programs to open shards after an outage, if the client can't take the
/// lock.
///
/// It is random, so that one of several watching programs is first. It starts again whenever the server is seen to
/// start or to open a shard, so that the others wait until that program, or a start script, has finished.
class OpeningDelay {
 public:
  /// More than the slowest opening that was measured (3 s), and the view that reports it (1 s).
  static constexpr Duration shortest = std::chrono::seconds{5};
  /// An opening after SIGKILL takes about 0.7 s. The first two of three programs come that close once in 20 restarts.
  static constexpr Duration longest = std::chrono::seconds{45};
  /// After this time it does not start again, or a server that keeps opening other shards would stop polls for good.
  static constexpr Duration restarts_for = std::chrono::minutes{2};

  /// `progress`: see `Server::progress`.
  OpeningDelay(util::Random& random, std::uint64_t progress, TimePoint now)
      : length_(shortest + random.jitter(longest - shortest)), progress_(progress), created_(now), started_(now) {}

  void on_progress(std::uint64_t progress, TimePoint now) {
    if (progress != progress_ && now < created_ + restarts_for) started_ = now;
    progress_ = progress;
  }
  [[nodiscard]] bool is_over(TimePoint now) const { return now >= started_ + length_; }

 private:
  Duration length_;
  std::uint64_t progress_;
  TimePoint created_;
  TimePoint started_;
};

}  // namespace norikv::watch
