#include <algorithm>
#include <set>
#include <span>

#include "simulation/policy/policy.hpp"

// Checks on admission, and on the order and overlap of writes.
namespace norikv::simulation {

// The number of pending operations is bounded, for the client and for each node.
void Policy::check_room(const OperationRecord& latest) const {
  const LimitOptions& limits = scenario_.options.limits;
  std::size_t of_client = 0, of_node = 0;
  for (const std::uint64_t number : pending_) {
    const OperationRecord& operation = operations_[number];
    if (operation.refused) continue;
    if (!operation.ticket.beyond) ++of_client;
    if (latest.ticket.node >= 0 && operation.ticket.node == latest.ticket.node) ++of_node;
  }
  if (of_client > limits.operations) fail("admission", latest, "a client that is full accepts another operation");
  if (of_node > limits.in_flight_per_node + limits.queued_per_node)
    fail("admission", latest, "it is accepted for a node that is at its limit");
}

// A write is not retried while an earlier attempt may still be applied.
void Policy::check_settled(const OperationRecord& operation) const {
  const WriteOptions& writes = scenario_.options.writes;
  const Duration settle = writes.in_flight_per_shard == 0 && !operation.repeatable ? Duration{0} : writes.lane_settle;
  for (const AttemptRecord& earlier : operation.attempts) {
    if (!earlier.is_write()) continue;
    const auto is_read_back = [&](const AttemptRecord& each) {
      return &each > &earlier && each.reads_back && each.succeeded();
    };
    if (earlier.meaning.success() && std::ranges::none_of(operation.attempts, is_read_back))
      fail("repeated-after-success", operation, "it is sent again, and nothing says that it was lost");
    if (earlier.meaning.definite) continue;
    if (!operation.may_repeat())
      fail("repeated-after-unknown", operation, "a write without idempotency key is repeated after an unknown outcome");
    if (agenda_.now() < *earlier.ended + settle)
      fail("repeated-too-early", operation, "it is repeated before its lane has settled");
  }
}

// A write that can't be read back is refused before it is sent.
void Policy::check_not_denied(const OperationRecord& operation) const {
  if (!scenario_.must_confirm() || operation.attempts.empty() || operation.had_late_reply) return;
  const AttemptRecord& last = operation.last_answered();
  if (last.ended && !last.is_write() && !last.given_up && last.meaning.code == ErrorCode::permission_denied)
    fail("read-denied", operation, "it is sent although its key must not be read");
}

// A write that had to wait and read its key again is exempt: spacing applied before that read, and the read-back
// detects a loss.
void Policy::check_spacing(const OperationRecord& operation) const {
  if (scenario_.options.writes.confirm != Confirm::never && operation.looked_again()) return;
  const auto lane = lanes_.find(operation.lane());
  if (lane == lanes_.end() || lane->second.last_sent == TimePoint{}) return;
  if (lane->second.last_sent + scenario_.options.writes.spacing > agenda_.now())
    fail("spacing", operation, "it follows another write of its shard too closely");
}

// With one write in flight per lane, no writes of a lane overlap. Otherwise no writes of a key do.
void Policy::check_lane(const OperationRecord& operation) {
  const WriteOptions& options = scenario_.options.writes;
  std::vector<WriteOnServer>& writes = lanes_[operation.lane()].writes;
  std::erase_if(writes, [&](const WriteOnServer& write) {
    const AttemptRecord& attempt = operations_[write.operation].attempts[write.attempt];
    if (!attempt.ended) return false;
    // A write that is still running when its correction fails is cancelled then, and the lane settles from then on.
    const std::optional<TimePoint> last_ended = operations_[write.operation].last_write()->ended;
    constexpr Duration time_to_cancel = std::chrono::milliseconds{10};
    const TimePoint ended = attempt.given_up && last_ended
                                ? std::clamp(*last_ended, *attempt.ended - time_to_cancel, *attempt.ended)
                                : *attempt.ended;
    return ended + options.lane_settle <= agenda_.now();
  });
  const auto may_overlap = [&](const OperationRecord& other) {
    return (operation.by_key || other.by_key) && other.key != operation.key && !operation.is_snapshot() &&
           !other.is_snapshot();
  };
  std::set<std::uint64_t> others;
  bool alone = operation.is_snapshot() || options.in_flight_per_shard == 1;
  for (const WriteOnServer& write : writes) {
    const OperationRecord& other = operations_[write.operation];
    const AttemptRecord& attempt = other.attempts[write.attempt];
    // NoriKV 0.1.0 may lose a write that it acknowledged just before a snapshot. With unlimited writes in flight a
    // retry does not wait, and only the last request counts.
    const bool last = &attempt == other.last_write() || options.in_flight_per_shard > 0;
    const bool over = attempt.ended && (attempt.meaning.definite || !last) && !operation.is_snapshot();
    if (over || &other == &operation || may_overlap(other)) continue;
    alone = alone || other.is_snapshot();
    // A completed request that may still be applied blocks its key, and the whole lane if that is exclusive.
    if (!attempt.ended || alone || other.key == operation.key) others.insert(other.number);
  }
  for (const std::uint64_t number : pending_) {
    const OperationRecord& other = operations_[number];
    if (&other != &operation && other.lane() == operation.lane() && holds_place(other) && !may_overlap(other))
      others.insert(number);
  }
  const std::size_t limit = alone ? 1 : options.in_flight_per_shard == 0 ? SIZE_MAX : options.in_flight_per_shard;
  const auto beside = std::ranges::find_if(
      others, [&](std::uint64_t number) { return others.size() >= limit || operations_[number].key == operation.key; });
  if (beside == others.end()) return;
  fail("lane", operation,
       "it overlaps with operation " + std::to_string(*beside) + ", which may still be under way on the server");
}

/// Whether the operation certainly holds a slot in its lane, because it waits for a read of its key. After a read-back
/// it may have ended, with its callback still queued.
bool Policy::holds_place(const OperationRecord& operation) const {
  if (!operation.is_write() || operation.is_snapshot() || operation.was_read_back()) return false;
  // A read becomes an opening if the node may have restarted since it was sent. It then stays in flight when its
  // operation ends or goes on to the next step.
  if (operation.cancelled || operation.deadline <= agenda_.now() || operation.has_just_read()) return false;
  return std::ranges::any_of(std::span{operation.attempts}.subspan(operation.step), [](const auto& each) {
    return !each.is_write() && !each.ended && !each.given_up && !each.runs_on;
  });
}

void Policy::check_order(const OperationRecord& operation) const {
  if (!operation.attempts.empty()) return;
  const bool by_shard = scenario_.options.writes.in_flight_per_shard == 1;
  for (std::uint64_t number = operation.number + 1; number < operations_.size(); ++number) {
    const OperationRecord& later = operations_[number];
    const bool mixed = operation.by_key || later.by_key;
    const bool same_key = later.key == operation.key && !(mixed && (operation.is_snapshot() || later.is_snapshot()));
    const bool ordered = later.lane() == operation.lane() && ((by_shard && !mixed) || same_key);
    if (later.is_write() && ordered && !later.attempts.empty())
      fail("order", later, "it has overtaken operation " + std::to_string(operation.number));
  }
}

}  // namespace norikv::simulation
