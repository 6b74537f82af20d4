#include "core/operations/error_report.hpp"

#include <algorithm>
#include <ranges>

#include "core/confirm/confirmer.hpp"
#include "core/server_assumptions.hpp"
#include "util/own_keys.hpp"
#include "util/text.hpp"

namespace norikv::core {
namespace {

/// Appends a part to the message. The first part that has a cause determines the cause of the error.
void add(Error& error, ErrorCause cause, std::string_view text) {
  if (error.cause == ErrorCause::none) error.cause = cause;
  if (!error.message.empty()) error.message += "; ";
  error.message += text;
}

/// A new leader can return an old value, so in a cluster the overwritten entry may be this client's own.
void add_overwrite(Error& error, const ErrorFacts& facts) {
  if (!facts.may_be_cluster) return name_overwrite(error);
  add(error, ErrorCause::write_unconfirmed,
      "this write may be stored over an entry that the check of its condition has not seen");
}

bool is_unanswered(ErrorCode code) { return code == ErrorCode::unavailable || code == ErrorCode::deadline_exceeded; }

bool drops_writes(const ErrorFacts& facts) { return facts.write.losses >= server::losses_of_a_dropping_shard; }

bool waited_for_opening(const ErrorFacts& facts) {
  if (facts.opening_node.empty()) return false;
  if (facts.ending == Ending::still_failing) return facts.verdict.code == ErrorCode::unavailable;
  return facts.ending == Ending::out_of_time || facts.ending == Ending::waited_too_long;
}

// --- the members other than message and cause ---

ErrorCode code_of(const ErrorFacts& facts) {
  const ErrorCode code = facts.verdict.code;
  if (facts.ending == Ending::still_failing) return code;
  // Attempts that found no connection are from before the restart of the node that is opening the shard.
  if (waited_for_opening(facts)) return code == ErrorCode::unavailable ? ErrorCode::deadline_exceeded : code;
  // An operation that waits for a search gets the code that it would have after attempts of its own.
  const auto unreachable = [](const Attempt& attempt) { return attempt.outcome == ErrorCode::unavailable; };
  const bool reached_no_node = !facts.attempts.empty() && std::ranges::all_of(facts.attempts, unreachable);
  return code == ErrorCode::deadline_exceeded && facts.awaits_search && reached_no_node ? ErrorCode::unavailable : code;
}

Error without_words(const ErrorFacts& facts) {
  Error error;
  error.code = code_of(facts);
  error.node = facts.node;
  if (!facts.shard_may_not_exist) error.shard = facts.shard;
  error.named_leader = util::one_line(facts.named_leader).substr(0, max_detail);
  error.phase = facts.phase;
  error.attempts = facts.attempts;
  error.attempts_made = facts.attempts_made;
  error.mismatch = facts.verdict.mismatch;
  // The server's "CAS failed: key does not exist" leaves out what was expected.
  if (!error.mismatch && facts.expected && facts.verdict.detail.starts_with("CAS failed"))
    error.mismatch = VersionMismatch{facts.expected, std::nullopt};
  // An earlier operation under the same key, which the server has forgotten, may be what changed the version.
  const bool may_be_repetition = error.code == ErrorCode::precondition_failed && facts.write.own_idempotency_key;
  error.maybe_applied = facts.write.may_be_applied || may_be_repetition;
  // Not even a restart cures a shard that has lost so many writes.
  error.permanent = facts.verdict.do_not_retry || facts.write.losses >= server::losses_beyond_doubt;
  return error;
}

// --- likely causes ---

/// The latest attempt at each node, oldest first. An attempt that the deadline has ended at once shows nothing.
std::vector<const Attempt*> latest_by_node(const std::vector<Attempt>& attempts) {
  std::vector<const Attempt*> latest;
  for (const Attempt& attempt : attempts) {
    if (attempt.outcome == ErrorCode::deadline_exceeded && attempt.duration < noticeable_delay) continue;
    std::erase_if(latest, [&](const Attempt* earlier) { return earlier->node == attempt.node; });
    latest.push_back(&attempt);
  }
  return latest;
}

/// Names why no node was reached. Returns false if a node was reached, or if the reason is not known.
bool add_unreached(Error& error, const ErrorFacts& facts) {
  if (!is_unanswered(error.code) || facts.has_recovered || waited_for_opening(facts)) return false;
  const std::vector<const Attempt*> latest = latest_by_node(facts.attempts);
  // An operation can spend its time behind the attempts of others, also after its own connection has broken.
  const auto was_interrupted = [&](const Attempt* attempt) {
    return attempt->outcome == ErrorCode::unavailable && attempt->cause == ErrorCause::none && !error.maybe_applied;
  };
  if (facts.outage && (latest.empty() || std::ranges::any_of(latest, was_interrupted))) {
    add(error, facts.outage->cause, facts.outage->text);
    return true;
  }
  std::vector<std::string_view> refusing;
  const Attempt* other = nullptr;
  for (const Attempt* const attempt : latest) {
    if (attempt->cause == ErrorCause::none) return false;
    if (attempt->cause == ErrorCause::connection_refused)
      refusing.push_back(attempt->node);
    else
      other = attempt;
  }
  std::ranges::sort(refusing);
  if (other != nullptr)
    add(error, other->cause, other->detail);
  else if (!refusing.empty())
    add(error, ErrorCause::connection_refused, nothing_listens_at(refusing));
  return !latest.empty();
}

/// Names a server that has stopped answering. That also explains a missing leader, and what looks like an opening.
bool add_silence(Error& error, const ErrorFacts& facts) {
  // A blocked loop may not have read the answers.
  if (!facts.is_server_silent || !is_unanswered(error.code) || facts.noticed_late >= noticeable_delay) return false;
  add(error, ErrorCause::no_answer, "the server does not answer");
  // The unanswered attempts of a search can be longer than the operation's timeout, and would only repeat that.
  auto of_search = error.attempts | std::views::drop(facts.own_attempts);
  const auto unanswered = std::ranges::remove(of_search, ErrorCode::deadline_exceeded, &Attempt::outcome);
  error.attempts.erase(unanswered.begin(), unanswered.end());
  error.attempts_made = std::max(facts.own_attempts, static_cast<std::uint32_t>(error.attempts.size()));
  return true;
}

/// With a wrong number of shards, writes of one shard collide, and requests go to the leaders of other shards.
bool may_come_from_shard_count(ErrorCode code, const ErrorFacts& facts) {
  if (code != ErrorCode::deadline_exceeded) return code == ErrorCode::aborted || code == ErrorCode::not_leader;
  return facts.writes || std::ranges::contains(facts.attempts, ErrorCode::not_leader, &Attempt::outcome);
}

/// Whether a search for the leader has ended while nodes were refusing, whichever node was asked last.
bool found_no_leader(ErrorCode code, const ErrorFacts& facts) {
  if (facts.ending == Ending::still_failing && facts.has_only_down_nodes) return false;
  if (!is_unanswered(code) || !(facts.searches_leader || facts.awaits_search)) return false;
  return std::ranges::any_of(facts.attempts, [&](const Attempt& attempt) {
    return attempt.outcome == ErrorCode::not_leader && std::ranges::none_of(facts.attempts, [&](const Attempt& later) {
             return &later > &attempt && later.node == attempt.node && later.outcome == ErrorCode::unavailable;
           });
  });
}

std::string advice_without_leader(const std::string& named_leader) {
  // NoriKV 0.1.0 also answers NOT_LEADER for a shard that it can't create.
  if (named_leader.empty())
    return "if that lasts, check the list of nodes, the number of shards, and whether the server's disk is full";
  return "its leader is said to be " + named_leader +
         ", so check that the list of nodes has that node, and that it can be reached";
}

void add_shard_causes(Error& error, const ErrorFacts& facts) {
  if (waited_for_opening(facts) && facts.lock == ErrorFacts::Lock::denied) {
    add(error, ErrorCause::shard_opening,
        "the shard is closed on " + facts.opening_node +
            ", and this client may not write the lock for opening it: " + remedies_for_denied_lock());
  } else if (waited_for_opening(facts) && facts.lock == ErrorFacts::Lock::awaited) {
    add(error, ErrorCause::shard_opening,
        "the operation has waited for the lock for opening shards on " + facts.opening_node +
            ": run `norikv warm` after each start of the server");
  } else if (waited_for_opening(facts) && facts.awaits_shard_count) {
    const std::string limit =
        " sends only " + std::to_string(server::max_openings) + " requests for new keys at a time";
    add(error, ErrorCause::shard_count_unknown,
        facts.has_given_shards
            ? "while the client checks the number of shards, it" + limit
            : "while the number of shards is unknown, the client" + limit + ": configure the number of shards");
  } else if (waited_for_opening(facts)) {
    add(error, ErrorCause::shard_opening,
        "the shard is probably being opened on " + facts.opening_node + ", which can take minutes after a restart");
  }
  if (facts.wrong_shards != 0 && may_come_from_shard_count(error.code, facts)) {
    add(error, ErrorCause::wrong_shard_count,
        "the server does not have " + std::to_string(facts.wrong_shards) + " shards: correct the configured number");
  }
  if (error.code == ErrorCode::not_leader && error.maybe_applied) {
    add(error, ErrorCause::leader_lost, "the shard lost its leader during the write");
  } else if (error.code == ErrorCode::not_leader || found_no_leader(error.code, facts)) {
    add(error, ErrorCause::no_leader,
        "no node that answers leads the shard: " + advice_without_leader(error.named_leader));
  }
}

// --- the ending ---

std::string_view why_not_combined(const WriteSummary& write) {
  if (write.combines) return "its writes can't be combined, as when they have a condition";
  if (write.one_at_a_time)
    return "this client is set to ordered writes: by default, a key's waiting writes are sent as one";
  return "this client is set not to combine writes: by default, a key's waiting writes are sent as one";
}

void add_refusal(Error& error, const WriteSummary& write, const std::string& refusal) {
  if (write.key_is_busy) {
    add(error, ErrorCause::busy_key, std::string{"the key is busy, and "}.append(why_not_combined(write)));
    return add(error, ErrorCause::none, refusal);
  }
  // The other ways to write have the same limit on a slow loop.
  if (write.timer_lateness) return add(error, ErrorCause::slow_loop, refusal);
  add(error, ErrorCause::busy_shard,
      refusal + "; a bulk write takes any number of entries" +
          (write.one_at_a_time ? ", and the default writes are faster than ordered ones" : ""));
}

std::string_view failed_condition(const VersionMismatch& mismatch) {
  if (!mismatch.actual) return "the key does not exist";
  return mismatch.expected ? "the key has another version" : "the key already exists";
}

void add_ending(Error& error, const ErrorFacts& facts) {
  const Verdict& verdict = facts.verdict;
  const auto say = [&](std::string_view text) { add(error, ErrorCause::none, text); };
  // Another node may be up, so the failure of one connection is not the cause of the error.
  const ErrorCause of_reply = verdict.cause == ErrorCause::proxy_answer ? verdict.cause : ErrorCause::none;
  switch (facts.ending) {
    case Ending::attempt_failed:
    case Ending::still_failing:
      return add(
          error, of_reply,
          verdict.detail.empty() ? to_string(verdict.code) : std::string_view{verdict.detail}.substr(0, max_detail));
    case Ending::interrupted:
      return say(verdict.detail);
    case Ending::out_of_time:
      if (verdict.detail.empty() || error.code != verdict.code) return say("out of time");
      return add(error, of_reply, verdict.detail);
    case Ending::all_nodes_down:
      add(error, verdict.cause, verdict.detail);
      return say("every node is down, so the operation has ended early");
    case Ending::separate_stores:
      add(error, ErrorCause::rival_leaders, verdict.detail);
      return say("this lasts until set_nodes removes one of the two, or until you create a new client");
    case Ending::queue_full:
      return add_refusal(error, facts.write, "too many writes wait for this shard (the limit per shard)");
    case Ending::would_time_out:
      return add_refusal(error, facts.write, "the write would time out in this shard's queue");
    case Ending::waited_too_long:
      return add_refusal(error, facts.write, "the write waited until too little time was left");
    case Ending::condition_failed:
      return say(failed_condition(verdict.mismatch.value_or(VersionMismatch{})));
    case Ending::not_stored:
      return say("the shard does not store this write");
    case Ending::not_visible:
      return say(facts.write.own_idempotency_key
                     ? "the key does not show this write, and the server skips further writes with its idempotency key"
                     : "the key does not show this write");
    case Ending::replaced:
      return add(error, ErrorCause::concurrent_write,
                 "another client's write has replaced this one, and may be an update of the older value");
    case Ending::overwrote:
      return add_overwrite(error, facts);
    case Ending::restored:
      return add(
          error, ErrorCause::concurrent_write,
          "the key had another value while this write was in flight; the other value is back, with a new version");
    case Ending::read_denied:
      add(error, ErrorCause::read_denied,
          "the client may not read the key to confirm the write: permit reads, or set confirm=never to accept that "
          "writes can be lost");
      return say(verdict.detail.empty() ? to_string(verdict.code)
                                        : std::string_view{verdict.detail}.substr(0, max_detail));
    case Ending::not_readable:
      return add(error, ErrorCause::write_unconfirmed,
                 "the write was acknowledged, but the client can't confirm vector writes: set confirm=never to accept "
                 "that they can be lost");
    case Ending::leader_changed:
      return add(error, ErrorCause::leader_lost, "the leader has changed, and the key does not show this write yet");
    case Ending::lost_by_former_leader:
      return add(error, ErrorCause::leader_lost,
                 "the leader has changed after it lost this write, which its successor may have");
  }
}

void add_outcome_of_write(Error& error, const ErrorFacts& facts) {
  const bool is_refused = error.code == ErrorCode::precondition_failed &&
                          (facts.ending == Ending::attempt_failed || facts.ending == Ending::condition_failed);
  // Under the user's idempotency key, the other entry may have followed an earlier call of this write.
  const bool is_skipped = facts.ending == Ending::not_visible && facts.write.own_idempotency_key;
  const bool explains_other_entry =
      is_refused || is_skipped || facts.ending == Ending::overwrote || facts.ending == Ending::restored;
  if (facts.write.has_seen_other_write && error.maybe_applied && !explains_other_entry)
    return add_overwrite(error, facts);
  if (drops_writes(facts) || facts.ending == Ending::replaced) return;
  if (facts.write.acknowledged)
    add(error, ErrorCause::write_unconfirmed, "the write was acknowledged, but could not be confirmed");
  if (error.code == ErrorCode::aborted && error.maybe_applied && facts.write.could_be_repeatable)
    add(error, ErrorCause::none, "with the repeatable option it would be sent again");
}

// --- the whole error ---

/// Whether the ending is the certain cause, so that no likely one must be named before it.
bool explains_itself(Ending ending) {
  return ending == Ending::all_nodes_down || ending == Ending::separate_stores || ending == Ending::overwrote ||
         ending == Ending::restored;
}

/// Returns whether no node was reached, for a reason that is now named.
bool add_causes(Error& error, const ErrorFacts& facts) {
  if (drops_writes(facts)) add(error, ErrorCause::writes_dropped, never_stored(facts.write.losses));
  const bool unreached = add_unreached(error, facts);
  const bool is_silent = !unreached && add_silence(error, facts);
  if (!is_silent) add_shard_causes(error, facts);
  if (!facts.token_failure.empty()) add(error, ErrorCause::none, facts.token_failure);
  if (facts.noticed_late >= noticeable_delay) {
    add(error, ErrorCause::loop_blocked,
        "the event loop was blocked, and noticed the deadline " + util::to_text(facts.noticed_late) + " late");
  }
  return unreached || is_silent;
}

/// Whether the deadline falls into a pause or into an attempt to connect is chance, and must not decide the code.
void set_code_of_connect_failure(Error& error) {
  if (is_connect_failure(error.cause) && !error.maybe_applied && error.phase != Phase::awaiting_token)
    error.code = ErrorCode::unavailable;
}

/// What a node has answered earlier says nothing once all nodes are down.
Verdict latest_failure(const ErrorFacts& facts) {
  const std::vector<const Attempt*> latest = latest_by_node(facts.attempts);
  const ErrorCode outcome = latest.empty() ? ErrorCode::deadline_exceeded : latest.back()->outcome;
  if (outcome == ErrorCode::deadline_exceeded && facts.lacks_token && !facts.has_only_down_nodes)
    return verdict_of(ErrorCode::unauthenticated, "there is no valid token");
  if (outcome == ErrorCode::deadline_exceeded || (facts.has_only_down_nodes && outcome != ErrorCode::unavailable))
    return verdict_of(ErrorCode::unavailable, "the server does not answer");
  Verdict verdict = verdict_of(outcome, latest.back()->detail);
  verdict.cause = latest.back()->cause;
  return verdict;
}

}  // namespace

Error report_error(const ErrorFacts& facts) {
  Error error = without_words(facts);
  if (explains_itself(facts.ending)) {
    add_ending(error, facts);
    return error;
  }
  const bool unreached = add_causes(error, facts);
  // The ending of such an error would only repeat the text of the failed connection.
  if (!unreached || error.code != ErrorCode::unavailable) add_ending(error, facts);
  add_outcome_of_write(error, facts);
  set_code_of_connect_failure(error);
  name_slow_loop(error, facts.write.timer_lateness);
  return error;
}

Error report_present_failure(ErrorFacts facts) {
  facts.ending = Ending::still_failing;
  facts.verdict = latest_failure(facts);
  return report_error(facts);
}

std::optional<Obstacle> obstacle_of(const ErrorFacts& facts) {
  if (facts.ending == Ending::all_nodes_down) return Obstacle{facts.verdict.cause, facts.verdict.detail};
  Error error = without_words(facts);
  const bool concerns_others =
      is_unanswered(error.code) || error.code == ErrorCode::not_leader || error.code == ErrorCode::unauthenticated;
  if (!concerns_others) return std::nullopt;
  add_causes(error, facts);
  if (error.message.empty()) {
    add_ending(error, facts);
    const bool is_timeout = facts.ending == Ending::out_of_time && error.code == ErrorCode::deadline_exceeded;
    if (is_timeout && error.cause == ErrorCause::none) return std::nullopt;
  }
  return Obstacle{error.cause, error.message};
}

void explain_timeout(Error& error, const Obstacle& obstacle) {
  const bool has_cause = error.cause != ErrorCause::none && error.cause != ErrorCause::slow_loop;
  if (error.code != ErrorCode::deadline_exceeded || has_cause) return;
  if (obstacle.cause != ErrorCause::none) error.cause = obstacle.cause;
  error.message = obstacle.text + "; " + error.message;
  set_code_of_connect_failure(error);
}

void name_slow_loop(Error& error, std::optional<Duration> timer_lateness) {
  const ErrorCode code = error.code;
  const bool may_come_from_waiting =
      code == ErrorCode::overloaded || code == ErrorCode::deadline_exceeded || code == ErrorCode::aborted;
  if (!timer_lateness || !may_come_from_waiting) return;
  add(error, ErrorCause::slow_loop,
      "the event loop is slow: its timers are " + util::to_text(*timer_lateness) +
          " late, and a shard gets one write in each iteration, so run the client on a thread without long work");
}

void name_overwrite(Error& error) {
  add(error, ErrorCause::none,
      "this write may be stored over another client's, which came after the condition was checked");
  error.cause = ErrorCause::concurrent_write;  // It decides who owns a claim, so no other cause may hide it.
}

std::string remedies_for_denied_lock() {
  return "permit its writes of keys that begin with " + std::string{util::own_key_prefix} +
         ", run `norikv warm` or the start script, or accept the risk of lost writes with confirm=never";
}

std::string nothing_listens_at(const std::vector<std::string_view>& addresses) {
  std::string list;
  for (const std::string_view address : addresses) list.append(list.empty() ? "" : ", ").append(address);
  return "nothing listens at " + list + ": start the server, or correct the address";
}

}  // namespace norikv::core
