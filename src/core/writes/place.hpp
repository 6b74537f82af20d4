#pragma once

#include <algorithm>
#include <cstddef>
#include <cstdint>

#include <norikv/types.hpp>

#include "core/ids.hpp"
#include "core/server_assumptions.hpp"

namespace norikv::core {

/// A lane is the write queue of one shard (see `Request::lane` for the exception). Vectors are stored in shard 0 but
/// have this lane, so that they do not wait for the keys of that shard.
inline constexpr std::uint32_t vector_lane = 0xffffffff;

/// The unit of write ordering: writes of the same place run one at a time, in the order of submission.
struct Place {
  std::uint32_t lane = 0;
  std::uint64_t key = 0;  ///< The hash of the key.
  bool by_key = false;    ///< Its write is ordered by key only, whatever the client's options.
  friend bool operator==(const Place&, const Place&) = default;
};

/// What the queue of a shard knows about a write.
struct QueuedWrite {
  OpId id{};
  Place place;
  TimePoint deadline = TimePoint::max();
  bool exclusive = false;
};

/// Computes until when a replaced write may be sent again, so that the writes that wait behind it do not time out.
/// Before their earliest deadline it leaves the time for one write for each of them, and for `spare` retries.
class RepetitionLimit {
 public:
  /// Counts a waiting write. Returns false once more than `max_waiting` wait. `until` then allows no repetition,
  /// whatever their deadlines are, so the caller need not walk through the rest of a long queue.
  bool add(TimePoint deadline) {
    add_deadline(deadline);
    return ++waiting_ <= max_waiting;
  }
  /// For a write that will be sent as one with a write that was counted.
  void add_deadline(TimePoint deadline) { first_deadline_ = std::min(first_deadline_, deadline); }
  [[nodiscard]] TimePoint until() const {
    return waiting_ > max_waiting ? TimePoint::min() : first_deadline_ - (waiting_ + spare) * server::time_for_a_write;
  }

 private:
  static constexpr int max_waiting = 8, spare = 3;
  TimePoint first_deadline_ = TimePoint::max();
  int waiting_ = 0;
};

struct PlaceHash {
  std::size_t operator()(const Place& place) const noexcept {
    return static_cast<std::size_t>(place.key ^ (place.lane * 0x9e3779b97f4a7c15));
  }
};

}  // namespace norikv::core
