#include "core/routing/rounds.hpp"

namespace norikv::core {

std::size_t Rounds::next(std::uint32_t shard, Rotation& rotation, TimePoint now) const {
  const std::size_t count = cluster_.index_count();
  if (round_over(rotation, now)) rotation.asked.assign(count, false);
  rotation.asked.resize(count);
  const auto may_be_asked = eligible(now);
  for (std::size_t step = 0; step < count; ++step) {
    const std::size_t node = (shard + step) % count;
    if (rotation.asked[node] || !may_be_asked(node)) continue;
    rotation.asked[node] = true;
    return node;
  }
  return shard % count;  // not reached: there is a node, and a round that is not over has an eligible one left
}

void Rounds::mark_asked(std::size_t node, Rotation& rotation, TimePoint now) const {
  if (node < rotation.asked.size() && rotation.asked[node]) return;
  if (round_over(rotation, now)) rotation.asked.assign(cluster_.index_count(), false);
  rotation.asked.resize(cluster_.index_count());
  rotation.asked[node] = true;
}

bool Rounds::round_over(const Rotation& rotation, TimePoint now) const {
  if (rotation.asked.empty()) return true;
  const auto may_be_asked = eligible(now);
  const auto is_asked = [&](std::size_t node) { return node < rotation.asked.size() && rotation.asked[node]; };
  return !any_node([&](std::size_t node) { return !is_asked(node) && may_be_asked(node); });
}

std::optional<std::size_t> Rounds::other_replica(std::uint32_t shard, std::size_t first, TimePoint now) const {
  const std::size_t count = cluster_.index_count();
  for (std::size_t step = 1; step < count; ++step) {
    const std::size_t node = (first + step) % count;
    if (cluster_.present(node) && cluster_.lists(node, shard) && is_usable(node, now)) return node;
  }
  return std::nullopt;
}

bool Rounds::is_usable(std::size_t node, TimePoint now) const {
  return !cluster_.is_unreachable(node) && breakers_[node].allows(now);
}

}  // namespace norikv::core
