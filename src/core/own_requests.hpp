#pragma once

#include <cstddef>
#include <cstdint>
#include <optional>
#include <vector>

#include "core/cluster/cluster_state.hpp"
#include "core/environment.hpp"
#include "core/openings/openings.hpp"
#include "core/own_request.hpp"
#include "core/routing/calls.hpp"
#include "core/token_cache.hpp"
#include "core/writes/write_pipeline.hpp"

namespace norikv::core {

/// Sends the requests for the client's own keys, which the lock for openings and the measurements of offsets decide on.
/// These requests wait for no lane and no slot, because the operations that fill those may be waiting for them. A write
/// is only delayed until it has its distance from the user's last write.
class OwnRequests {
 public:
  OwnRequests(Environment& environment, const ClusterState& cluster, TokenCache& tokens, Calls& calls,
              Openings& openings, WritePipeline& writes)
      : env_(environment), cluster_(cluster), tokens_(tokens), calls_(calls), openings_(openings), writes_(writes) {}

  /// Returns `CallId{}` if the request can't be sent now.
  [[nodiscard]] CallId send(std::size_t node, const OwnRequest& request, CallRecord::Own purpose, TimePoint now);
  /// Call it after each input, before the user's writes start. Those then wait for the client's own.
  void start_delayed_writes(TimePoint now);
  /// Sets the timer for the next delayed write, or for `next_decision` if that is earlier.
  void set_timer(std::optional<TimePoint> next_decision);
  /// Drops the delayed writes, and stops the timer.
  void stop();

 private:
  struct DelayedWrite {
    Call call;
    std::uint32_t lane = 0;
    TimePoint at{};
    CallId follows{};  // a large write, whose answer this one awaits until `at`
  };

  void delay(Call call, const CallRecord& record, Duration timeout, TimePoint now);
  [[nodiscard]] CallId large_write_in_flight(std::size_t node, std::uint32_t lane) const;

  Environment& env_;
  const ClusterState& cluster_;
  TokenCache& tokens_;
  Calls& calls_;
  Openings& openings_;
  WritePipeline& writes_;
  std::vector<DelayedWrite> delayed_writes_;
  TimerId timer_;
  std::optional<TimePoint> timer_due_;
};

/// What the reply to such a request means.
[[nodiscard]] OwnAnswer own_answer_of(const CallRecord& call, const Reply& reply);

}  // namespace norikv::core
