#include "core/confirm/collision_detector.hpp"

#include "core/server_assumptions.hpp"

namespace norikv::core {

std::optional<CollisionDetector::Write> CollisionDetector::find(std::uint32_t shard, const Write& write) const {
  const auto found = recent_.find(shard);
  if (found == recent_.end()) return std::nullopt;
  std::optional<Write> collision;
  for (const Write& earlier : found->second) {
    const bool overlapped = write.started < earlier.acknowledged;
    if (overlapped && earlier.node == write.node && earlier.version == write.version) collision = earlier;
  }
  return collision;
}

void CollisionDetector::remember(std::uint32_t shard, const Write& write) {
  std::deque<Write>& writes = recent_[shard];
  // Drop writes that ended too long ago to overlap with any in flight.
  while (!writes.empty() && writes.front().acknowledged + forget_after < write.started) writes.pop_front();
  writes.push_back(write);
  if (writes.size() > server::most_colliding_writes) writes.pop_front();
}

}  // namespace norikv::core
