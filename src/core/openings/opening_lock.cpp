#include "core/openings/opening_lock.hpp"

#include <algorithm>

#include "util/earlier.hpp"
#include "util/own_keys.hpp"

namespace norikv::core {
namespace {

constexpr Duration renewal_pause = std::chrono::milliseconds{250};
// A client that can't take the lock opens shards for so long after it has found it free.
constexpr Duration unlocked_time = std::chrono::milliseconds{500};
// Each read adds at most this to the time for which the value has not changed. A server that delays the reads of the
// waiting clients delays the holder's writes too.
constexpr Duration longest_counted_gap = std::chrono::milliseconds{400};
// A proxy that leaves requests unanswered must cost little time. A write that is only slow is found by its read-back.
constexpr Duration short_timeout = std::chrono::milliseconds{600};
constexpr Duration pause_after_denial = std::chrono::seconds{1};
// A write that is bound to fail delays an opening, so a client that does not depend on it tries only rarely.
constexpr Duration pause_of_failing_writes = std::chrono::seconds{10};

}  // namespace

// --- what to send ---

std::optional<OwnRequest> OpeningLock::next_request(const Situation& situation, TimePoint now) {
  const bool is_waiting = in_flight_ != InFlight::nothing;
  // A client that can't reach the server leaves the lock to its lease, so that the program can end.
  if (!is_waiting && !seen_ && !situation.has_openings && next_read_ >= last_read_ + lease) {
    state_ = State::idle;
    written_.reset();
  }
  // A holder's openings go on after a fault, so it keeps trying to renew the lock for them.
  if (situation.has_openings && seen_ && seen_->value.owner == owner_ && seen_->value.state == LockValue::State::held &&
      state_ == State::idle)
    state_ = State::holding;
  const bool is_needed =
      situation.is_wanted || state_ != State::idle || (access_ == Access::bypasses && situation.has_openings);
  if (!is_needed && !is_waiting) failing_reads_.reset();
  deadline_ = failing_reads_ ? failing_reads_->bypass_at : std::nullopt;
  if (deadline_ && now >= *deadline_) bypass(now);
  if (!is_needed || is_waiting) return std::nullopt;
  if (!seen_ || written_) return read(now);
  if (seen_->value.owner == owner_ && !is_free() && state_ != State::idle) return as_owner(situation, now);
  // Another client's claim must not become a takeover while a shard is being opened.
  if (state_ == State::holding && situation.has_openings && seen_->value.state != LockValue::State::held)
    return write(LockValue::State::held, situation, now);
  state_ = State::idle;
  return situation.is_wanted ? as_contender(situation, now) : std::nullopt;
}

std::optional<OwnRequest> OpeningLock::as_owner(const Situation& situation, TimePoint now) {
  if (state_ == State::releasing || (!situation.is_wanted && !situation.has_openings)) {
    state_ = State::releasing;
    permit_ends_ = {};
    return write(LockValue::State::free, situation, now);
  }
  if (permits(now) && now < renews_at_) return wait_until(renews_at_);
  return write(LockValue::State::held, situation, now);
}

std::optional<OwnRequest> OpeningLock::as_contender(const Situation& situation, TimePoint now) {
  if (now >= last_read_ + poll_interval) return read(now);
  if (!is_free() && !is_abandoned()) return wait_until(last_read_ + poll_interval);
  if (!epoch_) {
    viewless_since_ = viewless_since_.value_or(now);
    const TimePoint wait_ends = *viewless_since_ + longest_wait_for_view;
    if (now < wait_ends && !situation.is_stream_refused) return wait_until(wait_ends);
    if (now >= *viewless_since_ + longest_time_without_view && access_ == Access::takes) access_ = Access::no_views;
  }
  // A denial can be a proxy's passing error page, and the user can permit the writes later.
  const bool tries_again = (access_ == Access::denied || access_ == Access::failing) &&
                           now >= next_write_ + (situation.is_left_to_others ? Duration{0} : pause_of_failing_writes);
  if (access_ != Access::takes && !tries_again) {
    permit_ends_ = now + unlocked_time;
    return situation.is_left_to_others ? wait_until(next_write_) : std::nullopt;
  }
  if (now < next_write_) return wait_until(next_write_);
  state_ = State::claiming;
  permit_ends_ = {};
  is_takeover_ = !is_free();
  return write(LockValue::State::claimed, situation, now);
}

/// A pause of the server makes a live holder's epoch look old, so only a client that gives it time to get the lock back
/// goes by the epoch. That starts at 0 after a restart, so it can differ in both directions.
bool OpeningLock::is_abandoned() const {
  if (seen_->unchanged_for >= lease || seen_->value.owner == owner_) return true;
  const std::optional<std::uint64_t> written = seen_->value.epoch;
  if (!seen_->is_first_value || access_ != Access::takes || !written || !epoch_) return false;
  return std::max(*written, *epoch_) - std::min(*written, *epoch_) >= lease_in_epochs;
}

std::optional<OwnRequest> OpeningLock::read(TimePoint now) {
  if (now < next_read_) return wait_until(next_read_);
  on_read_sent(now);
  OwnRequest request{wire::Method::get, std::string{util::lock_key}};
  if (access_ == Access::bypasses) request.timeout = short_timeout;
  return request;
}

void OpeningLock::on_read_sent(TimePoint now) {
  in_flight_ = InFlight::read;
  if (!was_ever_read() && !failing_reads_) failing_reads_ = FailingReads{now};  // A proxy may never answer it.
}

std::optional<OwnRequest> OpeningLock::write(LockValue::State state, const Situation& situation, TimePoint now) {
  if (now < next_write_) return wait_until(next_write_);
  OwnRequest request{wire::Method::put, std::string{util::lock_key},
                     encode({state, owner_, ++writes_, epoch_, situation.shards})};
  if (seen_->entry)
    request.if_match = seen_->entry->version;
  else
    request.idempotency_key = request.key + "/" + std::to_string(used_creations_);
  if (has_worked_ != Worked::writes) request.timeout = short_timeout;
  written_ = Written{request.value, now};
  in_flight_ = InFlight::write;
  return request;
}

std::optional<OwnRequest> OpeningLock::wait_until(TimePoint at) {
  deadline_ = util::earlier(deadline_, at);
  return std::nullopt;
}

// --- answers ---

void OpeningLock::on_answer(const OwnAnswer& answer, TimePoint now) {
  const bool is_ok = answer.status == OwnAnswer::Status::ok;
  if (std::exchange(in_flight_, InFlight::nothing) == InFlight::read)
    return is_ok ? on_read(answer.entry, now) : on_failed_read(answer, now);
  if (answer.status == OwnAnswer::Status::denied) {
    next_write_ = now + pause_after_denial;
    return give_up(Access::denied);
  }
  written_->answered = now;
  written_->is_acknowledged = is_ok;
}

void OpeningLock::on_read(const std::optional<Entry>& found, TimePoint now) {
  const bool is_unchanged = seen_ && (found ? seen_->entry && seen_->entry->value == found->value : !seen_->entry);
  Seen seen{found, found ? decode_lock_value(found->value) : LockValue{}, {}, !seen_};
  if (is_unchanged) {
    seen.unchanged_for = seen_->unchanged_for + std::min(now - last_read_, longest_counted_gap);
    seen.is_first_value = seen_->is_first_value;
  }
  seen_ = std::move(seen);
  last_read_ = now;
  has_worked_ = std::max(has_worked_, Worked::reads);
  forget_failed_reads();
  if (seen_->value.owner != owner_)
    permit_ends_ = {};
  else if (std::exchange(is_takeover_, false))
    next_write_ = now + takeover_pause;
  const std::optional<Written> written = std::exchange(written_, std::nullopt);
  if (written && found && found->value == written->bytes)
    on_stored(written->sent, now);
  else if (written && is_unchanged)
    on_not_stored(*written, now);
}

void OpeningLock::on_stored(TimePoint sent, TimePoint now) {
  has_worked_ = Worked::writes;
  access_ = Access::takes;
  // Nobody can have seen this value before it was sent.
  const TimePoint earliest_takeover = sent + lease + takeover_pause;
  if (seen_->value.state == LockValue::State::held && now >= earliest_takeover) return on_not_stored({}, now);
  failed_writes_ = 0;
  if (seen_->value.state == LockValue::State::held) {
    state_ = State::holding;
    permit_ends_ = earliest_takeover;
    renews_at_ = now + renewal_pause;
  } else if (is_free() && now - sent >= server::fastest_commit) {
    // The last claim of a commit wins, so one that followed at once would beat the clients that have been waiting.
    // A server that answers at once, such as a test's, has no such race.
    next_write_ = now + poll_interval + server::commit_interval;
  }
}

/// The write was refused, lost or too slow. The pause keeps the next one from meeting the same other write again.
void OpeningLock::on_not_stored(const Written& written, TimePoint now) {
  const Duration took = written.answered - written.sent;
  if (written.is_acknowledged && !seen_->entry) {
    // An answer that has not waited for a commit is from an earlier creation, whose key somebody has removed.
    constexpr std::uint32_t most_removals = 10'000;
    if (++used_creations_ < most_removals && took < now - written.answered + server::fastest_commit) return;
  }
  next_write_ = now + random_.jitter(server::contention_jitter);
  if (access_ == Access::denied && !written.is_acknowledged) return;  // As `failing` it would not wait for others.
  const bool is_ignored = has_worked_ != Worked::writes && !written.is_acknowledged && 2 * took >= short_timeout;
  failed_writes_ += is_ignored ? max_failed_writes / 2 : 1;
  if (failed_writes_ >= max_failed_writes) give_up(Access::failing);
}

void OpeningLock::on_failed_read(const OwnAnswer& answer, TimePoint now) {
  using Status = OwnAnswer::Status;
  const Status status = answer.status;
  seen_.reset();
  next_read_ = now + poll_interval;
  if (status == Status::unsent) return failing_reads_.reset();
  if (access_ == Access::bypasses) return bypass(now);
  if (status == Status::unreached && !has_view()) return failing_reads_.reset();
  if (!failing_reads_) failing_reads_ = FailingReads{now};
  if (status == Status::unreached) return;
  if (std::exchange(failing_reads_->is_flushing, answer.is_flushing)) failing_reads_->bypass_at.reset();
  if (answer.is_flushing) failing_reads_->bypass_at = failing_reads_->since + server::longest_flush;
  on_sign_of_life(now);
  // A proxy that permits only certain keys must not delay every new client for long.
  if (status != Status::refused && !was_ever_read() && ++rejected_reads_ >= 2) bypass(now);
}

/// A sign counts if it can't be older than the failures, and the read then has time to catch up after a pause. Views
/// come once a second, so an operation waits for less than 2 s.
void OpeningLock::on_sign_of_life(TimePoint now) {
  constexpr Duration time_to_catch_up = std::chrono::milliseconds{300};
  constexpr Duration least_time = std::chrono::milliseconds{1200};  // longer than a slow election of shard 0
  if (!failing_reads_ || failing_reads_->bypass_at || now < failing_reads_->since + time_to_catch_up) return;
  failing_reads_->bypass_at = std::max(now + time_to_catch_up, failing_reads_->since + least_time);
}

/// The permit outlasts the next read, which follows only while shards are being opened. So a client that needs the lock
/// again much later finds out first whether it works.
void OpeningLock::bypass(TimePoint now) {
  give_up(Access::bypasses);
  next_read_ = now + pause_after_denial;
  permit_ends_ = next_read_ + 2 * short_timeout;
}

/// The lock is read again, but the count of rejections goes on. A wrong token is renewed after each refusal, often
/// sooner than two reads can follow each other, and its operations would run out of time instead of being refused.
void OpeningLock::forget_failed_reads() {
  failing_reads_.reset();
  if (access_ != Access::bypasses) return;
  access_ = first_access_;
  next_read_ = permit_ends_ = {};
}

void OpeningLock::give_up(Access access) {
  access_ = access;
  state_ = State::idle;
  written_.reset();
  failing_reads_.reset();
  deadline_.reset();
}

void OpeningLock::on_view(std::uint64_t epoch, TimePoint now) {
  // A proxy may have refused the read because the server was down.
  if (!epoch_) rejected_reads_ = 0;
  if (!epoch_ && access_ == Access::bypasses) forget_failed_reads();
  if (access_ == Access::no_views) access_ = first_access_;
  epoch_ = epoch;
  viewless_since_.reset();
  on_sign_of_life(now);
}

/// The new process may have other data, and another proxy in front of it.
void OpeningLock::on_possible_restart() {
  forget_failed_reads();
  access_ = first_access_;
  seen_.reset();
  epoch_.reset();
  permit_ends_ = {};
  used_creations_ = 0;
  failed_writes_ = 0;
  rejected_reads_ = 0;
}

}  // namespace norikv::core
