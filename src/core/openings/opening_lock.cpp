#include "core/openings/opening_lock.hpp"

#include <algorithm>

#include "util/earlier.hpp"
#include "util/own_keys.hpp"

namespace norikv::core {
namespace {

constexpr Duration renewal_pause = std::chrono::milliseconds{250};
// A client that can't take the lock opens shards for so long after it has found the lock free.
constexpr Duration unlocked_time = std::chrono::milliseconds{500};
// The gap between two reads counts at most so much towards the lease. A server that delays the reads of the waiting
// clients delays the holder's renewals too, so a longer gap does not show that the holder is dead.
constexpr Duration longest_counted_gap = std::chrono::milliseconds{400};
// This timeout applies while a proxy may be leaving the lock's requests unanswered, so that it delays the client
// little. It does no harm to a write that is only slow, because the read after that write finds the value.
constexpr Duration short_timeout = std::chrono::milliseconds{600};
constexpr Duration pause_after_denial = std::chrono::seconds{1};
// A write of the lock that is bound to fail only delays an opening. So a client whose writes have failed tries again
// only rarely, unless it can't open its shard without the lock.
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
  // The openings of a holder go on after its requests for the lock have failed, so it tries to renew the lock for them.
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
  // The holder overwrites another client's claim while its own openings are in flight, which prevents the takeover.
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

/// A pause of the server can make a live holder's epoch look old. So only a client that `takes` the lock goes by the
/// epoch, because its `takeover_pause` lets such a holder get the lock back. The server's epoch starts at 0 after a
/// restart, so an old value can also have a higher epoch than the latest view.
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
  // The first read counts as failing from its start, because a proxy may never answer it.
  if (!was_ever_read() && !failing_reads_) failing_reads_ = FailingReads{now};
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
  // No other client can have seen this value before it was sent, so none can start to count the lease earlier.
  const TimePoint earliest_takeover = sent + lease + takeover_pause;
  if (seen_->value.state == LockValue::State::held && now >= earliest_takeover) return on_not_stored({}, now);
  failed_writes_ = 0;
  if (seen_->value.state == LockValue::State::held) {
    state_ = State::holding;
    permit_ends_ = earliest_takeover;
    renews_at_ = now + renewal_pause;
  } else if (is_free() && now - sent >= server::fastest_commit) {
    // The client has released the lock. The last claim of a commit wins, so a new claim that followed at once would
    // beat the clients that have been waiting. A server that answers writes at once, such as a test's, has no such
    // race.
    next_write_ = now + poll_interval + server::commit_interval;
  }
}

/// The write was refused, lost or too slow. A random pause keeps the next write from colliding with the same client
/// again.
void OpeningLock::on_not_stored(const Written& written, TimePoint now) {
  const Duration took = written.answered - written.sent;
  if (written.is_acknowledged && !seen_->entry) {
    // The write was to create the lock's key. If its answer came faster than a commit, the server has recognised the
    // idempotency key of an earlier creation, and somebody has removed the lock since. The next idempotency key is
    // then tried at once.
    constexpr std::uint32_t most_removals = 10'000;
    if (++used_creations_ < most_removals && took < now - written.answered + server::fastest_commit) return;
  }
  next_write_ = now + random_.jitter(server::contention_jitter);
  // A `denied` client must not become `failing`, because it would then open shards that it has left to other clients.
  if (access_ == Access::denied && !written.is_acknowledged) return;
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

/// The node or its proxy has sent a view or an answer. If reads of the lock are failing, that schedules the bypass.
///
/// A message that arrives just after the first failure is ignored, because it may have been sent before an outage. The
/// bypass is delayed a little too, so that a read which a pause of the server has held up can still succeed. Views come
/// once a second, so an operation waits for less than 2 s in all.
void OpeningLock::on_sign_of_life(TimePoint now) {
  constexpr Duration time_to_catch_up = std::chrono::milliseconds{300};
  constexpr Duration least_time = std::chrono::milliseconds{1200};  // longer than a slow election of shard 0
  if (!failing_reads_ || failing_reads_->bypass_at || now < failing_reads_->since + time_to_catch_up) return;
  failing_reads_->bypass_at = std::max(now + time_to_catch_up, failing_reads_->since + least_time);
}

/// The client may open shards until the next read of the lock has had time to fail too. It sends that read only while
/// it has shards to open. Otherwise the permission ends, so that a client which needs the lock much later tries it
/// first.
void OpeningLock::bypass(TimePoint now) {
  give_up(Access::bypasses);
  next_read_ = now + pause_after_denial;
  permit_ends_ = next_read_ + 2 * short_timeout;
}

/// `rejected_reads_` is kept. A wrong token is renewed after each refusal, often sooner than a second read can follow.
/// If each renewal reset that count, the client would never bypass the lock, and its operations would run out of time
/// instead of failing with the server's refusal.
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
  // Before the first view, a proxy may have rejected the reads of the lock only because the server was down.
  if (!epoch_) rejected_reads_ = 0;
  if (!epoch_ && access_ == Access::bypasses) forget_failed_reads();
  if (access_ == Access::no_views) access_ = first_access_;
  epoch_ = epoch;
  viewless_since_.reset();
  on_sign_of_life(now);
}

/// The server's new process may have other data, and another proxy in front of it.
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
