#include <algorithm>

#include "simulation/policy/policy.hpp"

// The rules for a put or remove that another write has replaced within its commit: it is sent again, or gives up and
// succeeds.
namespace norikv::simulation {

/// The replaced write whose result the operation may report, because no later request of it can still be applied.
const AttemptRecord* Policy::may_give_up(const OperationRecord& operation) {
  for (auto each = operation.attempts.rbegin(); each != operation.attempts.rend(); ++each) {
    if (!each->is_write()) continue;
    if (each->confirmation == Confirmation::replaced) return &*each;
    const bool refused = each->ended && each->meaning.definite && !each->succeeded() && !each->given_up;
    const bool unseen =
        each->succeeded() && (each->confirmation == Confirmation::lost || each->confirmation == Confirmation::unknown);
    if (!refused && !(unseen && !each->others_may_have_it)) break;
  }
  return nullptr;
}

void Policy::check_repetition(const OperationRecord& operation) const {
  using namespace std::chrono_literals;
  const AttemptRecord* const look = operation.look_answered();
  if (look == nullptr || !look->precedes_repetition || look < operation.last_write()) return;
  if (agenda_.now() < *look->ended + 40ms) fail("repetition", operation, "it is repeated without a pause");
  if (std::min(operation.deadline, closes_at_.value_or(TimePoint::max())) < agenda_.now() + 400ms)
    fail("repetition", operation, "it is repeated with too little time left");
  if (std::ranges::count(operation.attempts, true, &AttemptRecord::precedes_repetition) > most_repetitions)
    fail("repetition", operation, "it is repeated too often");
}

/// Giving up needs a reason.
void Policy::check_given_up(const OperationRecord& operation, const AttemptRecord& replaced) const {
  using namespace std::chrono_literals;
  if (operation.version != (operation.method == wire::Method::remove ? *replaced.version : Version{}))
    fail("wrong-end", operation, "it was replaced, and ends with another version than a replaced write");
  if (&replaced != operation.last_write() || operation.cancelled || closes_at_ || operation.loser_deposed) return;
  if (source_failed(operation) || operation.deadline < agenda_.now() + 1s) return;
  if (std::ranges::count(operation.attempts, true, &AttemptRecord::precedes_repetition) > most_repetitions) return;
  const bool gives_way = std::ranges::any_of(operations_, [&](const OperationRecord& other) {
    if (!other.is_write() || other.lane() != operation.lane()) return false;
    const bool was_slow = std::ranges::any_of(other.attempts, [](const AttemptRecord& each) {
      return each.succeeded() && *each.ended - each.started > 400ms;
    });
    return was_slow || (&other != &operation && (other.pending() || other.told_at >= *replaced.ended));
  });
  if (!gives_way) fail("gave-up", operation, "it was replaced, and is not repeated although nothing prevents that");
}

}  // namespace norikv::simulation
