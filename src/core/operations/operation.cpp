#include "core/operations/operation.hpp"

#include <algorithm>

namespace norikv::core {
namespace {

Route::Goal goal_of(const Request& request) {
  if (wire::is_admin(request.method)) return Route::Goal::each_node;
  const bool leader = request.effect() == Effect::write || needs_leader(request.consistency);
  return leader ? Route::Goal::leader : Route::Goal::any_replica;
}

}  // namespace

Operation::Operation(Request&& request, Callback&& callback)
    : request_(std::move(request)), route(goal_of(request_)), write(request_), callback_(std::move(callback)) {}

std::string Operation::suffix(Dialect dialect) const {
  if (stage_effect() == Effect::read) {
    const std::optional<std::string>& text = request_.consistency_text;
    return wire::encode_consistency(text ? std::string_view{*text} : consistency_text(request_.consistency, dialect),
                                    method());
  }
  std::string fields;
  if (!write.idempotency_key().empty()) fields = wire::encode_idempotency_key(write.idempotency_key(), method());
  if (request_.requires_absence()) fields += wire::if_absent_field;
  return fields;
}

TimePoint Operation::attempt_deadline(const RetryOptions& retry, TimePoint now) const {
  if (!may_be_resent()) return request_.deadline;
  Duration limit = retry.attempt_timeout;
  // On a slow server every repetition would take as long again.
  if (request_.may_apply_twice && stage_effect() == Effect::write)
    limit = std::max(limit, (request_.deadline - now) / 2);
  return std::min(request_.deadline, now + limit);
}

Phase Operation::phase() const {
  if (in_flight.any() || in_flight.has_late()) return Phase::sent;
  switch (waits_) {
    case Waits::token:
      return Phase::awaiting_token;
    case Waits::leader:
    case Waits::opening:
      return Phase::awaiting_leader;
    case Waits::pause:
      return Phase::backing_off;
    case Waits::answer:
      return Phase::sent;
    case Waits::lane:
    case Waits::write_backoff:
    case Waits::send_interval:
    case Waits::decision:
    case Waits::connection:
    case Waits::slot:
      break;
  }
  return Phase::queued;
}

ErrorFacts Operation::facts(Ending ending, Verdict verdict) const {
  ErrorFacts facts{ending, std::move(verdict), shard(), phase(), writes(), request_.expected, write.summary()};
  // Why a correction has failed matters less to the user than what it has left uncorrected.
  const bool is_explained = ending == Ending::restored || ending == Ending::overwrote || ending == Ending::interrupted;
  if (const std::optional<step::Fail> failure = write.failure_without_correction(); failure && !is_explained) {
    facts.ending = failure->ending;
    facts.verdict = failure->why;
  }
  if (in_flight.any() && stage_effect() == Effect::write) facts.write.may_be_applied = true;
  failures.add_to(facts);
  facts.own_attempts = failures.count();
  facts.has_recovered = has_recovered && waits_ != Waits::leader;
  facts.searches_leader = route.searching();
  facts.awaits_search = waits_ == Waits::leader;
  return facts;
}

void Operation::mark_nodes(std::vector<bool>& marks) const {
  if (queued_at_) marks[*queued_at_] = true;
  route.mark_nodes(marks);
  retries.mark_nodes(marks);
}

}  // namespace norikv::core
