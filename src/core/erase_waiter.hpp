#pragma once

#include <algorithm>
#include <functional>
#include <iterator>

#include "core/ids.hpp"

namespace norikv::core {

/// Removes an operation from a queue; false if it is not there. Fast for the two common cases: timeouts remove from the
/// front, and bulk cancellation from the back.
template <class Queue, class Id = std::identity>
bool erase_waiter(Queue& waiting, OpId id, Id id_of = {}) {
  const bool last = !waiting.empty() && std::invoke(id_of, waiting.back()) == id;
  const auto place = last ? std::prev(waiting.end()) : std::ranges::find(waiting, id, id_of);
  if (place == waiting.end()) return false;
  waiting.erase(place);
  return true;
}

}  // namespace norikv::core
