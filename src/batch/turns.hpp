#pragma once

#include <cstddef>
#include <cstdint>
#include <optional>
#include <set>
#include <unordered_map>
#include <vector>

#include "batch/recent.hpp"

namespace norikv::batch {

/// Limits how many bulk calls write at a time, because each has at least one entry running, whose timeout runs. A call
/// holds a turn of a shard while it has entries running there. The oldest waiting call is woken first. No clock.
///
/// Without a success for half a timeout nobody waits, so that the calls for a dead cluster fail together.
class Turns {
 public:
  using Call = std::uint64_t;

  /// `most`: the limit for all shards together.
  explicit Turns(std::size_t most) : most_(most) {}

  /// Takes a turn and returns nothing, or queues the call and returns when it must ask again, unless it is woken
  /// before.
  [[nodiscard]] std::optional<TimePoint> take_or_wait(Call call, std::uint32_t shard, Duration timeout, TimePoint now);
  void stop_waiting(Call call, std::uint32_t shard);
  void on_success(std::uint32_t shard, Duration timeout, TimePoint now);
  void give_back(std::uint32_t shard);
  /// The calls that should ask again, because turns were given back.
  [[nodiscard]] std::vector<Call> take_woken();

 private:
  struct Queue {
    std::size_t held = 0;
    TimePoint quiet_since{};  // the last success, or the first turn
    std::set<Call> waiting;
  };
  struct Shard {
    Queue queue;
    Recent completed;
    std::size_t most = spare_writes;
  };

  const std::size_t most_;
  Queue all_;
  std::unordered_map<std::uint32_t, Shard> shards_;
  std::set<std::uint32_t> freed_;  // shards
};

}  // namespace norikv::batch
