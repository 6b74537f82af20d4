#include <algorithm>
#include <chrono>
#include <utility>

#include "simulation/guarantees/guarantees.hpp"

// Guarantees 4 and 5 for a conditional put that has overwritten another client's entry: the client repairs that,
// applies no change twice, and brings no value back over a later write without `maybe_applied`.
namespace norikv::simulation {
namespace {

// docs/write-safety.md: a repair is sent within this time of the read-back, or never.
constexpr Duration repair_window = std::chrono::milliseconds{300};

/// The value that a repair restores, or to which it applies the function of an update.
Value base_of(const ObservedOperation& operation, const ObservedRequest& repair) {
  return operation.looks == Looks::update ? operation.rounds.back().seen : repair.value;
}

/// The recheck of the put that was answered last before its read-back; null if there is none.
const ObservedRequest* last_recheck_of(const ObservedOperation& operation, const ObservedRequest& put) {
  const ObservedRequest* last = nullptr;
  for (const ObservedRequest& read : operation.rechecks) {
    const bool is_heard = read.succeeded() && read.answered < operation.read_before_repair()->answered;
    if (is_heard && read.sent > put.sent && (last == nullptr || read.answered > last->answered)) last = &read;
  }
  return last;
}

/// Moves the requests from this stamp on into the result.
std::vector<ObservedRequest> take_from(std::vector<ObservedRequest>& requests, std::uint64_t stamp) {
  const auto first = std::ranges::lower_bound(requests, stamp, {}, &ObservedRequest::sent);
  std::vector<ObservedRequest> taken(first, requests.end());
  requests.erase(first, requests.end());
  return taken;
}

}  // namespace

void Guarantees::check_repair(const ObservedOperation& operation, const ObservedRequest& repair) const {
  const ObservedRequest& put = *operation.stored_put();
  const ObservedRequest& read_back = *operation.read_before_repair();
  if (operation.users_key) fail("repair", operation, "it is repaired although it has its user's idempotency key");
  if (repair.if_match != read_back.version)
    fail("repair", operation, "its repair does not require the version of its own entry");
  if (repair.started > *read_back.ended + repair_window) fail("repair", operation, "its repair is sent too late");

  const Value base = base_of(operation, repair);
  const bool was_rechecked = std::ranges::any_of(
      operation.rechecks, [&](const ObservedRequest& read) { return read.succeeded() && read.value == base; });
  if (base == put.value) fail("applied-twice", operation, "its repair builds on its own value");
  if (base == missing || !was_rechecked) fail("repair", operation, "its repair builds on a value that it has not seen");
  const bool updates = operation.looks == Looks::update && operation.rounds.back().stored;
  if (repair.value != (updates ? *operation.rounds.back().stored : base) || (!updates && repair.ttl))
    fail("repair", operation, "its repair stores something else than it should");

  // Only a repair that the server has acknowledged and lost may be sent again, which `check_applied` verifies.
  const ObservedRequest& previous = *operation.latest_write();
  if (previous.repairs && (!previous.succeeded() || previous.value != repair.value))
    fail("repair", operation, "it is repaired a second time");
}

// An operation that can't send its repair waits until the time for that has passed, or until its own has.
void Guarantees::check_repair_was_tried(const ObservedOperation& operation) const {
  const ObservedRequest* const put = operation.stored_put();
  if (put == nullptr || operation.first_repair() != nullptr || operation.users_key) return;
  const Error& error = *operation.error;
  // With several nodes the error of an overwrite has another cause.
  const bool has_met_other = error.cause == ErrorCause::concurrent_write || error.message.contains("was stored over");
  if (error.code != ErrorCode::precondition_failed || !has_met_other) return;
  const ObservedRequest& read_back = *operation.read_before_repair();
  if (agenda_.now() >= std::min(*read_back.ended + repair_window, operation.deadline)) return;
  if (std::ranges::any_of(operation.requests, &ObservedRequest::unanswered)) return;

  if (operation.looks == Looks::update) {
    const auto group = std::ranges::find(groups_, &operation, [](const Group& each) { return &each.write; });
    const ObservedOperation* update = &operation;
    if (group != groups_.end()) {
      if (std::ranges::count(group->runs, operation.rounds.size() - 1, &Group::Run::round) != 1) return;
      update = group->runs.back().member;
    }
    // A member that has cancelled itself is not among the runs.
    const auto is_cancelled = [&](const ObservedOperation* each) {
      return each->cancelled && each->key == operation.key && !each->rounds.empty() && each->end > operation.begin;
    };
    if (update->rounds.size() >= update->max_rounds || std::ranges::any_of(operations_, is_cancelled)) return;
  }
  const ObservedRequest* const seen = last_recheck_of(operation, *put);
  const bool saw_other = seen != nullptr && seen->value != missing && seen->value != put->value &&
                         seen->version->index > put->if_match.value_or(Version{}).index &&
                         seen->version->index < read_back.version->index;
  if (saw_other)
    fail("not-repaired", operation, "it leaves another client's value overwritten, although it has seen it");
}

void Guarantees::separate_repairs() {
  for (const ObservedOperation* const sender : std::exchange(senders_, {})) {
    const ObservedRequest* const put = sender->stored_put();
    const ObservedRequest* const first = sender->first_repair();
    const bool ran_again =
        put != nullptr && sender->looks == Looks::update && sender->rounds.back().stored != put->value;
    if (first == nullptr && !ran_again) {
      senders_.push_back(sender);
      continue;
    }
    Repaired& repaired = repaired_.emplace_back(Repaired{*sender, *sender});
    ObservedOperation& write = repaired.write;
    ObservedOperation& repair = repaired.repair;
    repair.requests = take_from(write.requests, first == nullptr ? UINT64_MAX : first->sent);
    repair.rechecks = take_from(write.rechecks, first == nullptr ? UINT64_MAX : first->sent);

    // The first write has broken its condition, which only an error with `maybe_applied` permits.
    write.value = put->value;
    write.ttl = put->ttl;
    write.updated.reset();
    if (ran_again) write.rounds.pop_back();
    if (!write.error) write.error.emplace().maybe_applied = true;
    senders_.push_back(&write);
    if (first == nullptr) continue;

    repaired.base = base_of(*sender, *first);
    repair.restores = first->value == repaired.base;
    repair.looks = Looks::never;
    repair.value = first->value;
    repair.ttl = first->ttl;
    repair.expected = put->value;
    repair.wanted = first->if_match;
    senders_.push_back(&repair);
  }
}

// The other files judge both writes. So `check_condition_held` covers a write that comes between the two.
void Guarantees::check_repaired(const Repaired& repaired, const Effects& effects) const {
  const auto& [write, repair, base] = repaired;
  if (repair.requests.empty()) {
    if (repair.succeeded()) fail("repair", write, "it succeeds without having sent its repair");
    return;
  }
  const ObservedRequest* const put = write.first_applied();
  if (put == nullptr || !effects.had_value(write, base, put->server->at))
    fail("applied-twice", write, "its repair builds on a value that is not older than its own write");
  if (repair.error) {
    const bool says_restored = repair.error->message.find("the other value is back") != std::string::npos;
    if (says_restored && (!repair.restores || repair.applied() == 0))
      fail("repair", write, "its error says that the other value is back, which it is not");
    return;
  }
  if (repair.restores) fail("repair", write, "it succeeds, although it has only restored a value");
  const ObservedRequest* const last = effects.last_of_rivals(write, TimePoint{}, put->server->at);
  if (scenario_.must_confirm() && last != nullptr && last->value != base && !could_not_see(write, *put, *last))
    fail("overwrote", write, "it succeeds, although its repair builds on a value that a later write had replaced");
}

}  // namespace norikv::simulation
