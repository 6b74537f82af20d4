#include "flow/bulk.hpp"

#include <algorithm>
#include <memory>
#include <utility>

#include "flow/errors.hpp"
#include "util/make_error.hpp"

// The life of an entry of a bulk call, from top to bottom.
namespace norikv::flow {

// --- 1. take it from the source ---

bool Bulk::wants_more() const {
  return !source_ended_ && !stopped_ && held_ < entries_ahead && held_bytes_ < bytes_ahead;
}

bool Bulk::try_take(TimePoint now) {
  if (!wants_more() || position_ == order_.entries.size()) return false;
  add(std::move(order_.entries[position_++]), now);
  return true;
}

bool Bulk::try_pull(TimePoint now) {
  if (try_take(now)) return true;
  // Note the end of a container before the check of `wants_more`, which is false while the call holds many entries.
  const bool has_function = order_.next || order_.ask;
  if (!has_function && position_ == order_.entries.size()) source_ended_ = true;
  if (!wants_more() || is_asking_ || is_abandoned()) return false;
  if (order_.ask) {
    is_asking_ = true;
    order_.ask();
    return false;
  }
  Result<std::optional<KeyValue>> next = order_.next();
  if (stopped_) return false;  // the source has cancelled the call
  if (!next || !*next) {
    end_source(next ? std::nullopt : std::optional{std::move(next.error())});
    return false;
  }
  add(std::move(**next), context_.clock());
  return true;
}

void Bulk::on_supplied(Result<std::vector<KeyValue>> entries) {
  is_asking_ = false;
  if (!entries) return end_source(std::move(entries.error()));
  if (entries->empty()) return end_source(std::nullopt);
  order_.entries = std::move(*entries);
  position_ = 0;
}

void Bulk::end_source(std::optional<Error> error) {
  source_ended_ = true;
  if (!stopped_) tally_.set_stopped(std::move(error));
}

void Bulk::add(KeyValue entry, TimePoint now) {
  const std::uint64_t index = tally_.take();
  Result<std::uint32_t> shard = order_.check(entry);
  if (!shard) {
    context_.session.refuse({}, shard.error(), order_.kind, now);  // counts it
    tally_.on_invalid(index, std::move(entry.first), std::move(shard.error()));
    return check_failures(now);
  }
  Item& item = entries_.emplace_back();
  item.self = std::prev(entries_.end());
  item.source = this;
  item.source_id = order_.id;
  item.demand = {*shard, order_.effect, order_.prefix_bytes + entry.first.size() + entry.second.size(), order_.timeout};
  item.entry = std::move(entry);
  item.index = index;
  ++held_;
  held_bytes_ += item.demand.bytes;

  const auto known = keys_.find(item.entry.first);
  if (known == keys_.end())
    schedule(item, now);
  else if (Item& current = *known->second; !current.operation)
    supersede(current, item);
  else if (current.successor != nullptr)
    supersede(*current.successor, item);
  else
    current.successor = &item;
  check_failures(now);
}

/// Requires that no other write of the key is in the scheduler.
void Bulk::schedule(Item& item, TimePoint now) {
  const auto skipped = skipped_until_.find(item.demand.shard);
  if (stopped_ || (skipped != skipped_until_.end() && now < skipped->second)) return skip(item, now);
  if (writes()) keys_.emplace(item.entry.first, &item);
  context_.scheduler.add(item, now);
}

/// The earlier item keeps its position in the queue, and gets the value of the later one, which is erased.
void Bulk::supersede(Item& earlier, Item& later) {
  earlier.superseded.push_back(std::exchange(earlier.index, later.index));
  earlier.superseded.append_range(later.superseded);
  earlier.entry.second = std::move(later.entry.second);
  held_bytes_ -= std::exchange(earlier.demand.bytes, later.demand.bytes);
  entries_.erase(later.self);
}

void Bulk::on_new_shard_count(TimePoint now) {
  skipped_until_.clear();
  for (Item& item : entries_) {
    const std::uint32_t shard = order_.check(item.entry).value_or(item.demand.shard);
    item.has_uncertain_shard = true;
    if (shard == item.demand.shard) continue;
    if (item.operation || item.is_waiting())
      context_.scheduler.move(item, shard, now);
    else
      item.demand.shard = shard;
  }
}

// --- 2. start it ---

void Bulk::start(Job& job, Duration timeout, TimePoint now) {
  Item& item = static_cast<Item&>(job);
  core::Request request = order_.encode(item.entry, item.index);
  request.origin = core::Request::Origin::bulk;
  request.ordered_by_key = context_.scheduler.overlaps_writes();
  context_.session.locate(request, now);
  item.has_uncertain_shard = context_.session.shard_knowledge().is_count_unknown();
  request.submitted = now;
  request.deadline = std::min(now + timeout, order_.deadline.value_or(TimePoint::max()));
  request.can_restart = request.deadline != order_.deadline;
  if (request.can_restart) request.clock_stopped = context_.session.stall_clock().stopped_for_shard(request.shard, now);
  if (const auto admitted = context_.submitter.admit(request); !admitted)
    return on_error(item, error_of(admitted.error()), now);
  item.operation = request.id;
  entries_.splice(entries_.end(), entries_, item.self);
  context_.submitter.submit(std::move(request), callback_of(item), now);
}

bool Bulk::has_started_all() const {
  if (!source_ended_ || tally_.listed() > 0) return false;
  return std::ranges::all_of(entries_, [](const Item& item) { return item.operation.has_value(); });
}

core::Callback Bulk::callback_of(Item& item) {
  if (writes()) {
    return PutCallback{[this, &item](Result<Written> written) {  // the outcome of a remove is a version too
      if (written)
        on_success(item, 0, context_.clock());
      else
        on_error(item, std::move(written.error()), context_.clock());
    }};
  }
  return GetCallback{[this, &item](Result<std::optional<Entry>> found) {
    if (!found) return on_error(item, std::move(found.error()), context_.clock());
    const std::size_t size = *found ? (*found)->value.size() : 0;
    // The element is still empty, so it needs no destructor. An assignment would read it first, which misses the
    // processor's cache because shards answer out of order.
    std::construct_at(&order_.found[item.index], std::move(found));
    on_success(item, size, context_.clock());
  }};
}

// --- 3. judge its result ---

void Bulk::on_success(Item& item, std::size_t reply_bytes, TimePoint now) {
  context_.scheduler.on_answer(item, reply_bytes, now);
  skipped_until_.erase(item.demand.shard);
  if (writes())
    tally_.on_written(item.entry.first, take_indices(item));
  else
    tally_.on_read();
  remove(item, now);
  check_failures(now);
}

void Bulk::on_error(Item& item, Error error, TimePoint now) {
  item.operation.reset();
  item.maybe_applied = item.maybe_applied || error.maybe_applied;
  error.maybe_applied = item.maybe_applied;
  if (error.code == ErrorCode::closed) stop(was_closed(), now);
  const bool may_go_on = may_requeue(item, error);
  if (may_go_on && !stopped_) {
    context_.scheduler.requeue(item, now);
    if (item.successor != nullptr) supersede(item, *std::exchange(item.successor, nullptr));
    return;
  }
  const Stall stall = context_.scheduler.on_failure(item, error, now);
  if (stopped_ && (error.code == ErrorCode::cancelled || error.code == ErrorCode::closed || may_go_on)) {
    if (writes() && !error.maybe_applied) return skip(item, now);
    const Error& why = *tally_.stopped();
    error.code = why.code;
    // The error names this entry's shard, which must not be blamed for the writes that another one drops.
    if (why.cause != ErrorCause::writes_dropped || why.shard == error.shard) {
      error.message = why.message;
      error.cause = why.cause;
    }
  }
  const std::uint32_t shard = item.demand.shard;
  tally_.on_failed(item.entry.first, take_indices(item), error);
  remove(item, now);
  on_stall(stall, shard, std::move(error), now);
}

/// Whether the failure is neither the entry's fault nor a sign of a stall, and the entry is safe to start again.
bool Bulk::may_requeue(Item& item, const Error& error) const {
  if (error.maybe_applied && !order_.repeatable) return false;
  if (error.code == ErrorCode::overloaded) return true;
  const bool is_out_of_time = error.code == ErrorCode::deadline_exceeded || core::is_connect_failure(error.cause);
  return is_out_of_time && (error.phase == Phase::queued || context_.scheduler.try_grant_new_timeout(item, error));
}

// --- 4. give up ---

void Bulk::expire(Job& job, Stall stall, TimePoint now) {
  const std::uint32_t shard = job.demand.shard;
  Error error = stall == Stall::client ? error_of(Admission::Full::client) : explain_stall(shard, now);
  if (stall == Stall::client && writes()) core::name_slow_loop(error, context_.session.timer_lateness(shard, now));
  tally_.set_last_error(error);
  skip(static_cast<Item&>(job), now);
  on_stall(stall, shard, std::move(error), now);
}

/// The error of an operation that is waiting for the shard, or else for any shard of this call.
Error Bulk::explain_stall(std::uint32_t shard, TimePoint now) const {
  core::Session& session = context_.session;
  std::optional<core::OpId> witness = session.oldest_operation(shard);
  const auto running = std::ranges::find_if(entries_, [](const Item& item) { return item.operation.has_value(); });
  if (!witness && running != entries_.end()) witness = session.oldest_operation(running->demand.shard);
  Error plain = util::make_error(ErrorCode::deadline_exceeded, "out of time");
  if (!witness && tally_.listed() == 0) return plain;
  const Error seen = witness ? *session.error_so_far(*witness, plain.code, plain.message, now) : tally_.last_error();
  // What has become of another conditional write, or of the writes of another shard, does not explain this stall.
  const bool is_of_other_shard = !witness && seen.shard.value_or(shard) != shard;
  const bool is_unrelated =
      seen.cause == ErrorCause::concurrent_write || (seen.cause == ErrorCause::writes_dropped && is_of_other_shard);
  return is_unrelated ? plain : seen;
}

void Bulk::on_stall(Stall stall, std::uint32_t shard, Error error, TimePoint now) {
  if (stall == Stall::shard) {
    skipped_until_[shard] = now + order_.timeout;
    skip_waiting([shard](const Item& item) { return item.demand.shard == shard; }, now);
  } else if (stall != Stall::none) {
    stop(std::move(error), now);
  }
  check_failures(now);
}

void Bulk::check_failures(TimePoint now) {
  if (stopped_ || tally_.listed() < order_.max_failures) return;
  Error why = tally_.last_error();
  constexpr std::string_view reached = "; the call has reached its limit of failures";
  why.message += reached;
  if (!why.option.empty()) why.problem += reached;
  stop(std::move(why), now);
}

void Bulk::stop(Error why, TimePoint now) {
  if (stopped_ || done()) return;
  stopped_ = true;
  tally_.set_last_error(why);
  if (why.phase == Phase::queued) why.shard.reset();  // otherwise it would read as if the whole call had been queued
  tally_.set_stopped(std::move(why));
  skip_waiting([](const Item&) { return true; }, now);
  // The newest is cancelled first. Cancelling an older operation would let one that is queued behind it be sent.
  for (auto item = entries_.rbegin(); item != entries_.rend(); ++item) {
    if (item->operation) context_.submitter.cancel(*item->operation, now);
  }
  context_.request_step(order_.id);
}

template <class Predicate>
void Bulk::skip_waiting(Predicate applies, TimePoint now) {
  for (auto next = entries_.begin(); next != entries_.end();) {
    Item& item = *next++;  // a waiting item has no successor, so skipping it erases no other item
    if (!item.is_waiting() || !applies(item)) continue;
    context_.scheduler.withdraw(item, now);
    skip(item, now);
  }
}

void Bulk::skip(Item& item, TimePoint now) {
  if (item.maybe_applied) {
    Error error = tally_.last_error();
    error.maybe_applied = true;
    tally_.on_failed(item.entry.first, take_indices(item), error);
  } else if (stopped_) {
    tally_.on_skipped_last(item.entry.first, take_indices(item));
  } else {
    tally_.on_skipped(item.entry.first, take_indices(item));
  }
  remove(item, now);
}

// --- 5. forget it ---

BulkTally::Indices Bulk::take_indices(Item& item) {
  if (item.superseded.empty()) return {&item.index, 1};
  item.superseded.push_back(item.index);
  return item.superseded;
}

/// Erases an item that has ended, and schedules the next write of its key.
void Bulk::remove(Item& item, TimePoint now) {
  Item* const successor = item.successor;
  held_ -= std::max<std::size_t>(item.superseded.size(), 1);  // `take_indices` has added its own index
  held_bytes_ -= item.demand.bytes;
  if (writes()) keys_.erase(item.entry.first);
  entries_.erase(item.self);
  if (successor != nullptr) schedule(*successor, now);
  context_.request_step(order_.id);
}

void Bulk::report_progress() {
  const BulkProgress numbers = tally_.progress();
  const BulkProgress before = std::exchange(reported_, numbers);
  const bool changed = numbers.succeeded != before.succeeded || numbers.failed != before.failed;
  if (changed && order_.progress && !is_abandoned()) order_.progress(numbers);
}

}  // namespace norikv::flow
