#include "core/estimates/stall_clock.hpp"

#include "core/server_assumptions.hpp"

namespace norikv::core {

Duration StallClock::stopped_for_shard(std::uint32_t shard, TimePoint now) const {
  const auto found = shards_.find(shard);
  return stopped_for_client(now) + (found == shards_.end() ? Duration{0} : found->second.stopped);
}

TransferDetector& StallClock::link(std::size_t node) {
  if (node >= links_.size()) links_.resize(node + 1);
  return links_[node].detector;
}

void StallClock::on_answer(std::uint32_t shard) {
  if (const auto found = shards_.find(shard); found != shards_.end()) found->second.since_answer = {};
}

void StallClock::check(const std::set<std::uint32_t>& excused, TimePoint now) {
  const Duration paused = overdue(now);
  const Duration ran = now - (*next_check_ - interval) - paused;
  paused_ += paused;
  next_check_.reset();

  for (Link& each : links_) {
    if (each.detector.is_transferring(now)) each.stopped += ran;
  }
  bool any = false;
  for (const std::uint32_t id : excused) {
    Shard& shard = shards_[id];
    if (shard.since_answer >= server::longest_opening) continue;
    shard.stopped += ran;
    shard.since_answer += ran;
    any = true;
  }
  if (any) cluster_ += ran;
}

}  // namespace norikv::core
