#pragma once

#include <cstddef>
#include <cstdint>
#include <deque>
#include <optional>
#include <string_view>
#include <vector>

#include <norikv/types.hpp>

namespace norikv::testing {

/// The network conditions that a proxy simulates.
struct FlowConditions {
  Duration delay{};
  std::optional<std::uint64_t> bytes_per_second{};  ///< nullopt = unlimited.
  bool held = false;
};

/// Buffers one direction of a connection and decides when its bytes may be forwarded. Uses no socket or clock.
class Flow {
 public:
  /// The most bytes that are buffered; further bytes stay in the socket.
  static constexpr std::size_t capacity = 256 * 1024;

  [[nodiscard]] std::size_t room() const noexcept { return waiting() < capacity ? capacity - waiting() : 0; }
  [[nodiscard]] bool empty() const noexcept { return waiting() == 0; }

  void take_in(std::string_view bytes, const FlowConditions& conditions, TimePoint now);
  /// The bytes that may be forwarded now. The view is valid until the flow is modified.
  [[nodiscard]] std::string_view ready(const FlowConditions& conditions, TimePoint now);
  void passed_on(std::size_t count);
  /// When more bytes become ready under these conditions; `TimePoint::max()` if waiting alone releases none.
  [[nodiscard]] TimePoint next(const FlowConditions& conditions, TimePoint now) const;

 private:
  struct Arrival {
    TimePoint due;
    std::size_t end;  ///< End offset of these bytes, from the beginning of the flow.
  };
  [[nodiscard]] std::size_t waiting() const noexcept { return bytes_.size() - begin_; }
  void refill(std::uint64_t bytes_per_second, TimePoint now);

  std::vector<char> bytes_;
  std::size_t begin_ = 0;   ///< Index of the first byte in `bytes_` that is not forwarded yet.
  std::size_t passed_ = 0;  ///< Total bytes forwarded.
  std::deque<Arrival> arrivals_;
  double allowance_ = 0;
  std::optional<TimePoint> refilled_;
};

}  // namespace norikv::testing
