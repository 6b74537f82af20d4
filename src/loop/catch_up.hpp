#pragma once

#include <chrono>
#include <cstdint>
#include <optional>

#include <norikv/types.hpp>

namespace norikv::loop {

/// Defers timeouts after the loop was blocked. Such a loop runs its timers first, while replies that arrived in the
/// meantime still wait in sockets and in the mailbox. Timeouts must not fire until those have been read. A further
/// block does not extend the wait, because the timers of a loop that is always slow would then never fire.
class CatchUp {
 public:
  /// Lateness that is usual on a busy machine.
  static constexpr Duration usual = std::chrono::milliseconds{20};

  /// Whether timeouts may fire now; if not, the caller must request another turn immediately. `due`: the earliest
  /// timeout; `rounds`: `EventLoop::rounds`.
  [[nodiscard]] bool may_time_out(std::optional<TimePoint> due, TimePoint now, std::uint64_t rounds) noexcept {
    if (!due || now - *due <= usual) {
      from_.reset();
      return true;
    }
    // The first round may have begun before the sockets were read.
    if (!from_) from_ = rounds + 2;
    if (rounds < *from_) return false;
    from_.reset();
    return true;
  }

  /// Whether timeouts were deferred, and `may_time_out` would allow them now.
  [[nodiscard]] bool has_caught_up(std::uint64_t rounds) const noexcept { return from_ && rounds >= *from_; }

 private:
  std::optional<std::uint64_t> from_;  ///< While it waits: the round after which those replies have been read.
};

}  // namespace norikv::loop
