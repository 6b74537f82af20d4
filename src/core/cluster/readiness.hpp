#pragma once

#include <cstddef>
#include <cstdint>
#include <map>
#include <set>
#include <string_view>

#include <norikv/client.hpp>

#include "core/environment.hpp"

namespace norikv::core {

/// The pending `wait_ready` calls.
class Readiness {
 public:
  explicit Readiness(Environment& environment) : env_(environment) {}

  /// Returns an id for `end` and `fail`.
  std::uint64_t wait(Need need, TimePoint deadline, ReadyCallback callback);
  void end(std::uint64_t id, Result<void> result);
  void fail(std::uint64_t id, ErrorCode code, std::string_view why, ErrorCause cause = ErrorCause::none);
  void fail_all(ErrorCode code, std::string_view why);
  /// Completes the waiters that are satisfied when `up` of `all` nodes are up.
  void on_nodes(std::size_t up, std::size_t all);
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
  };

  Environment& env_;
  std::map<std::uint64_t, Waiter> waiters_;
  std::set<std::size_t> refusing_;
  std::uint64_t next_ = 1;
};

}  // namespace norikv::core
