#include "flow/operation_queue.hpp"

#include <algorithm>
#include <utility>
#include <vector>

#include <norikv/routing.hpp>

#include "flow/errors.hpp"

namespace norikv::flow {

OperationQueue::OperationQueue(const ClientOptions& options, core::Session& session, Admission& admission,
                               Scheduler& scheduler)
    : options_(options), session_(session), admission_(admission), scheduler_(scheduler) {}

OperationQueue::Id OperationQueue::add(const detail::Queue::Work& work, detail::Queue::Start start, TimePoint now) {
  Item& item = items_[++last_id_];
  item.id = last_id_;
  item.key = key_hash(work.key);
  item.source = this;
  // An operation that is too large for the client must start, to be rejected as invalid.
  item.demand = {jump_hash(item.key, options_.total_shards), work.writes ? Effect::write : Effect::read,
                 std::min(work.key.size() + work.value_bytes, options_.limits.bytes),
                 std::clamp(work.timeout, Duration{1}, max_duration)};
  item.start = std::move(start);
  item.hold = session_.hold();
  ++waiting_;
  scheduler_.add(item, now);
  return item.id;
}

// --- starting ---

bool OperationQueue::may_start(const Job& job) const {
  return job.demand.effect == Effect::read || keys_.size() < most_keys ||
         keys_.contains(static_cast<const Item&>(job).key);
}

void OperationQueue::start(Job& job, Duration timeout, TimePoint now) {
  Item& item = static_cast<Item&>(job);
  if (item.demand.effect == Effect::write) {
    Key& key = keys_[item.key];
    if (key.started > 0) {
      scheduler_.return_capacity(item, now);
      item.state = Item::State::behind_key;
      item.position = key.waiting.insert(key.waiting.end(), &item);
      return start_trailing(item.key, now);
    }
    key.started = 1;
  }
  item.state = Item::State::running;
  run(item, timeout);
}

void OperationQueue::run(Item& item, Duration timeout) {
  --waiting_;
  std::exchange(item.start, {})(item.id, timeout);  // may call `finish`, which erases the item
}

void OperationQueue::start_trailing(std::uint64_t hash, TimePoint now) {
  // The key is looked up in each round, because an operation can end inside `run`.
  for (auto found = keys_.find(hash); found != keys_.end(); found = keys_.find(hash)) {
    Key& key = found->second;
    if (key.started == 0 && key.waiting.empty()) {
      keys_.erase(found);
      return;
    }
    if (key.waiting.empty() || !may_trail(key, *key.waiting.front())) return;
    Item& item = *key.waiting.front();
    key.waiting.pop_front();
    const Duration left = scheduler_.time_left(item, now);
    if (left <= Duration{0}) {
      scheduler_.release(item, now);
      expire(item, Stall::shard, now);
      continue;
    }
    item.state = Item::State::trailing;
    ++key.started;
    ++trailing_.operations;
    trailing_.bytes += item.demand.bytes;
    run(item, left);
  }
}

/// Trailing writes get the quarter of the client that the scheduler leaves.
bool OperationQueue::may_trail(const Key& key, const Item& item) const {
  const std::size_t most = options_.limits.operations / 4;
  return key.started == 0 ||
         (trailing_.operations < most && key.started <= most / keys_.size() &&
          trailing_.bytes < options_.limits.bytes / 4 && admission_.fits(item.demand.bytes, Effect::write));
}

// --- ending ---

void OperationQueue::finish(Id id, const Error* error, std::size_t reply_bytes, TimePoint now) {
  Item& item = items_.at(id);
  if (item.state == Item::State::trailing) {
    --trailing_.operations;
    trailing_.bytes -= item.demand.bytes;
  }
  if (error == nullptr || error->code == ErrorCode::precondition_failed || error->code == ErrorCode::aborted)
    scheduler_.on_answer(item, reply_bytes, now);
  else
    scheduler_.on_failure(item, *error, now);
  if (item.demand.effect == Effect::read) return erase(item);
  const std::uint64_t key = item.key;
  erase(item);
  --keys_.at(key).started;
  start_trailing(key, now);
}

void OperationQueue::expire(Job& job, Stall /*stall*/, TimePoint now) {
  fail(static_cast<Item&>(job),
       error_of(ErrorCode::deadline_exceeded,
                "the call timed out in the client's queue, where the calls before it got no answer"),
       now);
}

bool OperationQueue::try_fail(Id id, const Error& error, TimePoint now) {
  const auto found = items_.find(id);
  if (found == items_.end()) return false;
  Item& item = found->second;
  if (item.state == Item::State::in_scheduler) {
    scheduler_.withdraw(item, now);
  } else if (item.state == Item::State::behind_key) {
    scheduler_.release(item, now);
    keys_.at(item.key).waiting.erase(item.position);
  } else {
    return false;
  }
  fail(item, error, now);
  return true;
}

void OperationQueue::fail_all(const Error& error, TimePoint now) {
  std::vector<Id> ids;
  ids.reserve(items_.size());
  for (const auto& [id, item] : items_) ids.push_back(id);
  std::ranges::sort(ids);
  for (const Id id : ids) try_fail(id, error, now);
}

/// Ends an operation that has not started.
void OperationQueue::fail(Item& item, Error error, TimePoint now) {
  --waiting_;
  const OperationKind kind = item.demand.effect == Effect::write ? OperationKind::put : OperationKind::get;
  session_.refuse({}, error, kind, now);  // counts it
  session_.defer([id = item.id, start = std::move(item.start), error = std::move(error)]() mutable {
    start(id, tl::make_unexpected(std::move(error)));
  });
  erase(item);
}

void OperationQueue::erase(Item& item) {
  session_.release(item.hold);
  items_.erase(Id{item.id});
}

}  // namespace norikv::flow
