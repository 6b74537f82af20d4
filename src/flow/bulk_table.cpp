#include "flow/bulk_table.hpp"

#include "flow/errors.hpp"
#include "util/earlier.hpp"
#include "util/make_error.hpp"

namespace norikv::flow {

BulkTable::BulkTable(core::Session& session, Admission& admission, Scheduler& scheduler, Submitter& submitter,
                     const Clock& clock)
    : admission_(admission), context_{session, scheduler, submitter,
                                      clock,   &memory_,  [this](std::uint64_t id) { request_step(id); }} {}

void BulkTable::add(BulkOrder order, TimePoint now) {
  if (order.refusal) {
    BulkResult result;
    result.stopped = std::move(order.refusal);
    return deliver(order, std::move(result));
  }
  const std::uint64_t id = order.id;
  if (order.deadline) deadlines_.emplace(*order.deadline, id);
  pending_[id] = {std::make_unique<Bulk>(std::move(order), context_), context_.session.hold(), now};
  Pending& pending = pending_.at(id);
  // The first entries of a container start before later operations do, as far as there is room.
  std::size_t taken = 0;
  while (taken < Scheduler::jobs_per_turn && pending.bulk->try_take(now)) ++taken;
  if (taken > 0) context_.scheduler.start_jobs(now);
  request_step(id);
}

void BulkTable::on_supplied(std::uint64_t id, Result<std::vector<KeyValue>> entries) {
  const auto found = pending_.find(id);
  if (found == pending_.end()) return;
  found->second.bulk->on_supplied(std::move(entries));
  request_step(id);
}

void BulkTable::on_new_shard_count(TimePoint now) {
  for (auto& [id, pending] : pending_) pending.bulk->on_new_shard_count(now);
}

// --- steps ---

void BulkTable::request_step(std::uint64_t id) {
  if (std::exchange(pending_.at(id).is_due, true)) return;
  due_.push_back(id);
  run();
}

void BulkTable::run() {
  if (!due_.empty() && !std::exchange(step_is_queued_, true)) context_.session.defer([this] { step(); });
}

/// Serves the due calls in order, within a budget of entries and of time. A call that exhausts it goes to the end.
void BulkTable::step() {
  TimePoint now = context_.clock();
  const TimePoint ends = now + longest_step;
  std::size_t served = 0;
  bool has_budget = true;
  const auto count = [&] {
    now = context_.clock();
    has_budget = ++served < Scheduler::jobs_per_turn && now < ends;
  };
  while (has_budget && !due_.empty()) {
    const std::uint64_t id = due_.front();
    due_.pop_front();
    Pending& pending = pending_.at(id);
    while (has_budget && pending.bulk->try_pull(now)) count();
    pending.is_due = false;
    pending.bulk->report_progress();
    if (!has_budget) request_step(id);
    // Each entry that a result lists costs time when the result is delivered, which follows in this turn.
    if (!pending.is_due && pending.bulk->done()) served += finish(id);
    count();
  }
  step_is_queued_ = false;  // only now, so that the rest waits for the next turn
}

std::size_t BulkTable::finish(std::uint64_t id) {
  // The call leaves the table first, because the destructor of its source may call the client.
  const Pending pending = std::move(pending_.extract(id).mapped());
  BulkOrder& order = pending.bulk->order();
  if (order.deadline) deadlines_.erase({*order.deadline, id});
  BulkResult result = pending.bulk->take_result();
  const std::size_t listed = result.failed.size() + result.not_tried.size();
  deliver(order, std::move(result));
  context_.session.release(pending.hold);
  return listed;
}

void BulkTable::deliver(BulkOrder& order, BulkResult result) {
  context_.session.defer([this, order = std::move(order), result = std::move(result)]() mutable {
    admission_.release_bulk(order.effect, order.admitted_bytes);
    BulkCallback callback = std::move(order.callback);
    order = {};  // destroys the user's source before the callback runs
    if (callback) callback(std::move(result));
  });
}

// --- ending early ---

bool BulkTable::try_cancel(std::uint64_t id, TimePoint now) {
  const auto found = pending_.find(id);
  if (found == pending_.end()) return false;
  found->second.bulk->stop(util::make_error(ErrorCode::cancelled, "cancelled"), now);
  return true;
}

/// A call whose reads were all sent goes on, because a frozen server can still answer them.
void BulkTable::fail_reads_fast(TimePoint cutoff, TimePoint now) {
  for (const auto& [id, pending] : pending_) {
    if (pending.bulk->order().effect == core::Effect::read && pending.added <= cutoff &&
        !pending.bulk->has_started_all())
      pending.bulk->stop(context_.session.outage_error(), now);
  }
}

void BulkTable::close(TimePoint grace_ends, TimePoint now) {
  grace_ends_ = util::earlier(grace_ends_, grace_ends);
  advance_to(now);
}

void BulkTable::advance_to(TimePoint now) {
  if (grace_ends_ && *grace_ends_ <= now) {
    grace_ends_.reset();
    for (const auto& [id, pending] : pending_) pending.bulk->stop(was_closed(), now);
  }
  while (!deadlines_.empty() && deadlines_.begin()->first <= now) {
    const std::uint64_t id = deadlines_.extract(deadlines_.begin()).value().second;
    pending_.at(id).bulk->stop(util::make_error(ErrorCode::deadline_exceeded, "out of time"), now);
  }
}

std::optional<TimePoint> BulkTable::next_deadline() const {
  return deadlines_.empty() ? grace_ends_ : util::earlier(grace_ends_, deadlines_.begin()->first);
}

}  // namespace norikv::flow
