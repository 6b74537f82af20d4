#include <algorithm>

#include "simulation/policy/policy.hpp"

// Checks on writes that read their key first (a "look"): they read, decide, and write what they decided.
namespace norikv::simulation {
namespace {

using namespace std::chrono_literals;
using Class = Meaning::Class;

bool not_applied(const Meaning& meaning) {
  if (!meaning.definite) return false;
  return meaning.kind == Class::not_leader || meaning.kind == Class::throttled ||
         meaning.kind == Class::not_processed ||
         meaning.code == ErrorCode::unauthenticated;  // getting a new token takes time
}

}  // namespace

void Policy::asked(OperationRecord& operation, const std::optional<Entry>& found) const {
  if (!operation.pending()) fail("attempt-after-end", operation, "its function runs after its callback");
  if (operation.rounds.size() >= operation.max_rounds)
    fail("rounds", operation, "its function runs more often than max_rounds allows");
  if (operation.outcome_unknown()) fail("rounds", operation, "its function runs on what may be its own result");
  // After a conflict or a version mismatch, the key may have returned to its earlier state.
  const std::optional<Version> version = found ? std::optional(found->version) : std::nullopt;
  const AttemptRecord* const write = operation.last_write();
  const bool changed = write != nullptr && (write->confirmation == Confirmation::conflict ||
                                            write->meaning.code == ErrorCode::precondition_failed);
  if (!operation.rounds.empty() && operation.rounds.back().version == version && !changed)
    fail("rounds", operation, "its function runs again, and the key has not changed");
  const AttemptRecord* const look = operation.look_answered();
  if (look == nullptr) fail("look", operation, "its function runs before the key was read");
  if (look->value != value_of(found) || (found && look->version != found->version))
    fail("look", operation, "its function is given something else than what was read");
  operation.rounds.push_back({value_of(found), version, std::nullopt});
}

void Policy::decided(OperationRecord& operation, std::optional<Value> stored, std::optional<Duration> ttl) {
  operation.rounds.back().stored = stored;
  if (!stored) return;
  operation.value = *stored;
  operation.ttl = ttl ? std::optional(kept_for(*ttl)) : std::nullopt;
}

/// Whether the operation reads its key again, because the last read was inconclusive or has become stale while waiting.
bool Policy::reads_anew(const OperationRecord& operation) const {
  const AttemptRecord& last = operation.attempts.back();
  if (last.stage == Stage::confirm && last.succeeded() && is_inconclusive(operation, last)) return true;
  return operation.looks != Looks::never && !last.is_write() && last.succeeded() && agenda_.now() > *last.ended + 10ms;
}

// The key is read first, and again only if certainly nothing was written and the earlier read may be stale.
void Policy::check_look(const OperationRecord& operation) const {
  if (operation.attempts.empty() || !operation.attempts.back().is_write()) return;
  if (operation.outcome_unknown())
    fail("look", operation, "it reads its key again although a write of it may be applied");
  const Meaning& refusal = operation.attempts.back().meaning;
  const bool mismatch = operation.looks == Looks::update && refusal.code == ErrorCode::precondition_failed &&
                        operation.rounds.back().version;
  if (!mismatch && !not_applied(refusal))
    fail("look", operation, "it reads its key again after an answer that is final");
  if (mismatch && operation.rounds.size() >= operation.max_rounds)
    fail("rounds", operation, "it reads its key again, but has reached max_rounds");
}

void Policy::check_write(const OperationRecord& operation, const ServerRequest& request) const {
  const AttemptRecord* const look = operation.look_answered();
  if (look == nullptr) fail("look", operation, "it writes without reading its key first");
  bool server_compares = false;
  if (operation.looks == Looks::absent) {
    if (look->value != missing) fail("look", operation, "it writes although the key exists");
  } else if (operation.looks == Looks::unchanged) {
    if (look->version != operation.wanted) fail("look", operation, "it removes another version than it was asked to");
    if (request.write.if_match != operation.wanted) fail("look", operation, "it does not send its condition along");
  } else {
    const Round* const round = operation.rounds.empty() ? nullptr : &operation.rounds.back();
    if (round == nullptr || round->stored != value_of(request.write.value))
      fail("look", operation, "it stores a value that its function did not return");
    if (request.write.if_match != round->version)
      fail("look", operation, "its write is not conditional on what its function has seen");
    server_compares = round->version.has_value();
  }
  const AttemptRecord& last = operation.attempts.back();
  if (last.is_write() && not_applied(last.meaning) && !server_compares && !operation.outcome_unknown())
    fail("look", operation, "it retries a rejected write without a new read");
}

/// Whether an operation whose look has just been answered will certainly write.
bool Policy::will_write(const OperationRecord& operation) const {
  const AttemptRecord* const look = operation.look_answered();
  if (look == nullptr || look < &operation.attempts[operation.step]) return false;
  switch (operation.looks) {
    case Looks::never:
      return true;
    case Looks::absent:
      return look->value == missing;
    case Looks::unchanged:
      return look->version == operation.wanted;
    case Looks::update:
      break;
  }
  // The result of the last permitted round cannot be stored if the key has changed since.
  if (operation.rounds.empty()) return true;
  return operation.rounds.back().stored &&
         (operation.rounds.size() < operation.max_rounds || look->version == operation.rounds.back().version);
}

bool Policy::judged_by_client(const OperationRecord& operation) const {
  if (operation.error->code != ErrorCode::precondition_failed || operation.attempts.empty()) return false;
  if (operation.looks == Looks::never) return false;
  const AttemptRecord* const look = operation.look_answered();
  return look != nullptr && look >= &operation.attempts[operation.step];
}

void Policy::check_judged(const OperationRecord& operation) const {
  const AttemptRecord* const look = operation.look_answered();
  const std::optional<Version> expected =
      operation.looks == Looks::update ? operation.rounds.back().version : operation.wanted;
  const bool holds = look->version == expected;
  if (holds) fail("wrong-end", operation, "its condition held, and it ended without writing");
  const std::optional<VersionMismatch>& told = operation.error->mismatch;
  if (!told || told->actual != look->version || told->expected != expected)
    fail("wrong-end", operation, "its error reports other versions than it saw");
  if (operation.looks == Looks::update && operation.rounds.size() < operation.max_rounds &&
      !operation.outcome_unknown())
    fail("gave-up", operation, "it ended after " + std::to_string(operation.rounds.size()) + " rounds");
}

// No other write of this client may be applied to the key between a write's look and the write itself.
void Policy::check_looked_in_time() const {
  for (const OperationRecord& operation : operations_) {
    const AttemptRecord* const look = operation.look_answered();
    if (look == nullptr || !operation.wrote() || operation.applied() != 1) continue;
    for (const OperationRecord& other : operations_) {
      if (&other == &operation || other.register_name() != operation.register_name()) continue;
      for (const AttemptRecord& write : other.attempts) {
        if (write.server->place > look->answered && write.server->place < operation.place())
          fail("lane", operation, "operation " + std::to_string(other.number) + " wrote the key after its look");
      }
    }
  }
}

}  // namespace norikv::simulation
