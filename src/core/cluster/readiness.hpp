#pragma once

#include <cstddef>
#include <cstdint>
#include <map>
#include <set>
#include <string_view>
#include <vector>

#include <norikv/client.hpp>

#include "core/environment.hpp"

namespace norikv::core {

/// The pending `wait_ready` calls. A call succeeds if enough nodes are up at any time before its deadline. The success
/// can be delayed until the first views of these nodes arrive, and only `cancel` can prevent it.
class Readiness {
 public:
  explicit Readiness(Environment& environment) : env_(environment) {}

  /// Returns an id for `cancel` and `fail`.
  std::uint64_t wait(Need need, TimePoint deadline, ReadyCallback callback);
  void cancel(std::uint64_t id);
  /// A call that only waits for views succeeds instead.
  void fail(std::uint64_t id, ErrorCode code, std::string_view why, ErrorCause cause = ErrorCause::none);
  void fail_all(ErrorCode code, std::string_view why);
  /// `ready_at` has a time for each of `all` nodes that is up: until when to wait for its first view, or else `now`.
  void on_nodes(const std::vector<TimePoint>& ready_at, std::size_t all, TimePoint now);
  /// A node that has refused the token is not ready until it accepts one.
  void on_refused(std::size_t node) { refusing_.insert(node); }
  /// Returns whether the node had refused.
  bool on_accepted(std::size_t node) { return !refusing_.empty() && refusing_.erase(node) > 0; }
  [[nodiscard]] const std::set<std::size_t>& refusing() const { return refusing_; }
  [[nodiscard]] bool empty() const { return waiters_.empty(); }

 private:
  struct Waiter {
    Need need{};
    ReadyCallback callback;
    TimerId timer;
    bool has_enough_nodes = false;
  };

  void end(std::uint64_t id, Result<void> result);

  Environment& env_;
  std::map<std::uint64_t, Waiter> waiters_;
  std::set<std::size_t> refusing_;
  std::uint64_t next_ = 1;
};

}  // namespace norikv::core
