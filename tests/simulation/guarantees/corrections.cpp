#include <algorithm>
#include <chrono>
#include <utility>

#include "simulation/guarantees/guarantees.hpp"

// Guarantees 4 and 5 for a conditional put that is about to overwrite another client's entry: the client corrects it
// within its commit, and applies no change twice.
namespace norikv::simulation {
namespace {

using std::chrono::milliseconds;

// docs/write-safety.md: a correction is sent within this time of the write that it corrects, or never.
constexpr Duration time_for_correction = milliseconds{125};
// A recheck that is answered this soon after the check of the condition leaves time for any wait of a correction.
constexpr Duration early_recheck = milliseconds{70};

/// Moves the requests from this stamp on into the result.
std::vector<ObservedRequest> take_from(std::vector<ObservedRequest>& requests, std::uint64_t stamp) {
  const auto first = std::ranges::lower_bound(requests, stamp, {}, &ObservedRequest::sent);
  std::vector<ObservedRequest> taken(first, requests.end());
  requests.erase(first, requests.end());
  return taken;
}

/// The first copy of the correction that is the latest write.
const ObservedRequest& first_copy(const ObservedOperation& operation) {
  return *(operation.latest_write() - (operation.latest_write()->is_copy ? 1 : 0));
}

/// Whether the function of an update has run for a correction that was not sent.
bool has_only_decided(const ObservedOperation& operation) {
  return !operation.rounds.empty() && operation.recheck_that_found(operation.rounds.back().version) != nullptr;
}

}  // namespace

void Guarantees::check_correction(const ObservedOperation& operation, const ObservedRequest& correction) const {
  const ObservedRequest& first = operation.requests.back();
  if (operation.users_key) fail("correction", operation, "it is corrected although it has its user's idempotency key");
  if (first.corrects) fail("correction", operation, "it is corrected a second time");
  if (correction.started > first.started + time_for_correction)
    fail("correction", operation, "its correction is sent too late");
  for (const ObservedRequest& earlier : operation.requests) {
    if (&earlier != &first && earlier.unanswered())
      fail("applied-twice", operation, "it is corrected after an unknown outcome");
  }

  const Value base = operation.recheck_that_found(correction.if_match)->value;
  if (base == first.value) fail("applied-twice", operation, "its correction builds on its own value");
  if (operation.looks == Looks::update && operation.rounds.back().seen != base)
    fail("correction", operation, "its function has not seen the value that its correction replaces");
  const bool updates = operation.looks == Looks::update && operation.rounds.back().stored;
  if (correction.value != (updates ? *operation.rounds.back().stored : base) || (!updates && correction.ttl))
    fail("correction", operation, "its correction stores something else than it should");
}

void Guarantees::check_copy(const ObservedOperation& operation, const ObservedRequest& copy) const {
  const ObservedRequest& correction = operation.requests.back();
  if (correction.is_copy) fail("correction", operation, "its correction is sent more than twice");
  if (copy.value != correction.value || copy.if_match != correction.if_match || copy.ttl != correction.ttl)
    fail("correction", operation, "the two copies of its correction differ");
  if (copy.started > (&correction - 1)->started + time_for_correction)
    fail("correction", operation, "the copy of its correction is sent too late");
}

bool Guarantees::has_rounds_left(const ObservedOperation& operation) const {
  if (operation.looks != Looks::update) return true;
  if (operation.role != Role::group) return operation.rounds.size() < operation.max_rounds;
  return std::ranges::none_of(operations_, [&](const ObservedOperation* each) {
    const bool may_be_member =
        each->key == operation.key && !each->rounds.empty() && (each->pending() || each->end > operation.begin);
    return may_be_member && (each->cancelled || each->rounds.size() >= each->max_rounds);
  });
}

// Nothing excuses a missing correction if a recheck has found the other entry early, and the client was free to send.
void Guarantees::check_correction_was_tried(const ObservedOperation& operation) const {
  const Error& error = *operation.error;
  if (error.code != ErrorCode::precondition_failed || error.cause != ErrorCause::concurrent_write) return;
  const ObservedRequest* const put = operation.latest_write();
  if (put == nullptr || put->method != wire::Method::put || put->corrects || !error.maybe_applied) return;
  if (operation.users_key || !has_rounds_left(operation) || scenario_.cluster.nodes > 1) return;
  const auto is_unknown = [](const ObservedRequest& each) { return each.ended && each.unanswered(); };
  if (std::ranges::any_of(operation.requests, is_unknown)) return;

  const ObservedRequest* const read = operation.read_before(put->sent);
  const TimePoint checked = read == nullptr ? put->started : read->started;
  const TimePoint latest = checked + time_for_correction;
  if (put->ended && *put->ended < latest) return;
  if (may_have_waited(checked, latest) || may_have_restarted(operation, *put)) return;
  const bool saw_other = std::ranges::any_of(operation.rechecks, [&](const ObservedRequest& each) {
    return each.sent > put->sent && each.succeeded() && *each.ended <= checked + early_recheck &&
           each.value != missing && each.value != put->value &&
           each.version->index > put->if_match.value_or(Version{}).index;
  });
  if (saw_other) fail("not-corrected", operation, "it overwrites another client's value, although it has seen it");
}

// A correction that another round has followed needs nothing of this: neither of the two writes may have had an effect.
void Guarantees::separate_corrections() {
  for (const ObservedOperation* const sender : std::exchange(senders_, {})) {
    const ObservedRequest* const last = sender->latest_write();
    if (last == nullptr || (!last->corrects && !has_only_decided(*sender)) ||
        (last->corrects && !sender->rounds.empty() && sender->rounds.back().version != last->if_match)) {
      senders_.push_back(sender);
      continue;
    }
    const ObservedRequest& first = last->corrects ? *(&first_copy(*sender) - 1) : *last;
    const std::uint64_t begins = last->corrects ? first_copy(*sender).sent : UINT64_MAX;
    Corrected& corrected = corrected_.emplace_back(Corrected{*sender, *sender});
    ObservedOperation& write = corrected.write;
    ObservedOperation& correction = corrected.correction;
    correction.requests = take_from(write.requests, begins);
    correction.rechecks = take_from(write.rechecks, begins);

    // The first write has broken its condition, which only an error with `maybe_applied` permits.
    write.value = first.value;
    write.ttl = first.ttl;
    write.updated.reset();
    if (write.looks == Looks::update) write.rounds.pop_back();
    if (!write.error) write.error.emplace().maybe_applied = true;
    senders_.push_back(&write);
    if (!last->corrects) continue;

    corrected.base = write.recheck_that_found(last->if_match)->value;
    correction.restores = last->value == corrected.base;
    correction.looks = Looks::never;
    correction.value = last->value;
    correction.ttl = last->ttl;
    correction.expected = corrected.base;
    correction.wanted = last->if_match;
    senders_.push_back(&correction);
  }
}

// The other files judge both writes. So `check_condition_held` covers a write that comes between the two.
void Guarantees::check_corrected(const Corrected& corrected, const Effects& effects) const {
  const auto& [write, correction, base] = corrected;
  if (correction.requests.empty()) {
    if (correction.succeeded()) fail("correction", write, "it succeeds without having sent its correction");
    return;
  }
  const ServerRecord& first = *write.requests.back().server;
  if (first.took_effect() && !effects.had_value(write, base, first.at))
    fail("applied-twice", write, "its correction builds on a value that may contain its own write");
  const bool says_restored = correction.error && correction.error->message.contains("the other value is back");
  if (correction.error && !says_restored) return;
  if (correction.restores != says_restored) fail("correction", write, "its result misreports what it has stored");
  if (correction.applied() == 0 && !correction.ttl) fail("correction", write, "its correction was not stored");
  if (first.took_effect() && first.place > correction.place())
    fail("overwrote", write, "it reports its correction, which the first write has replaced");
}

}  // namespace norikv::simulation
