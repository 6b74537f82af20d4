#include <algorithm>
#include <chrono>

#include "simulation/guarantees/guarantees.hpp"

// Guarantee 5 for writes that meet another client's: a conditional write does not succeed over an entry that its client
// could see, and no error blames another client for what only this one has done.
//
// The first check applies to the profile `norikv`, unless `confirm` is `never`. A conditional write may succeed over
// another client's only if its rechecks could not show that write:
//
// - The other write is a remove, and the key was to be missing or to be removed anyway, or the client has given the key
//   a time to live, whose end looks the same.
// - A recheck has failed, was not answered before the write ended, or reached the server too early or too late.
// - The recheck was not sent, because the loop was blocked or the write might have been opening its shard after a
//   restart. The check also accepts a missing recheck from a client that has a token source or few slots.
namespace norikv::simulation {
namespace {

// How long after a conditional write its key is read for the last time.
constexpr Duration last_recheck = std::chrono::milliseconds{45};

}  // namespace

// Of two conditional writes on the same state, `check_stored` rejects the success of one that is lost or replaced. If
// both are stored, the later one has overwritten an entry that came after its comparison.
void Guarantees::check_condition_held(const ObservedOperation& operation, const Effects& effects) const {
  if (!operation.wrote() || !operation.has_condition() || !scenario_.must_confirm()) return;
  const ObservedRequest* const write = operation.first_applied();
  const std::optional<TimePoint> compared = write == nullptr ? std::nullopt : operation.compared_before(*write);
  if (!compared) return;
  const ObservedRequest* const other = effects.last_of_rivals(operation, *compared, write->server->at);
  if (other == nullptr || could_not_see(operation, *write, *other)) return;
  fail("overwrote", operation, "it succeeds over a write that came after its condition was checked");
}

// The key shows `other` only until `write` is committed, so only a recheck can find it.
bool Guarantees::could_not_see(const ObservedOperation& operation, const ObservedRequest& write,
                               const ObservedRequest& other) const {
  if (other.value == missing) {
    // A remove leaves no trace in a missing key, and does what this remove does. It also looks like an expiry.
    if (!operation.names_version() || operation.method == wire::Method::remove) return true;
    const auto has_ttl = [&](const ObservedOperation* each) {
      return each->ttl && each->register_name() == operation.key && each->begin < operation.end;
    };
    if (std::ranges::any_of(senders_, has_ttl)) return true;
  }
  const TimePoint due = write.started + last_recheck;
  bool has_missed = false;
  for (const ObservedRequest& read : operation.rechecks) {
    if (read.sent < write.sent) continue;
    const bool is_heard = read.succeeded() && read.answered < operation.end;
    if (is_heard && read.value == other.value) return false;
    // The read has failed, or has come after the entry had gone. Or it is the last one, and has come before the entry.
    if (!is_heard || *read.server->served >= other.server->at || read.started >= due) has_missed = true;
  }
  return has_missed || may_have_restarted(operation, write) || may_have_waited(due, due);
}

// Whether a request that was due in this time may have had to wait for the loop, a token or a slot.
bool Guarantees::may_have_waited(TimePoint from, TimePoint until) const {
  const auto delays = [&](const auto& block) { return block.first <= until && from <= block.second; };
  const ClientOptions& options = scenario_.options;
  return std::ranges::any_of(blocks_, delays) || options.tokens.source ||
         options.limits.in_flight_per_node < LimitOptions{}.in_flight_per_node;
}

// After a restart the write may be opening its shard, which a read must not do beside it. Only a read of the key that
// was sent after the last sign of a restart rules that out.
bool Guarantees::may_have_restarted(const ObservedOperation& operation, const ObservedRequest& write) const {
  TimePoint was_open{};
  for (const ObservedOperation* each : senders_) {
    const ObservedRequest* const read =
        each->register_name() == operation.key ? each->read_before(write.sent) : nullptr;
    if (read != nullptr) was_open = std::max(was_open, read->started);
  }
  return std::ranges::any_of(connection_changes_,
                             [&](TimePoint at) { return was_open <= at && at <= write.started + last_recheck; });
}

// An entry that its bulk call has skipped gets the call's error, which can be about another key.
void Guarantees::check_has_rival(const ObservedOperation& operation, const Effects& effects) const {
  if (!operation.error || operation.error->cause != ErrorCause::concurrent_write || operation.may_be_skipped) return;
  // Until a put has been answered, a version that was outdated all along looks like one that has just changed.
  const ObservedOperation& sender = sender_of(operation);
  const auto is_acknowledged = [&](const ObservedRequest& each) {
    return each.is_write() && !each.corrects && each.succeeded() && each.answered < operation.end;
  };
  const auto shows_change = [&](const ObservedRequest& read) {
    return read.succeeded() && read.version != sender.wanted;
  };
  if (sender.wanted && std::ranges::any_of(sender.rechecks, shows_change) &&
      std::ranges::none_of(sender.requests, is_acknowledged))
    return;
  if (!effects.has_rival(operation))
    fail("no-rival", operation, "its error blames a concurrent write, but no other client has written its key");
}

}  // namespace norikv::simulation
