#include <algorithm>
#include <utility>

#include "simulation/policy/policy.hpp"

// The rules for a confirmed write: it reads its key, writes, and reads its key again before its callback runs.
namespace norikv::simulation {
namespace {

using namespace std::chrono_literals;

// Half a commit interval: within it other clients can't have overwritten a write, unless writes are faster than that.
constexpr Duration conclusive_for = 75ms;
// An acknowledgement that took longer, excluding the round trip, may have arrived long before the client saw it.
constexpr Duration prompt = 200ms;

bool is_conditional(const OperationRecord& operation) { return operation.looks != Looks::never || operation.wanted; }

}  // namespace

/// The stage of the operation's next request.
Stage Policy::stage_of(const OperationRecord& operation, wire::Method method) {
  if (writes(method) || !operation.is_write()) return Stage::act;
  const AttemptRecord* const write = operation.written();
  const bool to_be_read = write != nullptr && write->confirmation != Confirmation::none;
  return to_be_read && !operation.starts_over(*write) ? Stage::confirm : Stage::look;
}

/// An unanswered write must read its key before a retry, because the real server records an idempotency key only when
/// it answers. A write whose version the server checks is exempt.
Confirmation Policy::doubt(const OperationRecord& operation) const {
  const Confirm confirm = scenario_.options.writes.confirm;
  if (operation.is_vector() || operation.is_snapshot() || confirm == Confirm::never) return Confirmation::none;
  if (!operation.has_idempotency_key || operation.repeatable || operation.unreadable() ||
      operation.look_answered() == nullptr)
    return Confirmation::none;
  if (operation.looks == Looks::update && operation.rounds.back().version) return Confirmation::none;
  const bool real = scenario_.cluster.profile != testing::Profile::replicated;
  return real || confirm == Confirm::always ? Confirmation::doubted : Confirmation::absent;
}

/// Whether the client must read this acknowledged write back.
bool Policy::needs_confirmation(const OperationRecord& operation, const AttemptRecord& write) const {
  if (operation.is_vector() || operation.is_snapshot()) return false;
  const Confirm confirm = scenario_.options.writes.confirm;
  return confirm == Confirm::always || (confirm == Confirm::automatic && write.version->term == 0);
}

/// The outcome of an acknowledged write according to its read-back.
Confirmation Policy::outcome_of_acknowledged(const OperationRecord& operation, const AttemptRecord& write,
                                             const AttemptRecord& read) const {
  const AttemptRecord* const look = operation.look_answered();
  std::optional<Version> before = look != nullptr ? look->version : operation.wanted;
  if (write.offset && read.version) {
    const auto offset = static_cast<std::int64_t>(read.version->index - write.version->index);
    const bool is_its_entry = read.value == write.value && offset == write.offset->value;
    if (read.stream != write.offset->stream && !is_its_entry) return Confirmation::unknown;
    if (offset < write.offset->value) before = read.version;
  }
  const bool unchanged = (look != nullptr || operation.wanted || write.offset) && read.version == before;
  const bool gone = read.value == missing;
  const bool unsure = !operation.repeatable && std::ranges::any_of(operation.attempts, [&](const AttemptRecord& other) {
    return &other != &write && other.is_write() && other.ended && !other.meaning.definite;
  });
  const Duration round_trip = std::min<Duration>(write.round_trip, conclusive_for);
  // Only the server whose versions have no term is known to commit by ticks.
  const bool read_at_once =
      agenda_.now() - write.arrived <= std::min<Duration>(conclusive_for, usual_write_.value_or(150ms)) && !unsure &&
      write.version->term == 0;
  const bool conclusive = read_at_once && write.arrived - write.started - round_trip <= prompt;
  const bool not_removed = read_at_once && agenda_.now() - write.started - round_trip <= prompt + conclusive_for;
  const bool expired = operation.ttl && agenda_.now() >= write.started + *operation.ttl;
  // The server may have deduplicated it against another write with the user's idempotency key.
  const Confirmation not_applied = operation.users_key || expired ? Confirmation::unknown : Confirmation::lost;

  if (!gone && before && read.version->index < before->index) return Confirmation::unknown;
  if (operation.method == wire::Method::remove && gone) return Confirmation::kept;
  const bool there = operation.method == wire::Method::put && read.value == write.value;
  const bool recognised = there && (write.version == read.version || (write.version->index < read.version->index &&
                                                                      agenda_.now() - write.started < 40ms));
  const bool submitted_before = operation.users_key && (!operation.ttl || recognised);
  if (there && (!unchanged || submitted_before)) return Confirmation::kept;
  if (gone && expired) return Confirmation::kept;
  if (write.leader_changed) return Confirmation::unknown;  // the read may be stale
  if (unchanged && (!gone || not_removed)) return not_applied;
  const bool commits_at_once = usual_write_.value_or(150ms) < 40ms || agenda_.now() - write.started < 40ms;
  const bool may_follow = commits_at_once && (gone || read.version->index > write.version->index);
  if (is_conditional(operation)) return conclusive && !may_follow ? Confirmation::conflict : Confirmation::unknown;
  if (gone) return conclusive ? not_applied : Confirmation::unknown;
  if (look == nullptr && !write.offset) return Confirmation::unknown;
  // The look may have been stale.
  if (members_.size() > 1 && read.version->index < write.version->index) return Confirmation::unknown;
  // A restarted server may return the old value under another version, or an expired entry.
  const bool interrupted = std::ranges::any_of(operation.attempts, [&](const AttemptRecord& other) {
    return &other > &write && other.ended && !other.succeeded();
  });
  if (conclusive && !may_follow && !expired && !operation.users_key) return Confirmation::replaced;
  const bool has_old_bytes = look != nullptr && read.value == look->value;
  return conclusive || (!has_old_bytes && !interrupted) ? Confirmation::kept : Confirmation::unknown;
}

/// The client treats a write with an unknown outcome as lost. It may if another of its writes is stored under the same
/// index. `check_losses_were_real` compares that with what the server did.
void Policy::accept_proof_of_loss(OperationRecord& operation) const {
  const auto write = std::ranges::find(operation.attempts, Confirmation::unknown, &AttemptRecord::confirmation);
  if (write == operation.attempts.end() || !write->succeeded() || operation.repeatable || operation.users_key ||
      members_.size() > 1)
    return;
  const auto has_its_index = [&](const AttemptRecord& other) {
    return other.confirmation == Confirmation::kept && other.version == write->version && other.stream == write->stream;
  };
  for (const OperationRecord& other : operations_) {
    if (other.shard == operation.shard && std::ranges::any_of(other.attempts, has_its_index))
      write->confirmation = Confirmation::lost;
  }
}

void Policy::note_leaders(const ClusterView& before, const ClusterView& after) {
  if (after.nodes.size() == 1 || before.generation == after.generation) return;
  for (const std::uint64_t number : pending_) {
    OperationRecord& operation = operations_[number];
    const std::int32_t leader = believed_leader(after, operation.shard);
    if (leader == believed_leader(before, operation.shard)) continue;
    if (operation.lost_by && !operation.repeatable && leader != static_cast<std::int32_t>(*operation.lost_by) &&
        operation.written()->confirmation != Confirmation::awaited)
      operation.loser_deposed = true;
    for (AttemptRecord& write : operation.attempts) {
      if (write.confirmation == Confirmation::awaited && leader != static_cast<std::int32_t>(write.node))
        write.leader_changed = true;
    }
  }
}

bool Policy::takes_too_long(const AttemptRecord& read) { return *read.ended - read.started - read.round_trip > prompt; }

/// Whether an unanswered write may still be applied after this read, because the server may have been frozen.
bool Policy::is_inconclusive(const OperationRecord& operation, const AttemptRecord& read) const {
  if (takes_too_long(read)) return true;
  for (const AttemptRecord* before = &read - 1; before >= operation.attempts.data(); --before) {
    if (before->is_write()) return *read.ended < *before->ended + scenario_.options.writes.lane_settle;
    if (before->succeeded()) return false;  // it has waited since
    if (before->meaning.code == ErrorCode::deadline_exceeded) return true;
  }
  return false;
}

/// The outcome of an unanswered write according to its read-back.
Confirmation Policy::outcome_of_unanswered(const OperationRecord& operation, const AttemptRecord& write,
                                           const AttemptRecord& read) {
  const AttemptRecord& look = *operation.look_answered();
  const bool expired = operation.ttl && *read.ended >= write.started + *operation.ttl;
  if (read.version == look.version) return expired ? Confirmation::unknown : Confirmation::absent;
  const bool older = read.version && look.version && read.version->index < look.version->index;
  if (is_conditional(operation) || older) return Confirmation::unknown;
  const Value own = operation.method == wire::Method::put ? write.value : missing;
  return read.value == own ? Confirmation::kept : Confirmation::unknown;
}

/// A request of a write has succeeded.
void Policy::confirm(OperationRecord& operation, AttemptRecord& attempt) {
  if (attempt.is_write()) {
    if (needs_confirmation(operation, attempt)) attempt.confirmation = Confirmation::awaited;
    return;
  }
  if (attempt.stage != Stage::confirm || attempt.given_up) return;
  const AttemptRecord* const look = operation.look_answered();
  if (attempt.version != (look != nullptr ? look->version : operation.wanted))
    last_stored_[operation.shard] = attempt.answered;
  auto write = std::ranges::find(operation.attempts, Confirmation::awaited, &AttemptRecord::confirmation);
  if (write == operation.attempts.end()) {
    const auto silent = std::find_if(operation.attempts.rbegin(), operation.attempts.rend(), [](const auto& each) {
      return each.confirmation == Confirmation::doubted || each.confirmation == Confirmation::absent;
    });
    if (silent != operation.attempts.rend() && !is_inconclusive(operation, attempt))
      silent->confirmation = outcome_of_unanswered(operation, *silent, attempt);
    return;
  }
  if (attempt.node != write->node) write->leader_changed = true;
  write->confirmation = outcome_of_acknowledged(operation, *write, attempt);
  write->others_may_have_it = members_.size() > 1 || write->leader_changed;
  const bool had_no_effect = write->refuted() || write->confirmation == Confirmation::replaced;
  if (had_no_effect && members_.size() > 1) operation.lost_by = write->node;
  attempt.precedes_repetition = had_no_effect && may_give_up(operation) != nullptr;
  if (write->confirmation == Confirmation::kept && write->value != missing && write->value == attempt.value) {
    const Duration took = write->arrived - write->started;
    usual_write_ = usual_write_ ? (*usual_write_ * 7 + took) / 8 : took;
    learn_offset(operation, *write, attempt);
  }
}

/// A read that belongs to a write.
void Policy::check_read(const OperationRecord& operation, Stage stage) const {
  const AttemptRecord* const write = operation.last_write();
  if (stage == Stage::confirm) {
    const Confirmation confirmation = operation.written()->confirmation;
    if (confirmation == Confirmation::kept || confirmation == Confirmation::replaced ||
        confirmation == Confirmation::unknown)
      fail("confirm", operation, "it reads its key again although its outcome is decided");
    return;
  }
  if (operation.looks != Looks::never) return check_look(operation);
  if (operation.is_vector() || operation.wanted || scenario_.options.writes.confirm == Confirm::never)
    fail("confirm", operation, "it reads its key unnecessarily");
  if (write != nullptr && !operation.starts_over(*write) && !write->offset)
    fail("confirm", operation, "it reads its key behind a write that was not acknowledged");
}

/// Checks a write request: the first one, or a retry after an unknown outcome or a loss.
void Policy::check_sent(const OperationRecord& operation) const {
  if (operation.is_vector() || operation.is_snapshot()) return;
  if (operation.loser_deposed)
    fail("repeated-after-unknown", operation, "it is repeated, and the new leader may have it");
  const AttemptRecord* const earlier = operation.last_write();
  const AttemptRecord* const look = operation.look_answered();
  const Confirm confirm = scenario_.options.writes.confirm;
  const bool confirmed = confirm == Confirm::always ||
                         (confirm == Confirm::automatic && scenario_.cluster.profile != testing::Profile::replicated);
  const bool reads = std::ranges::any_of(operation.attempts, [&](const auto& each) {
    return (each.stage == Stage::look || each.precedes_repetition) && (earlier == nullptr || &each > earlier);
  });
  if (confirmed && !operation.wanted && !operation.unreadable() && !reads && !offset_for(operation) &&
      (earlier == nullptr || operation.starts_over(*earlier)))
    fail("confirm", operation, "it writes without having read its key");
  if (earlier != nullptr && earlier->refuted() && operation.looks != Looks::never && look < earlier)
    fail("look", operation, "it was lost, and is sent again without a new first read");

  check_repetition(operation);

  const AttemptRecord* const written = operation.written();
  if (written != nullptr && written->confirmation == Confirmation::doubted && !operation.unreadable())
    fail("confirm", operation, "it was not answered, and is repeated without having read its key again");
}

/// A write that succeeded, or an update that stored something.
void Policy::check_confirmed(const OperationRecord& operation) const {
  if (const AttemptRecord* const replaced = may_give_up(operation)) return check_given_up(operation, *replaced);
  const AttemptRecord& write = *operation.written();
  switch (write.confirmation) {
    case Confirmation::none:
    case Confirmation::kept:
      break;
    case Confirmation::awaited:
      if (operation.unreadable()) break;
      fail("confirm", operation, "its callback runs without a read-back");
    default:
      fail("confirm", operation, "it succeeded, and the server does not have it");
  }
  Version expected = write.version.value_or(Version{});
  const AttemptRecord* const read = operation.read_back();
  if (operation.method == wire::Method::put && read != nullptr && read->value != missing)
    expected = read->value == write.value ? *read->version : Version{};  // it was overwritten
  if (operation.version != expected) fail("wrong-end", operation, "it ends with a version that no server returned");
}

/// Whether the second read of its key has ended the operation.
bool Policy::judged_by_read(const OperationRecord& operation) const {
  if (operation.attempts.empty() || operation.attempts.back().stage != Stage::confirm) return false;
  const Confirmation outcome = operation.written()->confirmation;
  return outcome == Confirmation::conflict || outcome == Confirmation::unknown;
}

void Policy::check_refuted(const OperationRecord& operation) const {
  const Error& error = *operation.error;
  if (operation.repeatable) fail("gave-up", operation, "it is repeatable, and ends with an unknown outcome");
  if (!operation.written()->succeeded()) {
    const bool met = std::ranges::any_of(
        operation.attempts, [&](const auto& each) { return !each.succeeded() && each.meaning.code == error.code; });
    if (!met)
      fail("wrong-end", operation,
           "it ends with " + std::string{to_string(error.code)} + ", which no attempt returned");
    return;
  }
  const bool conditional = is_conditional(operation) && !operation.written()->leader_changed;
  if (error.code != (conditional ? ErrorCode::precondition_failed : ErrorCode::aborted))
    fail("wrong-end", operation, "its key does not have it, and it ends with " + std::string{to_string(error.code)});
  if (!conditional) return;
  const std::optional<Version> expected =
      operation.looks == Looks::update ? operation.rounds.back().version : operation.wanted;
  if (!error.mismatch || error.mismatch->actual != operation.read_back()->version ||
      error.mismatch->expected != expected)
    fail("wrong-end", operation, "its error reports other versions than it read");
  if (operation.looks == Looks::update && operation.last_write()->confirmation == Confirmation::conflict &&
      operation.rounds.size() < operation.max_rounds)
    fail("gave-up", operation, "it ended after " + std::to_string(operation.rounds.size()) + " rounds");
}

/// Whether the operation has ended right after a loss.
bool Policy::gave_up_as_dropped(const OperationRecord& operation) {
  return operation.error->code == ErrorCode::aborted && operation.losses() > 0 && !operation.loser_deposed &&
         operation.written()->confirmation == Confirmation::lost && operation.attempts.back().stage == Stage::confirm;
}

/// How many acknowledged writes of the shard their read-back did not show.
std::ptrdiff_t Policy::unseen_writes(std::uint32_t shard) const {
  std::ptrdiff_t count = 0;
  for (const OperationRecord& operation : operations_) {
    if (operation.shard != shard) continue;
    count += operation.losses() + std::ranges::count_if(operation.attempts, [](const AttemptRecord& each) {
               return each.succeeded() && each.confirmation == Confirmation::unknown;
             });
  }
  return count;
}

void Policy::check_dropped(const OperationRecord& operation) const {
  const bool says = operation.error->cause == ErrorCause::writes_dropped;
  const auto stored = last_stored_.find(operation.shard);
  const bool in_a_row = stored == last_stored_.end() || stored->second < operation.begin;
  if (!says && in_a_row && operation.losses() >= many_losses)
    fail("dropped", operation, "its error does not say that it was never stored");
  if (gave_up_as_dropped(operation) && !said_to_drop_.contains(operation.shard))
    fail("dropped", operation, "there was no warning");
}

void Policy::check_losses_were_real() const {
  for (const OperationRecord& operation : operations_) {
    for (const AttemptRecord& write : operation.attempts) {
      if ((write.refuted() || write.confirmation == Confirmation::replaced) && write.server->took_effect())
        fail("confirm", operation, "it took effect, but is treated as lost");
    }
  }
}

}  // namespace norikv::simulation
