#pragma once

#include <cstddef>
#include <cstdint>
#include <map>
#include <utility>
#include <vector>

#include "core/environment.hpp"
#include "core/ids.hpp"

namespace norikv::core {

/// The requests in flight that may be opening a shard on their node: at most one per node and shard, because two
/// openings that overlap lose data. Each has a timer, at which the session checks it.
class Openings {
 public:
  explicit Openings(Environment& environment) : env_(environment) {}

  /// Registers the opening request, or sets its timer again.
  void watch(std::size_t node, std::uint32_t shard, CallId call, TimePoint now) {
    const TimerToken token{TimerKind::opening, static_cast<std::uint64_t>(call)};
    openings_[{shard, node}] = {call, env_.timers.schedule(now + env_.options.retry.attempt_timeout, token)};
  }
  /// The opening request has completed.
  void end(std::size_t node, std::uint32_t shard) {
    env_.timers.cancel(openings_.at({shard, node}).timer);
    openings_.erase({shard, node});
  }

  [[nodiscard]] bool empty() const { return openings_.empty(); }
  [[nodiscard]] bool has(std::size_t node, std::uint32_t shard) const { return openings_.contains({shard, node}); }
  [[nodiscard]] std::vector<CallId> calls() const {
    std::vector<CallId> calls;
    calls.reserve(openings_.size());
    for (const auto& [place, opening] : openings_) calls.push_back(opening.call);
    return calls;
  }

 private:
  struct Opening {
    CallId call{};
    TimerId timer;
  };

  Environment& env_;
  std::map<std::pair<std::uint32_t, std::size_t>, Opening> openings_;  // by shard and node
};

}  // namespace norikv::core
