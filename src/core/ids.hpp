#pragma once

#include <algorithm>
#include <cstdint>
#include <deque>
#include <functional>
#include <iterator>

namespace norikv::core {

// Layers refer to objects by id, never by pointer, so that a late reply for an unknown id can be dropped.
enum class OpId : std::uint64_t {};     ///< One operation of a user, or one probe.
enum class CallId : std::uint64_t {};   ///< One request in flight.
enum class WatchId : std::uint64_t {};  ///< One topology stream.

/// Removes an operation from a queue, if it is there. Fast for the two common cases: timeouts remove from the front,
/// and bulk cancellation from the back.
template <class Waiting, class Id = std::identity>
void erase_waiter(std::deque<Waiting>& waiting, OpId id, Id id_of = {}) {
  const bool last = !waiting.empty() && std::invoke(id_of, waiting.back()) == id;
  const auto place = last ? std::prev(waiting.end()) : std::ranges::find(waiting, id, id_of);
  if (place != waiting.end()) waiting.erase(place);
}

}  // namespace norikv::core
