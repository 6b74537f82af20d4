#include "core/openings/opening_lock.hpp"

#include <algorithm>

#include "util/own_keys.hpp"

namespace norikv::core {
namespace {

// Each read adds at most this to the time for which the value has not changed. A server that delays the reads of the
// waiting clients delays the holder's writes too.
constexpr Duration longest_counted_gap = std::chrono::milliseconds{400};

}  // namespace

// --- what to send ---

std::optional<OwnRequest> OpeningLock::next_request(const Situation& situation, TimePoint now) {
  note_activity(situation, now);
  deadline_.reset();
  if (awaits_ != Awaits::nothing || !can_read_) return std::nullopt;
  if (written_ || (!is_current_ && (may_own_ || situation.has_waiters))) return read_at(next_read_, now);
  if (!is_current_) {
    may_record_ = false;
    return std::nullopt;
  }
  return is_ours() ? as_owner(situation, now) : as_contender(situation, now);
}

void OpeningLock::note_activity(const Situation& situation, TimePoint now) {
  has_openings_ = situation.oldest_opening.has_value();
  const bool is_needed = situation.has_waiters || has_openings_;
  if (std::exchange(was_needed_, is_needed) || is_needed) last_needed_ = now;
  const bool is_active = situation.operations > 0;
  if (std::exchange(was_active_, is_active) || is_active) last_active_ = now;
  if (situation.operations > 1) lingers_ = true;
  has_slow_opening_ = has_openings_ && now >= *situation.oldest_opening + lease;
  // A slow opening keeps the lock anyway, so nobody would gain if the client held back its others.
  is_turn_over_ = held_since_ && now >= *held_since_ + longest_turn && !has_slow_opening_;
  if (!may_own_ && !has_openings_) held_since_.reset();
}

std::optional<OwnRequest> OpeningLock::as_owner(const Situation& situation, TimePoint now) {
  // A lone operation does not linger. Its release then overlaps the election, and is done if the program ends.
  const TimePoint idle_end = was_active_ ? TimePoint::max() : last_active_ + longest_idle_time;
  const TimePoint lingers_until = lingers_ ? std::min(last_needed_ + linger, idle_end) : now;
  const bool is_wanted = !is_turn_over_ && (situation.has_waiters || now < lingers_until);
  if (!is_wanted && !has_openings_) return write(State::free, situation, now);
  const bool is_renewed = seen_.value.state == State::held && situation.record.most == recorded().most;
  if (is_renewed && now < renews_at_) return wait_until(was_needed_ ? renews_at_ : std::min(renews_at_, lingers_until));
  return write(State::held, situation, now);
}

std::optional<OwnRequest> OpeningLock::as_contender(const Situation& situation, TimePoint now) {
  const bool defends = held_since_ && has_openings_ && can_write_;
  if (situation.has_proof && situation.record.most == recorded().most) may_record_ = false;
  owes_record_ = may_record_ && situation.has_proof;
  if (!situation.has_waiters && !defends && !owes_record_) return std::nullopt;
  const TimePoint read_expires = seen_.at + poll_interval;
  if (now >= read_expires) return read_at(next_read_, now);
  if (defends && seen_.value.state != State::held) return write(State::held, situation, now);

  const bool is_abandoned = seen_.unchanged_for >= lease || seen_.value.owner == owner_;
  if (!is_free() && !is_abandoned) {
    if (owes_record_) may_record_ = false;  // The holder will find the number too.
    return wait_until(read_expires);
  }
  if (situation.has_waiters) return try_claim(situation, now);
  if (now < next_write_) return wait_until(next_write_);
  may_record_ = false;
  return is_free() && can_write_ ? write(State::free, situation, now) : std::nullopt;
}

std::optional<OwnRequest> OpeningLock::try_claim(const Situation& situation, TimePoint now) {
  if (!situation.has_view) {
    viewless_since_ = viewless_since_.value_or(now);
    const TimePoint wait_ends = *viewless_since_ + longest_wait_for_view;
    if (now < wait_ends && !is_view_refused_) return wait_until(wait_ends);
    if (now >= *viewless_since_ + longest_time_without_view && can_take()) {
      lacks_views_ = true;
      problem_ = Problem::no_views;
    }
  }
  if (!can_take()) {
    permit_ends_ = now + unlocked_time;
    return std::nullopt;
  }
  is_takeover_ = !is_free();
  lingers_ = situation.operations > 1 || (released_at_ && now < *released_at_ + longest_turn);
  return write(State::claimed, situation, now);
}

std::optional<OwnRequest> OpeningLock::read_at(TimePoint at, TimePoint now) {
  if (now < at) return wait_until(at);
  awaits_ = Awaits::read;
  return OwnRequest{wire::Method::get, std::string{util::lock_key}};
}

std::optional<OwnRequest> OpeningLock::write(State state, const Situation& situation, TimePoint now) {
  if (state == State::free) permit_ends_ = {};
  if (now < next_write_) return wait_until(next_write_);
  OwnRequest request{wire::Method::put, std::string{util::lock_key},
                     encode({state, owner_, ++writes_, situation.record})};
  if (seen_.entry)
    request.if_match = seen_.entry->version;
  else
    request.idempotency_key = request.key + "/" + std::to_string(lost_creations_);
  written_ = Written{request.value, now};
  awaits_ = Awaits::write;
  may_own_ = true;
  return request;
}

std::optional<OwnRequest> OpeningLock::wait_until(TimePoint at) {
  deadline_ = at;
  return std::nullopt;
}

// --- answers ---

void OpeningLock::on_answer(const OwnAnswer& answer, TimePoint now) {
  const bool is_ok = answer.status == OwnAnswer::Status::ok;
  if (std::exchange(awaits_, Awaits::nothing) == Awaits::read) {
    if (is_ok) return on_read(answer.entry, now);
    return on_failed_read(answer.status, now);
  }
  written_->is_acknowledged = is_ok;
  if (answer.status == OwnAnswer::Status::denied) give_up(Problem::denied);
}

void OpeningLock::on_read(const std::optional<Entry>& found, TimePoint now) {
  const bool is_unchanged = found ? seen_.entry && seen_.entry->value == found->value : !seen_.entry;
  const Duration unchanged_for =
      is_unchanged ? seen_.unchanged_for + std::min(now - seen_.at, longest_counted_gap) : Duration{0};
  seen_ = {found, found ? decode_lock_value(found->value) : LockValue{}, now, unchanged_for};
  is_current_ = true;
  refused_reads_ = 0;
  if (const std::optional<Written> written = std::exchange(written_, std::nullopt)) {
    if (!found && written->is_acknowledged) ++lost_creations_;
    if (found && found->value == written->bytes)
      on_stored(written->sent, now);
    else if (is_unchanged)
      on_failed_write(now);
  }
  may_own_ = is_ours();
  if (!may_own_) permit_ends_ = {};
}

void OpeningLock::on_stored(TimePoint sent, TimePoint now) {
  // Nobody can have seen this value before it was sent.
  const TimePoint earliest_takeover = sent + lease + takeover_pause;
  if (seen_.value.state == State::held && now >= earliest_takeover) return on_failed_write(now);
  failed_writes_ = 0;
  switch (seen_.value.state) {
    case State::claimed:
      if (is_takeover_) next_write_ = now + takeover_pause;
      return;
    case State::held:
      held_since_ = held_since_.value_or(now);
      permit_ends_ = earliest_takeover;
      renews_at_ = now + renewal_pause;
      may_record_ = true;
      return;
    case State::free:
      released_at_ = now;
      // The last claim of a commit wins, so one that followed at once would beat the clients that have been waiting.
      // A server that answers at once, such as a test's, has no such race.
      if (is_turn_over_ || now - sent >= server::fastest_commit)
        next_write_ = std::max(next_write_, now + poll_interval + server::commit_interval);
      return;
  }
}

void OpeningLock::on_failed_read(OwnAnswer::Status status, TimePoint now) {
  is_current_ = false;
  next_read_ = now + poll_interval;
  refused_reads_ = status == OwnAnswer::Status::refused ? refused_reads_ + 1 : 0;
  const bool keeps_failing = refused_reads_ == max_refused_reads;
  if (status == OwnAnswer::Status::denied || keeps_failing) {
    can_read_ = false;
    give_up(keeps_failing ? Problem::failing : Problem::denied);
  }
  // A client that can't reach the server leaves the lock to its lease, so that the program can end.
  if (!has_openings_ && now >= seen_.at + lease) {
    may_own_ = false;
    written_.reset();
  }
}

/// The write was lost, or too slow. The pause keeps the next one from meeting the same other write again.
void OpeningLock::on_failed_write(TimePoint now) {
  next_write_ = now + random_.jitter(server::contention_jitter);
  if (++failed_writes_ == max_failed_writes) give_up(Problem::failing);
}

void OpeningLock::give_up(Problem problem) {
  if (role_ == Role::takes && can_write_) problem_ = problem;
  can_write_ = false;
  may_own_ = false;
  may_record_ = false;
  held_since_.reset();
  written_.reset();
}

void OpeningLock::on_view(bool is_first) {
  forget_missing_views();
  if (is_first && !can_read_) on_possible_restart();  // A proxy may have refused the read because the server was down.
}

void OpeningLock::forget_missing_views() {
  viewless_since_.reset();
  is_view_refused_ = false;
  lacks_views_ = false;
}

/// The new process may have other data, and another proxy in front of it.
void OpeningLock::on_possible_restart() {
  is_current_ = false;
  permit_ends_ = {};
  renews_at_ = {};
  can_read_ = true;
  can_write_ = true;
  refused_reads_ = 0;
  failed_writes_ = 0;
  lost_creations_ = 0;
}

}  // namespace norikv::core
