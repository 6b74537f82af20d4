#include <algorithm>

#include "simulation/policy/policy.hpp"
#include "util/text.hpp"

// Checks on how an operation ends: its error, whether it gave up too early, and warnings of collisions.
namespace norikv::simulation {
namespace {

using Class = Meaning::Class;

bool ended_by_attempt(const OperationRecord& operation) {
  return !operation.attempts.empty() && operation.attempts.back().ended;
}

bool found_no_connection(const Error& error) {
  return (error.cause == ErrorCause::connection_refused || error.cause == ErrorCause::no_connection) &&
         !error.maybe_applied && error.phase != Phase::awaiting_token;
}

// In a cluster the client does not say whose entry a conditional write has overwritten.
bool has_met_other_write(const Error& error) {
  return error.cause == ErrorCause::concurrent_write || error.message.contains("may be stored over");
}

// Whether a write has ended because of what a read of its key has shown.
bool ended_by_read(const OperationRecord& operation) {
  const ErrorCode code = operation.error->code;
  return (code == ErrorCode::aborted && operation.was_read_back()) ||
         (code == ErrorCode::precondition_failed && operation.has_just_read());
}

// The longest time from the first request of any write to the answer to its last one.
Duration slowest_write(const std::deque<OperationRecord>& operations) {
  Duration slowest{0};
  for (const OperationRecord& each : operations) {
    if (!each.is_write() || each.attempts.empty() || !each.last_answered().ended) continue;
    slowest = std::max(slowest, *each.last_answered().ended - each.attempts.front().started);
  }
  return slowest;
}

// A write that has waited for most of its time is not sent if the rest is too short for an answer. After a backoff it
// then ends with the failure that has made it wait, instead of `overloaded`.
bool was_too_late(const OperationRecord& operation, Duration slowest_write, TimePoint now) {
  constexpr Duration time_for_a_write = std::chrono::milliseconds{400};
  const bool has_paused = operation.last_answered().ended < now;
  const Duration left = operation.deadline - now;
  return operation.is_write() && operation.error->code == ErrorCode::unavailable && !operation.error->maybe_applied &&
         has_paused && left < now - operation.submitted && left < std::max(time_for_a_write, slowest_write * 3 / 2);
}

// An update starts no further round in the last quarter of its time, or in the last 400 ms if that is less.
bool has_time_for_round(const OperationRecord& operation, TimePoint now) {
  const Duration quarter = (operation.deadline - operation.submitted) / 4;
  return operation.deadline - now >= std::min<Duration>(quarter, std::chrono::milliseconds{400});
}

// Whether a vector write has failed because the node has acknowledged it without saying that it keeps it.
bool is_unconfirmed_vector_write(const OperationRecord& operation, const Scenario& scenario) {
  if (scenario.dialects.says_it_keeps_vectors || scenario.options.writes.confirm == Confirm::never) return false;
  const AttemptRecord* const write = operation.last_write();
  return operation.is_vector() && write != nullptr && write->succeeded() && operation.error->code == ErrorCode::aborted;
}

// The attempts that an error must count. For a write this excludes successful requests, and reads that are abandoned or
// still in flight.
std::size_t attempts_that_failed(const OperationRecord& operation) {
  if (!operation.is_write()) return operation.attempts.size();
  // A read can be left running although a read at another node has taken its place.
  const auto is_superseded = [&](const AttemptRecord& read) {
    return std::ranges::any_of(operation.attempts, [&](const AttemptRecord& other) {
      return &other > &read && other.succeeded() && other.ended < read.ended;
    });
  };
  return static_cast<std::size_t>(std::ranges::count_if(operation.attempts, [&](const AttemptRecord& attempt) {
    return !attempt.succeeded() &&
           (attempt.is_write() || (attempt.ended && !attempt.given_up && !is_superseded(attempt)));
  }));
}

}  // namespace

void Policy::check_end(const OperationRecord& operation) const {
  if (!operation.error) {
    const wire::Method last = operation.updated && !operation.updated->stored ? wire::Method::get : operation.method;
    const bool answered = std::ranges::any_of(
        operation.attempts, [&](const AttemptRecord& each) { return each.succeeded() && each.method == last; });
    if (!answered && !operation.was_read_back()) fail("wrong-end", operation, "a success without a successful reply");
    return;
  }
  check_secrets(operation);
  check_maybe_applied(operation);
  if (operation.had_late_reply || operation.unserved_lock_reads > 0) return;
  // The guarantees judge the end of a correction. The write that it has corrected is not among the attempts.
  if (operation.has_begun_correction() && has_met_other_write(*operation.error)) return;
  if (std::ranges::none_of(operation.requests, &ObservedRequest::corrects)) check_attempts(operation);
  if (operation.has_failed_fast()) return;  // a guarantee judges that
  check_code(operation);
  check_retried(operation);
}

void Policy::check_code(const OperationRecord& operation) const {
  const Error& error = *operation.error;
  const TimePoint now = agenda_.now();
  const std::string code{to_string(error.code)};
  const bool told_by_server =
      std::any_of(operation.attempts.begin(), operation.attempts.end(), [&error](const AttemptRecord& attempt) {
        return attempt.ended && !attempt.meaning.success() && attempt.meaning.code == error.code;
      });
  switch (error.code) {
    case ErrorCode::cancelled:
    case ErrorCode::closed:
      return;
    case ErrorCode::overloaded:
      // A write that has too little time left can have read its key, or have made attempts without effect.
      if (!operation.attempts.empty() && (!operation.is_write() || error.maybe_applied))
        fail("wrong-end", operation, "overloaded after it was sent");
      return;
    case ErrorCode::deadline_exceeded:
      if (found_no_connection(error)) fail("status", operation, "it found no connection, which means unavailable");
      if (now < operation.deadline && !told_by_server) fail("wrong-end", operation, "it timed out before its deadline");
      return;
    case ErrorCode::unavailable:
      if (now >= operation.deadline && found_no_connection(error)) return;
      // An attempt that times out at once does not hide a failed connection.
      if (found_no_connection(error) && ended_by_attempt(operation) &&
          error.attempts.back().outcome == ErrorCode::deadline_exceeded &&
          error.attempts.back().duration < std::chrono::milliseconds{100})
        return;
      // It timed out while waiting for a leader search that reached no node.
      if (now >= operation.deadline && !error.attempts.empty() &&
          std::ranges::all_of(error.attempts,
                              [](const Attempt& each) { return each.outcome == ErrorCode::unavailable; }))
        return;
      [[fallthrough]];
    default:
      if (error.code == ErrorCode::unauthenticated && source_failed(operation)) return;  // it waited for a token
      if (ended_by_read(operation) || is_unconfirmed_vector_write(operation, scenario_)) return;
      // After an inconclusive read-back, a failed write keeps its own error.
      if (told_by_server && operation.attempts.back().reads_back && operation.outcome_unknown()) return;
      // Some node has the shard, or may have it, even if the last reply was NOT_FOUND.
      if (operation.is_snapshot() && error.code == ErrorCode::not_leader && told_by_server) return;
      if (operation.is_snapshot() && error.code == ErrorCode::unavailable && ended_by_attempt(operation) &&
          operation.last_answered().meaning.code == ErrorCode::not_found)
        return;
      if (!ended_by_attempt(operation)) fail("wrong-end", operation, code + " without an answer");
      if (const ErrorCode last = operation.last_answered().meaning.code; last != error.code)
        fail("status", operation, "it ends with " + code + ", its last answer means " + std::string{to_string(last)});
  }
}

// The attempts that an error lists must match real ones. Concurrent attempts are listed in order of completion.
void Policy::check_attempts(const OperationRecord& operation) const {
  const Error& error = *operation.error;
  const std::size_t failed = attempts_that_failed(operation);
  if (error.attempts_made < failed)
    fail("attempts", operation,
         "it counts " + std::to_string(error.attempts_made) + " attempts of " + std::to_string(failed));
  const std::size_t listed = std::min<std::size_t>({failed, error.attempts.size(), 4});
  for (std::size_t i = 0; i < listed; ++i) {
    const Attempt& told = error.attempts[i];
    // An opening request that the operation has gone on without is listed when it really ends, or the operation does.
    const bool made = std::any_of(operation.attempts.begin(), operation.attempts.end(), [&](const AttemptRecord& each) {
      return told.node == address_of_node(each.node) &&
             (!each.ended || each.given_up || each.runs_on || told.outcome == each.meaning.code);
    });
    if (!made) {
      fail("status", operation,
           "no attempt at " + told.node + " ended with " + std::string{to_string(told.outcome)} +
               ", as its error claims");
    }
  }
}

void Policy::check_maybe_applied(const OperationRecord& operation) const {
  const bool unknown = operation.outcome_unknown();
  const bool may_be_applied = std::ranges::any_of(operation.attempts, &AttemptRecord::may_be_applied);
  // The error cannot reflect a reply that arrived after the request was abandoned.
  const bool given_up = std::any_of(operation.attempts.begin(), operation.attempts.end(),
                                    [](const AttemptRecord& each) { return each.is_write() && each.given_up; });
  if (unknown && !operation.error->maybe_applied)
    fail("maybe-applied", operation, "it may have been applied, and its error does not say so");
  // With a user's idempotency key, the condition may have failed on an earlier submission of the same write.
  const bool maybe_resubmitted = operation.users_key && operation.error->code == ErrorCode::precondition_failed;
  if (!may_be_applied && !given_up && !maybe_resubmitted && operation.error->maybe_applied)
    fail("maybe-applied", operation, "every write of it was refused, and its error says that it may have been applied");
}

// A retryable failure must be retried as long as the deadline allows.
void Policy::check_retried(const OperationRecord& operation) const {
  if (operation.cancelled || closes_at_ || !ended_by_attempt(operation)) return;
  if (operation.error->code == ErrorCode::overloaded || ended_by_read(operation) || operation.has_just_read()) return;
  if (operation.error->code == ErrorCode::unauthenticated && source_failed(operation)) return;
  const AttemptRecord& last_attempt = operation.last_answered();
  const Meaning& last = last_attempt.meaning;
  if (was_too_late(operation, slowest_write(operations_), agenda_.now())) return;
  const RetryOptions& retry = scenario_.options.retry;
  const bool repeatable = !last_attempt.is_write() || operation.may_repeat() || last.definite;
  if (operation.looks == Looks::update && last_attempt.is_write() &&
      operation.error->code == ErrorCode::precondition_failed && !operation.outcome_unknown() &&
      operation.rounds.back().version && operation.rounds.size() < operation.max_rounds &&
      has_time_for_round(operation, agenda_.now()))
    fail("gave-up", operation, "it ended after " + std::to_string(operation.rounds.size()) + " rounds");
  if (operation.is_snapshot() && operation.error->code == ErrorCode::not_found) return;
  Duration longest = last.pause;
  switch (last.kind) {
    case Class::not_leader:
      if (!repeatable) return;
      longest =
          std::max({longest, retry.not_leader.cap, last.definite ? Duration{0} : scenario_.options.writes.lane_settle});
      break;
    case Class::not_processed:
      longest = std::max(longest, retry.unavailable.cap);
      break;
    case Class::ambiguous:
    case Class::throttled:
      if (!repeatable) return;
      longest = std::max({longest, retry.ambiguous.cap, retry.throttled.cap, scenario_.options.writes.lane_settle});
      break;
    case Class::unknown_level: {
      const auto refusals = std::ranges::count_if(operation.attempts, [&](const AttemptRecord& attempt) {
        return attempt.node == last_attempt.node && attempt.meaning.kind == Class::unknown_level;
      });
      if (operation.error->code == last.code && refusals < 2)
        fail("dialect", operation, "its level was not asked for in the other dialect");
      return;
    }
    case Class::permanent:
      // At its deadline an operation may report an error from its leader search.
      if (last.code == ErrorCode::unauthenticated && operation.error->code == last.code && last_attempt.token > 0 &&
          !second_token_refused(operation) && agenda_.now() < operation.deadline)
        fail("gave-up", operation, "its token was refused, and it was not sent with another one");
      return;
    default:
      return;
  }
  // An exhausted retry budget would delay the retry by this much.
  if (retry.budget.burst < RetryBudget{}.burst)
    longest = std::max(longest, (operation.deadline - operation.submitted) / 16);
  if (agenda_.now() + longest < operation.deadline)
    fail("gave-up", operation,
         "it ended with " + std::string{to_string(operation.error->code)} + ", with " +
             util::to_text(operation.deadline - agenda_.now()) + " left to try again");
}

namespace {

// Two writes that were both acknowledged as one version of a shard, while they overlapped.
bool collide(const OperationRecord& a, const OperationRecord& b) {
  if (!a.wrote() || !b.wrote() || a.shard != b.shard) return false;
  if (a.is_vector() || b.is_vector()) return false;  // their versions are log positions
  if (a.users_key || b.users_key) return false;      // they may have the version of another write
  const AttemptRecord& last_a = a.attempts.back();
  const AttemptRecord& last_b = b.attempts.back();
  return a.version == b.version && last_a.node == last_b.node && last_a.started < *last_b.ended &&
         last_b.started < *last_a.ended;
}

}  // namespace

void Policy::check_collisions() const {
  const auto by_id = [this](std::uint64_t id) -> const OperationRecord* {
    for (const OperationRecord& operation : operations_) {
      if (static_cast<std::uint64_t>(operation.id) == id) return &operation;
    }
    return nullptr;
  };
  for (const WarningEvent& warning : collisions_) {
    const OperationRecord* a = by_id(warning.operations[0]);
    const OperationRecord* b = by_id(warning.operations[1]);
    if (a == nullptr || b == nullptr || !collide(*a, *b)) fail("collisions", "a false alarm: " + warning.message);
  }
  for (const OperationRecord& lost : operations_) {
    if (!lost.wrote() || lost.applied() > 0 || lost.was_read_back()) continue;
    const bool noticeable = std::any_of(operations_.begin(), operations_.end(), [&](const OperationRecord& other) {
      return &other != &lost && collide(lost, other);
    });
    const bool noticed = std::any_of(collisions_.begin(), collisions_.end(), [&](const WarningEvent& warning) {
      const auto id = static_cast<std::uint64_t>(lost.id);
      return warning.operations[0] == id || warning.operations[1] == id;
    });
    if (noticeable && !noticed) fail("collisions", lost, "it was detectably lost, but there was no warning");
  }
}

}  // namespace norikv::simulation
