#pragma once

#include <cstdint>
#include <map>
#include <string_view>
#include <utility>

#include <norikv/client.hpp>

#include "core/environment.hpp"
#include "core/ids.hpp"
#include "util/make_error.hpp"

namespace norikv::core {

/// The pending calls of `Client::sleep`.
class Sleeps {
 public:
  explicit Sleeps(Environment& environment) : env_(environment) {}

  void start(OpId id, TimePoint until, ReadyCallback callback) {
    const TimerId timer = env_.timers.schedule(until, {TimerKind::sleep, std::to_underlying(id)});
    sleeps_.emplace(id, Sleep{std::move(callback), timer});
  }
  void succeed(OpId id) { end(id, {}); }
  /// Does nothing if the id is not that of a pending sleep.
  void fail(OpId id, ErrorCode code, std::string_view why) {
    if (sleeps_.contains(id)) end(id, tl::make_unexpected(util::make_error(code, why)));
  }
  void fail_all(ErrorCode code, std::string_view why) {
    while (!sleeps_.empty()) fail(sleeps_.begin()->first, code, why);
  }
  [[nodiscard]] bool empty() const { return sleeps_.empty(); }

 private:
  struct Sleep {
    ReadyCallback callback;
    TimerId timer;
  };

  void end(OpId id, Result<void> result) {
    Sleep sleep = std::move(sleeps_.extract(id).mapped());
    env_.timers.cancel(sleep.timer);
    env_.out.deliveries.emplace_back(ReadyResult{std::move(sleep.callback), std::move(result)});
  }

  Environment& env_;
  std::map<OpId, Sleep> sleeps_;
};

}  // namespace norikv::core
