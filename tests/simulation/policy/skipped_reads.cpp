#include <algorithm>

#include "simulation/policy/policy.hpp"

// The rules for a repeatable write without a first read: the index of its acknowledgement, and the offset that earlier
// puts have shown, tell an older entry from a newer one.
namespace norikv::simulation {

void Policy::stream_ends(core::WatchId id) {
  std::erase_if(open_streams_, [id](const auto& each) { return each.second == id; });
}

std::optional<core::WatchId> Policy::stream_to(std::size_t node) const {
  const auto found = open_streams_.find(node);
  return found == open_streams_.end() ? std::nullopt : std::optional{found->second};
}

/// A put has found its own bytes.
void Policy::learn_offset(const OperationRecord& operation, const AttemptRecord& write, const AttemptRecord& read) {
  const AttemptRecord* const look = operation.look_answered();
  const bool knows_before = look != nullptr || operation.wanted || write.offset;
  const bool is_doubtful =
      operation.users_key || write.leader_changed ||
      (!operation.repeatable && std::ranges::any_of(operation.attempts, &AttemptRecord::unanswered));
  if (!knows_before || is_doubtful || !write.stream || write.version->term != 0) return;
  const Offset seen{static_cast<std::int64_t>(read.version->index - write.version->index), *write.stream};
  Offsets& offsets = offsets_[operation.shard];
  if (offsets.latest != seen) offsets = {seen};
  ++offsets.agreeing;
  offsets.seen = std::max(offsets.seen, write.arrived);
}

/// The offset on which the operation's next write request may rely instead of a first read.
std::optional<Offset> Policy::offset_for(const OperationRecord& operation) const {
  const auto has_no_effect = [&](const AttemptRecord& each) {
    // A read-back that finds the bytes of a lost put makes the offset suspect.
    if (!each.is_write())
      return each.stage == Stage::confirm &&
             (!each.version || each.given_up || each.value != operation.attempts.front().value);
    return each.confirmation == Confirmation::lost || (!each.unanswered() && !each.succeeded());
  };
  const bool only_refused_or_lost = std::ranges::all_of(operation.attempts, has_no_effect);
  const auto found = offsets_.find(operation.shard);
  if (!operation.repeatable || operation.ttl || !only_refused_or_lost || found == offsets_.end()) return std::nullopt;
  const Offsets& offsets = found->second;
  if (offsets.agreeing < 4 || agenda_.now() - offsets.seen > std::chrono::milliseconds{500}) return std::nullopt;
  return offsets.latest;
}

}  // namespace norikv::simulation
