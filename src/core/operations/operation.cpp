#include "core/operations/operation.hpp"

#include <algorithm>
#include <memory>

#include "core/operations/backoff.hpp"

namespace norikv::core {
namespace {

using Kind = Operation::Decision::Kind;

constexpr Operation::Decision give_up{Kind::finish};
constexpr std::size_t first_attempts_kept = 4;
constexpr std::size_t max_detail = 200;  // of a foreign text, in an error of ours

// Errors that speak of the node, not of the request.
bool node_is_unfit(ErrorCode code) {
  return code == ErrorCode::not_supported || code == ErrorCode::protocol || code == ErrorCode::permission_denied ||
         code == ErrorCode::unauthenticated;
}

}  // namespace

Operation::Operation(Request&& what, Callback&& whom_to_tell, Origin from)
    : request(std::move(what)), callback(std::move(whom_to_tell)), internal(from == Origin::session) {
  enter(request.conditional ? Stage::first_read : Stage::request);
}

void Operation::enter(Stage next) {
  stage = next;
  if (next == Stage::request) {
    step = {request.method, request.payload};
    failures_.ambiguous = 0;  // what its reads have met says nothing of where its idempotency key may be known
    return;
  }
  if (request.conditional) read_ = request.conditional->get_payload;
  if (!read_) read_ = std::make_shared<const std::string>(wire::encode_get_of(*request.payload));
  step = {wire::Method::get, read_};
}

void Operation::read_back(const std::optional<Acknowledgement>& acknowledgement) {
  writing.acknowledged = acknowledgement;
  enter(Stage::read_back);
  route.reason = AttemptReason::confirm;
}

void Operation::read_again() {
  if (writing.outcome_unknown) return read_back(std::nullopt);
  enter(Stage::first_read);
  route.reason = AttemptReason::confirm;
}

Phase Operation::phase() const {
  if (on_wire()) return Phase::sent;
  switch (waits) {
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

Operation::Decision Operation::after(const Verdict& verdict, const Situation& situation) {
  failures_.last = verdict;
  writing.outcome_unknown = writing.outcome_unknown || verdict.applied_unknown;
  // Who asks around goes to all nodes before it pauses.
  const bool around = route.searching || asks_around();
  const bool round_goes_on = around && !situation.rounds.round_over(route.rotation, situation.now);
  const RetryOptions& retry = situation.retry;
  const Decision go_on{Kind::go_on, situation.now};
  if (verdict.failure != Failure::unknown_level) std::erase(heard_.level_refusals, situation.node);
  if (verdict.pause > Duration{0}) note_pushback(situation.node, situation.now + verdict.pause);

  if (verdict.code == ErrorCode::unauthenticated && situation.token != 0) {
    route.refused_token = std::max(route.refused_token, situation.token);  // an older one may be refused later
    if (failures_.first_refused_token == 0) failures_.first_refused_token = situation.token;
    if (effect() == Effect::read) route.prefer.reset();  // a write's idempotency key may still be known there
    // With another token; it waits for one if need be. Two requests at once may both have carried this one.
    if (situation.token == failures_.first_refused_token) return go_on;
  }
  route.prefer.reset();  // it has been asked
  switch (verdict.failure) {
    case Failure::not_leader:
      route.wants_leader = !asks_around();
      heard_.shard_exists = heard_.shard_exists || verdict.code != ErrorCode::not_found;
      if (heard_.shard_exists) failures_.last.code = ErrorCode::not_leader;  // whatever the last node does not have
      heard_.refusals.push_back(situation.node);
      if (situation.hinted) {
        ++heard_.hint_hops;
        return go_on;
      }
      ++failures_.refused;
      if (round_goes_on || (!around && failures_.refused == 1)) return go_on;
      // (One that was full was passed by, and may have it.)
      if (!heard_.shard_exists && std::ranges::all_of(situation.rounds.candidates(situation.now),
                                                      [this](std::size_t each) { return refused_by(each); }))
        return give_up;
      return wait(retry.not_leader, failures_.refused - 1, Duration{0}, situation);
    case Failure::unavailable:
      ++failures_.unreachable;
      if (round_goes_on) return go_on;
      return wait(retry.unavailable, failures_.unreachable - 1, Duration{0}, situation);
    case Failure::ambiguous:
    case Failure::throttled: {
      if (!repeatable()) return give_up;
      ++failures_.ambiguous;
      // The same node first: its memory of idempotency keys is its own.
      if (failures_.ambiguous == 1 && !route.searching && !situation.moved) route.prefer = situation.node;
      // Another node may say that it is the leader: then it is given time.
      if (around && verdict.failure == Failure::throttled)
        note_pushback(situation.node, situation.now + retry.throttled.base);
      if (round_goes_on) return go_on;
      const Backoff& backoff = verdict.failure == Failure::throttled ? retry.throttled : retry.ambiguous;
      const Duration settled = verdict.applied_unknown ? situation.settle : Duration{0};
      // Who asks around passes by a node that has asked for time.
      const Duration pushback = around ? Duration{0} : verdict.pause;
      return wait(backoff, failures_.ambiguous - 1, std::max(settled, pushback), situation);
    }
    case Failure::unknown_level:
      // Each node has its own dialect: of two that are asked at once both may refuse the first one.
      failures_.every_dialect_refused =
          std::ranges::find(heard_.level_refusals, situation.node) != heard_.level_refusals.end();
      if (request.consistency_text || failures_.every_dialect_refused) return give_up;
      heard_.level_refusals.push_back(situation.node);
      return {Kind::repeat, situation.now};
    case Failure::permanent:
      // A search that met a node which is no use at all asks the others, as long as they are.
      if (route.searching && node_is_unfit(verdict.code)) {
        heard_.refusals.push_back(situation.node);
        if (round_goes_on) return go_on;
        if (failures_.refused > 0) return wait(retry.not_leader, failures_.refused - 1, Duration{0}, situation);
      }
      return give_up;
    case Failure::missing:
      return give_up;
  }
  return give_up;
}

Operation::Decision Operation::wait(const Backoff& backoff, std::uint32_t retry, Duration at_least,
                                    const Situation& situation) const {
  // Chance must not decide whether it meets a node that comes back: a long random pause is cut to half of what is left.
  // (A server that is busy is left alone.)
  const Duration longest =
      throttled() ? Duration::max() : std::max((request.deadline - situation.now) / 2, backoff.base);
  const Duration random = std::min(backoff_delay(backoff, retry, situation.fraction), longest);
  const TimePoint until = situation.now + std::max(random, at_least);
  // A retry that the deadline can't fit is not waited for.
  if (until >= request.deadline) return give_up;
  return {Kind::wait, until};
}

TimePoint Operation::next_round(const Backoff& backoff, TimePoint now, double fraction) const {
  return now + backoff_delay(backoff, failures_.refused == 0 ? 0 : failures_.refused - 1, fraction);
}

void Operation::forget_refusals() {
  heard_.refusals.clear();
  heard_.hint_hops = 0;
}

bool Operation::refused_by(std::size_t node) const {
  return std::ranges::find(heard_.refusals, node) != heard_.refusals.end();
}

TimePoint Operation::not_before(std::size_t node) const {
  const auto found = std::ranges::find(heard_.pushbacks, node, &Pushback::node);
  return found == heard_.pushbacks.end() ? TimePoint{} : found->not_before;
}

void Operation::note_pushback(std::size_t node, TimePoint not_before) {
  const auto known = std::ranges::find(heard_.pushbacks, node, &Pushback::node);
  if (known == heard_.pushbacks.end())
    heard_.pushbacks.push_back({node, not_before});
  else
    known->not_before = std::max(known->not_before, not_before);
}

void Operation::mark_nodes(std::vector<bool>& marks) const {
  for (const std::optional<std::size_t>& one : {route.prefer, route.asked, route.hinted, route.queued_at}) {
    if (one) marks[*one] = true;
  }
  for (const std::size_t node : heard_.refusals) marks[node] = true;
  for (const std::size_t node : heard_.level_refusals) marks[node] = true;
  for (const Pushback& pushback : heard_.pushbacks) marks[pushback.node] = true;
}

void Operation::record_attempt(const std::string& node, ErrorCode outcome, std::string_view detail, Duration duration) {
  ++history.made;
  append_attempt(history.attempts, {node, outcome, std::string{detail.substr(0, max_detail)}, duration});
}

Error Operation::error_of(const Verdict& verdict) const {
  std::string message{verdict.detail.substr(0, max_detail)};
  if (message.empty()) message = to_string(verdict.code);
  Error error = ended(verdict.code, message);
  error.mismatch = verdict.mismatch;
  // "CAS failed: key does not exist" leaves out what was expected.
  if (!error.mismatch && request.expected && verdict.detail.starts_with("CAS failed"))
    error.mismatch = VersionMismatch{*request.expected, std::nullopt};
  return error;
}

Error Operation::ended(ErrorCode code, std::string_view why) const {
  Error error;
  error.code = code;
  error.message = why;
  error.shard = request.shard;
  error.phase = phase();
  if (!history.attempts.empty()) error.node = history.attempts.back().node;
  error.maybe_applied = may_be_applied();
  if (writing.acknowledged) error.message += "; the write was acknowledged, but could not be confirmed";
  // A user may have submitted it before, under the same key: then this may be what it did, and the server has
  // forgotten.
  if (code == ErrorCode::precondition_failed && request.user_idempotency_key) error.maybe_applied = true;
  error.attempts = history.attempts;
  error.attempts_made = history.made;
  return error;
}

void append_attempt(std::vector<Attempt>& attempts, Attempt attempt) {
  if (attempts.size() == max_recorded_attempts) attempts.erase(attempts.begin() + first_attempts_kept);
  attempts.push_back(std::move(attempt));
}

}  // namespace norikv::core
