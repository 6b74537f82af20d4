#pragma once

#include <chrono>
#include <cstddef>
#include <cstdint>
#include <utility>

#include <norikv/types.hpp>

#include "core/transport.hpp"

namespace norikv::core {

/// Tells whether a link is busy with slow transfers: it moves far more bytes than the promptly answered requests
/// account for. The mere movement of bytes would not do, because on a fast link other traffic would hide a request
/// that hangs.
class TransferDetector {
 public:
  /// A request was sent, or a view has arrived. Only the view's `bytes` count, because a request may still be moving.
  void on_message(std::size_t bytes = 0) { explained_ += framing_bytes + bytes; }
  /// A request has ended after `duration`. `bytes` is the size of request and reply together.
  void on_reply(std::size_t bytes, Duration duration) { on_message(duration < prompt ? bytes : 0); }

  /// Compares the link's counters with those of the previous sample.
  void sample(const LinkTraffic& traffic, TimePoint now) {
    // A new connection counts from zero. Sent bytes count only while more are waiting, because the kernel of a frozen
    // node acknowledges small requests too.
    const auto since = [](std::uint64_t before, std::uint64_t after) { return after > before ? after - before : 0; };
    const std::uint64_t moved = since(last_.received, traffic.received) +
                                (traffic.sending ? since(last_.acknowledged, traffic.acknowledged) : 0);
    last_ = traffic;
    if (moved <= 2 * std::exchange(explained_, 0) + framing_bytes) return;
    // One such sample may only have come between the arrival of a reply and its processing.
    if (now - seen_ < prompt) until_ = now + prompt;
    seen_ = now;
  }

  [[nodiscard]] bool is_transferring(TimePoint now) const { return now < until_; }

 private:
  /// Half of the default `attempt_timeout`: a transfer must be recognised before its attempt times out.
  static constexpr Duration prompt = std::chrono::milliseconds{500};

  LinkTraffic last_;
  std::uint64_t explained_ = 0;
  TimePoint seen_{};  // the last sample with unexplained bytes
  TimePoint until_{};
};

}  // namespace norikv::core
