#include "core/operations/operation.hpp"

#include <memory>

namespace norikv::core {
namespace {

Route::Goal goal_of(const Request& request) {
  if (wire::is_admin(request.method)) return Route::Goal::each_node;
  const bool leader = request.effect() == Effect::write || needs_leader(request.consistency);
  return leader ? Route::Goal::leader : Route::Goal::any_replica;
}

}  // namespace

Operation::Operation(Request&& request, Callback&& callback)
    : route(goal_of(request)), request_(std::move(request)), callback_(std::move(callback)) {}

void Operation::enter(Stage stage) {
  next_.stage = stage;
  if (stage == Stage::request) return retries.forget_ambiguous();
  if (reads_for_write()) next_.reason = AttemptReason::confirm;
  if (next_.read) return;
  // An update has no payload before its first round.
  next_.read = std::make_shared<const std::string>(request_.conditional ? wire::encode_get(request_.conditional->key)
                                                                        : wire::encode_get_of(*request_.payload));
}

std::string Operation::suffix(Dialect dialect) const {
  if (stage_effect() == Effect::read) {
    const std::optional<std::string>& text = request_.consistency_text;
    return wire::encode_consistency(text ? std::string_view{*text} : consistency_text(request_.consistency, dialect),
                                    method());
  }
  if (next_.idempotency_key.empty()) return {};
  return wire::encode_idempotency_key(next_.idempotency_key, method());
}

UpdateFunction Operation::begin_round() {
  waits_ = Waits::decision;
  ++request_.conditional->rounds;
  return std::move(request_.conditional->update);
}

void Operation::end_round(UpdateFunction update, const Change& change, std::optional<Version> found,
                          std::string_view idempotency_key) {
  Conditional& conditional = *request_.conditional;
  conditional.update = std::move(update);
  conditional.decided = true;
  const wire::PutRequest put{conditional.key, *change.value(), wire::ttl_in_milliseconds(change.ttl()), idempotency_key,
                             found};
  request_.payload = std::make_shared<const std::string>(wire::encode(put));
  request_.expected = found;
  next_.idempotency_key.clear();
}

Phase Operation::phase() const {
  if (in_flight.any()) return Phase::sent;
  switch (waits_) {
    case Waits::token:
      return Phase::awaiting_token;
    case Waits::leader:
      return Phase::awaiting_leader;
    case Waits::pause:
      return Phase::backing_off;
    case Waits::answer:
      return Phase::sent;
    case Waits::turn:
    case Waits::decision:
    case Waits::slot:
      break;
  }
  return Phase::queued;
}

Error Operation::error_of(const Verdict& verdict) const {
  std::string message{verdict.detail.substr(0, max_detail)};
  if (message.empty()) message = to_string(verdict.code);
  Error result = error(verdict.code, message);
  result.mismatch = verdict.mismatch;
  // "CAS failed: key does not exist" leaves out what was expected.
  if (!result.mismatch && request_.expected && verdict.detail.starts_with("CAS failed"))
    result.mismatch = VersionMismatch{*request_.expected, std::nullopt};
  return result;
}

Error Operation::error(ErrorCode code, std::string_view message) const {
  Error result;
  result.code = code;
  result.message = message;
  result.shard = shard();
  result.phase = phase();
  failures.add_to(result);
  // An earlier operation under the same key, which the server has forgotten, may be what changed the version.
  const bool may_be_repetition = code == ErrorCode::precondition_failed && request_.user_idempotency_key;
  result.maybe_applied = (in_flight.any() && stage_effect() == Effect::write) || write.unknown_outcome() ||
                         write.acknowledged() || may_be_repetition;
  return result;
}

void Operation::mark_nodes(std::vector<bool>& marks) const {
  if (queued_at_) marks[*queued_at_] = true;
  route.mark_nodes(marks);
  retries.mark_nodes(marks);
}

}  // namespace norikv::core
