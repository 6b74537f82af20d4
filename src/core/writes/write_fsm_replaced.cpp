#include <algorithm>

#include "core/server_assumptions.hpp"
#include "core/writes/write_fsm.hpp"

// A put or remove that another write has replaced within its commit. NoriKV 0.1.0 compares a condition with the applied
// state, so the other write may be an update of the older value, which would undo this one. Only this writer can
// notice that, and it sends its write again. Whenever that is not possible it gives up and succeeds, as a write that
// was overwritten.
namespace norikv::core {

WriteStep WriteFsm::on_replaced(const WriteContext& context, const Confirmer::Finding& finding,
                                const std::optional<Entry>& found) {
  replaced_ = finding.version;
  // The server would skip a repetition under the user's idempotency key.
  if (!finding.was_never_visible || request_.user_idempotency_key) return give_up(context);
  discard_acknowledgement(context);
  return repeat_replaced(context, found);
}

/// `found`: what the read-back has shown. It serves as the first read of the repetition.
WriteStep WriteFsm::repeat_replaced(const WriteContext& context, const std::optional<Entry>& found) {
  const TimePoint sends =
      context.now + server::shortest_repetition_pause +
      context.env.random.jitter(server::longest_repetition_pause - server::shortest_repetition_pause);
  if (repetitions_ == server::most_repetitions || !has_time_to_repeat(context, sends)) return give_up(context);
  ++repetitions_;
  renew_idempotency_key(context);
  history_ = {};
  history_.before = before_of(found);
  enter(Stage::request);
  return step::Send{sends};
}

/// The write could succeed at once instead, so its repetition must endanger neither itself nor another write.
bool WriteFsm::has_time_to_repeat(const WriteContext& context, TimePoint sends) const {
  if (request_.group.is_awaited || context.pipeline.is_awaited(request_.place())) return false;
  const Duration left = std::min({request_.deadline, request_.group.first_deadline, context.closes}) - sends;
  return left >= std::max(sends - request_.submitted, server::time_for_a_write);
}

std::optional<Success> WriteFsm::try_give_way(const WriteContext& context) {
  if (!can_give_up() || has_time_to_repeat(context, context.now)) return std::nullopt;
  return give_up(context);
}

std::optional<Success> WriteFsm::try_give_up(const WriteContext& context) {
  if (!can_give_up()) return std::nullopt;
  return give_up(context);
}

Success WriteFsm::give_up(const WriteContext& context) const {
  context.env.counters.writes.replaced_writes_given_up.add();
  return *replaced_;
}

}  // namespace norikv::core
