#include "flow/combiner.hpp"

#include <algorithm>
#include <iterator>
#include <ranges>

#include "util/sorted_keys.hpp"

namespace norikv::flow {
namespace {

using core::Request;

/// Whether one write can stand for both. They must agree on whether it is sent again after an unknown outcome.
bool combines(const Request& one, const Request& other) {
  if (one.has_idempotency_key != other.has_idempotency_key || one.may_apply_twice != other.may_apply_twice)
    return false;
  return (one.is_update() && other.is_update()) || (one.is_plain_write() && other.is_plain_write());
}

std::uint32_t rounds_left(const Request& request) {
  return request.is_update() ? request.conditional->max_rounds - request.conditional->rounds : 0;
}

/// The request of a group whose last member this is. The member keeps its own, in case it has to start over.
Request request_for(const Request& last) {
  Request request;
  request.method = last.method;
  request.shard = last.shard;
  request.key = last.key;
  request.payload = last.payload;
  request.expected = last.expected;
  request.has_idempotency_key = last.has_idempotency_key;
  request.user_idempotency_key = last.user_idempotency_key;
  request.may_apply_twice = last.may_apply_twice;
  request.may_overwrite = last.may_overwrite;
  request.trace = last.trace;
  request.is_group = true;
  if (last.conditional) request.conditional = core::Conditional{last.conditional->kind, last.conditional->key, {}};
  return request;
}

std::string_view reason_for(ErrorCode leaving) { return leaving == ErrorCode::cancelled ? "cancelled" : "out of time"; }

}  // namespace

// --- 1. wait, and form a group ---

bool Combiner::takes(const Request& request) {
  return request.method == wire::Method::put || request.method == wire::Method::remove;
}

bool Combiner::may_combine(const Request& request) { return combines(request, request); }

void Combiner::submit(Request&& request, core::Callback&& callback, TimePoint now) {
  if (request.deadline <= now) return session_.submit(std::move(request), std::move(callback), now);  // fails it
  // By its bytes: two keys with the same hash must not be combined.
  const auto [found, is_new] = keys_.try_emplace(request.encode_read_of_key());
  Key& key = found->second;
  const core::OpId id = request.id;
  deadlines_.emplace(request.deadline, id);
  key.members.push_back({std::move(request), std::move(callback), session_.hold()});
  members_.emplace(id, Position{&key, std::prev(key.members.end())});
  if (!is_new) return;
  key.name = found->first;
  start_group(key, now);
}

void Combiner::start_group(Key& key, TimePoint now) {
  const Request& first = key.members.front().request;
  const Request* last = &first;
  TimePoint deadline = first.deadline;
  std::optional<Duration> clock_stopped;
  Request::Origin origin = Request::Origin::user;
  bool can_restart = false;
  std::uint32_t rounds = 0;
  // A group fails fast as a whole, which would be too early for its newer members.
  const bool stays_alone = session_.awaits_connection(now);
  for (Member& member : key.members) {
    if (&member.request != &first && (stays_alone || !combines(first, member.request))) break;
    member.grouped = true;
    postpone(member, now);
    if (member.request.clock_stopped) clock_stopped = member.request.clock_stopped;
    if (member.request.is_bulk_write()) origin = Request::Origin::bulk;
    if (member.request.can_restart) can_restart = true;
    last = &member.request;
    deadline = std::max(deadline, last->deadline);
    rounds = std::max(rounds, rounds_left(*last));
  }
  Request request = request_for(*last);
  request.id = first.id;
  request.ordered_by_key = first.ordered_by_key || last->ordered_by_key;
  request.has_uncertain_lane = first.has_uncertain_lane || last->has_uncertain_lane;
  request.submitted = first.submitted;
  request.deadline = deadline;
  request.clock_stopped = clock_stopped;
  request.origin = origin;
  request.can_restart = can_restart;
  request.group = {[&key] { return repeats_until(key); }, &key.group.obstacle,
                   [&key](TimePoint time) { return has_expired(key, time); }};
  if (request.is_update()) {
    request.conditional->max_rounds = rounds;
    request.conditional->conflict = last->conditional->conflict;
  }
  key.group = {first.id, last->id, deadline};
  groups_.emplace(first.id, &key);
  session_.submit(std::move(request), callback_of(key, first), now);
}

/// The deadline of a member on the stall clock may yet be postponed. A group without members ends by its next round.
bool Combiner::has_expired(const Key& key, TimePoint now) {
  auto grouped = key.members | std::views::take_while(&Member::grouped);
  return !grouped.empty() && std::ranges::all_of(grouped, [now](const Member& member) {
    return !member.request.clock_stopped && member.request.deadline <= now;
  });
}

/// Members that will be combined need the time of only one write.
TimePoint Combiner::repeats_until(const Key& key) {
  core::RepetitionLimit limit;
  const Request* previous = nullptr;
  for (const Member& member : key.members) {
    if (member.grouped) continue;
    if (previous != nullptr && combines(*previous, member.request))
      limit.add_deadline(member.request.deadline);
    else if (!limit.add(member.request.deadline))
      break;
    previous = &member.request;
  }
  return limit.until();
}

core::Callback Combiner::callback_of(Key& key, const Request& request) {
  if (request.is_update())
    return UpdateCallback{[this, &key](Result<Updated> result) { ended_.emplace_back(&key, std::move(result)); }};
  return PutCallback{[this, &key](Result<Written> result) {
    if (result)
      ended_.emplace_back(&key, result->version);
    else
      ended_.emplace_back(&key, tl::make_unexpected(std::move(result.error())));
  }};
}

// --- 2. run the functions of updates ---

void Combiner::start_round(Key& key, const std::optional<Entry>& found) {
  key.group.round = Round{.found = core::version_of(found), .entry = found, .is_first = !key.group.round};
  key.next = key.members.begin();
  for (Member& member : key.members) member.stores = false;
}

/// Whether an update that has arrived after the group's read joins the group. The update must not see an entry that is
/// older than its own call. So it joins only a round that stores a value, because the server then checks that the entry
/// is still current. It also stays out if the group's deadline would leave it less than half of its time.
bool Combiner::joins(const Member& member, const Key& key, TimePoint now) {
  const Member& first = key.members.front();
  return key.group.round->state > 0 && first.grouped && combines(first.request, member.request) &&
         key.group.deadline - now >= (member.request.deadline - now) / 2;
}

std::optional<core::Decide> Combiner::next_update(const core::Decide& of_group, TimePoint now) {
  Key& key = *groups_.at(of_group.operation);
  if (!key.group.round || !key.group.round->running) start_round(key, of_group.found);
  // No update joins a correction, whose failure would leave its outcome unknown too.
  while (key.next != key.members.end() && (key.next->grouped || (!of_group.corrects && joins(*key.next, key, now)))) {
    const auto member = key.next++;
    member->grouped = true;
    const bool has_had_conflict = !key.group.round->is_first && !of_group.corrects && member->has_stored;
    if (rounds_left(member->request) == 0 || (has_had_conflict && now > member->request.latest_round())) {
      fail_alone({&key, member}, ErrorCode::precondition_failed, "the key has another version", now);
      continue;
    }
    core::Conditional& conditional = *member->request.conditional;
    ++conditional.rounds;
    return core::Decide{member->request.id, key.group.round->entry, std::move(conditional.update), false,
                        of_group.key_size,  conditional.allows_ttl};
  }
  return std::nullopt;
}

void Combiner::on_updated(core::Decide updated, Result<Change> change, TimePoint now) {
  const auto found = members_.find(updated.operation);
  if (found == members_.end()) return;  // the function has cancelled its own update
  Member& member = *found->second.member;
  member.request.conditional->update = std::move(updated.update);
  if (!change) {
    Error error = error_alone(found->second, change.error().code, change.error().message, now);
    error.option = std::move(change.error().option);
    error.problem = std::move(change.error().problem);
    return finish_alone(found->second, std::move(error), now);
  }
  Round& round = *found->second.key->group.round;
  if (change->value()) {
    member.stores = true;
    member.has_stored = true;
    round.entry = Entry{*change->value(), Version{}};
    round.ttl = change->ttl();
    ++round.state;
  }
  member.state = round.state;
}

Change Combiner::take_change(core::OpId group) {
  Round& round = *groups_.at(group)->group.round;
  round.running = false;
  return round.state == 0 ? Change::keep() : Change::store(std::move(round.entry->value), round.ttl);
}

core::Ticket* Combiner::ticket_of(core::OpId group) {
  Members& members = groups_.at(group)->members;
  return members.empty() ? nullptr : &members.front().request.ticket;
}

// --- 3. give each member its result ---

void Combiner::run(TimePoint now) {
  for (const auto& [key, outcome] : std::exchange(ended_, {})) finish_group(*key, outcome, now);
}

void Combiner::finish_group(Key& key, const core::Outcome& outcome, TimePoint now) {
  if (outcome) key.obstacle.reset();
  note_obstacle(key, key.group.obstacle, now);
  for (auto next = key.members.begin(); next != key.members.end();) {
    const auto member = next++;
    if (!member->grouped) {
      if (member->leaving) fail_alone({&key, member}, *member->leaving, reason_for(*member->leaving), now);
      continue;
    }
    if (outcome) {
      finish({&key, member}, success_of(*member, key.group, *outcome));
      continue;
    }
    Error error = outcome.error();
    if (member->request.is_update() && !member->has_stored) error.maybe_applied = false;
    const bool again = starts_over(*member, key.group, outcome.error(), now);
    if (again && !member->leaving) {
      member->grouped = false;
      member->stores = false;
      member->has_stored = false;
      if (member->request.is_update() && error.mismatch) member->request.conditional->conflict = error.mismatch;
      // The group was cancelled for another member. This one must not wait behind the shard's whole queue again.
      if (key.group.withdrawn) member->request.ordered_by_key = true;
      continue;
    }
    bool names_obstacle = key.group.obstacle.has_value();
    if (member->leaving && (again || key.group.withdrawn)) {
      names_obstacle = false;
      error.code = *member->leaving;
      error.message = reason_for(error.code);
      error.cause = ErrorCause::none;
      if (outcome.error().cause == ErrorCause::concurrent_write && error.maybe_applied) core::name_overwrite(error);
      core::name_slow_loop(error, session_.timer_lateness(member->request.place().lane, now));
    }
    if (!names_obstacle) explain_timeout(error, *member, key);
    member->request.ticket.refused = error.code == ErrorCode::overloaded;
    finish({&key, member}, tl::make_unexpected(std::move(error)));
  }
  groups_.erase(key.group.id);
  if (key.members.empty())
    keys_.erase(keys_.find(key.name));
  else
    start_group(key, now);
}

void Combiner::note_obstacle(Key& key, const std::optional<core::Obstacle>& obstacle, TimePoint now) {
  if (!obstacle) return;
  key.obstacle = obstacle;
  key.obstacle_seen = now;
}

/// The queue of a busy key can outlast an outage, which must not be blamed for writes that have come after it.
void Combiner::explain_timeout(Error& error, const Member& member, const Key& key) {
  if (key.obstacle && member.request.submitted <= key.obstacle_seen) core::explain_timeout(error, *key.obstacle);
}

/// The result of one member. If a later member has overwritten its value, it gets an empty version. With the group's
/// version, the user could make a conditional write that succeeds against a value which the user has never seen.
core::Success Combiner::success_of(const Member& member, const Group& group, const core::Success& success) {
  if (!member.request.is_update()) return member.request.id == group.last ? success : Version{};
  Updated updated{Version{}, member.stores, member.request.conditional->rounds};
  if (member.state == 0) updated.version = group.round->found;
  if (member.state == group.round->state) updated.version = std::get<Updated>(success).version;
  return updated;
}

/// Whether the group has failed without effect, for a reason that is not this member's.
bool Combiner::starts_over(const Member& member, const Group& group, const Error& error, TimePoint now) const {
  if (error.maybe_applied || error.code == ErrorCode::closed) return false;
  if (member.request.is_update()) {
    if (rounds_left(member.request) == 0) return false;
    // A put without a version can be refused with the code of a conflict for other reasons.
    const bool conflict =
        error.code == ErrorCode::precondition_failed && group.round && (group.round->found || error.mismatch);
    if (!conflict) return member.request.deadline > group.deadline;
    return now <= member.request.latest_round() && !session_.is_too_late(member.request, now);
  }
  const bool of_value = error.code == ErrorCode::invalid_argument || error.code == ErrorCode::out_of_range;
  return member.request.id != group.last && (group.withdrawn || of_value);
}

void Combiner::finish(Position position, core::Outcome outcome) {
  const auto [key, member] = position;
  session_.deliver(core::Completion{std::move(member->callback), std::move(outcome), member->request.ticket});
  session_.release(member->hold);
  deadlines_.erase({member->request.deadline, member->request.id});
  members_.erase(member->request.id);
  if (key->next == member) ++key->next;
  key->members.erase(member);
}

// --- members that end before their group ---

bool Combiner::try_cancel(core::OpId id, TimePoint now) {
  const auto found = members_.find(id);
  if (found == members_.end()) return is_group(id);
  leave(found->second, ErrorCode::cancelled, now);
  return true;
}

void Combiner::advance_to(TimePoint now) {
  while (!deadlines_.empty() && deadlines_.begin()->first <= now) {
    const Position position = members_.at(deadlines_.begin()->second);
    if (postpone(*position.member, now)) continue;
    deadlines_.erase({position.member->request.deadline, position.member->request.id});
    leave(position, ErrorCode::deadline_exceeded, now);
  }
}

/// Moves each member to its new shard at once. Otherwise stalls of its former shard would go on postponing its
/// deadline, and stalls of its new shard would not.
void Combiner::on_new_shard_count(TimePoint now) {
  for (auto& [id, position] : members_) session_.locate(position.member->request, now);
}

void Combiner::fail_waiting_fast(TimePoint now) {
  const Error error = session_.outage_error();
  for (const core::OpId id : util::sorted_keys(members_)) {
    const Position position = members_.at(id);
    if (position.member->grouped || !session_.fails_fast(position.member->request, now)) continue;
    finish_alone(position, error, now);
  }
}

/// As `Session::postpone_deadline`, for a member.
bool Combiner::postpone(Member& member, TimePoint now) {
  Request& request = member.request;
  if (!request.clock_stopped) return false;
  deadlines_.erase({request.deadline, request.id});
  const bool has_time = session_.postpone_deadline(request, now);
  deadlines_.emplace(request.deadline, request.id);
  return has_time;
}

std::optional<TimePoint> Combiner::next_deadline() const {
  return deadlines_.empty() ? std::nullopt : std::optional{deadlines_.begin()->first};
}

void Combiner::leave(Position position, ErrorCode code, TimePoint now) {
  const auto [key, member] = position;
  if (member->leaving) return;
  // If the group has just ended, the member waits for its result, which may have the cause.
  const std::optional<core::ErrorFacts> so_far = session_.facts_so_far(key->group.id, code, {}, now);
  if (so_far) note_obstacle(*key, core::obstacle_of(*so_far), now);
  if (!member->grouped && (so_far || code == ErrorCode::cancelled))
    return fail_alone(position, code, reason_for(code), now);
  if (so_far) {
    const auto second = std::next(key->members.begin());
    const bool is_alone = second == key->members.end() || !second->grouped;
    const bool is_unsent_value =
        !member->request.is_update() && member->request.id == key->group.last && !so_far->write.may_be_applied;
    if (!is_alone && !is_unsent_value) return fail_alone(position, code, reason_for(code), now);
    key->group.withdrawn = true;
    session_.cancel(key->group.id, now);
  }
  member->leaving = code;
}

void Combiner::fail_alone(Position position, ErrorCode code, std::string_view why, TimePoint now) {
  finish_alone(position, error_alone(position, code, why, now), now);
}

Error Combiner::error_alone(Position position, ErrorCode code, std::string_view why, TimePoint now) {
  const Member& member = *position.member;
  const Key& key = *position.key;
  // The attempts of the group also explain why a write behind it has waited.
  const std::optional<core::ErrorFacts> facts = session_.facts_so_far(key.group.id, code, why, now);
  Error error = facts ? core::report_error(*facts) : Error{};
  const bool is_in_running_group = facts && member.grouped;
  if (!is_in_running_group) {
    error.code = code;
    error.message = why;
    error.cause = ErrorCause::none;
    error.shard = session_.leader_table().shard_of(member.request);
    if (session_.shard_knowledge().may_not_exist(*error.shard)) error.shard.reset();
    error.phase = Phase::queued;
    error.maybe_applied = member.has_stored;
    if (facts) core::name_slow_loop(error, facts->write.timer_lateness);
  } else if (member.request.is_update()) {
    // Later updates have built on its value, so it can't be taken out of the round.
    error.maybe_applied = member.stores || (member.has_stored && error.maybe_applied);
  }
  const bool names_obstacle = is_in_running_group && core::obstacle_of(*facts);
  if (!names_obstacle) explain_timeout(error, member, key);
  return error;
}

void Combiner::finish_alone(Position position, Error error, TimePoint now) {
  session_.refuse({}, error, position.member->request.kind(), now);  // counts it
  finish(position, tl::make_unexpected(std::move(error)));
}

}  // namespace norikv::flow
