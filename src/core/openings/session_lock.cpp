#include <memory>
#include <string>

#include <norikv/routing.hpp>

#include "core/session.hpp"
#include "util/own_keys.hpp"

// What the session does for the lock for openings. `OpeningLocks` makes the decisions.
namespace norikv::core {

void Session::execute(const LockStep& step, TimePoint now) {
  switch (step.kind) {
    case LockStep::Kind::send_to_lock:
      return locks_.on_sent(step, own_requests_.send(step.node, step.request, CallRecord::Own::lock, now), now);
    case LockStep::Kind::open_shard:
      return locks_.on_sent(step, own_requests_.send(step.node, step.request, CallRecord::Own::opener, now), now);
    case LockStep::Kind::resume:
      return resume_opening_waiter(step.waiter);
    case LockStep::Kind::search:
      topology_.shard_knowledge().start_search();
      return search_shard_count(now);
    case LockStep::Kind::end_backoff:
      return streams_.end_backoff(step.node, now);
    case LockStep::Kind::give_up:
      if (step.call != CallId{}) calls_.cancel(step.call);
      if (step.fails_polls) end_polls_that_need_lock(step.node, now);
      return;
  }
}

/// The first read of the lock takes the place of an operation's read. So if the node is down, the operation gets the
/// same retries and errors as without the lock. If the node answers, that read does not count as an attempt.
void Session::read_lock_instead(Call& call, CallRecord& record) {
  call.payload = std::make_shared<const std::string>(wire::encode_get(util::lock_key));
  call.suffix.clear();
  record.own = CallRecord::Own::lock;
  record.shard = 0;
  record.key = key_hash(util::lock_key);
  // The read names no consistency level, so a refusal says nothing about the node's names for the levels.
  record.has_level_text = true;
}

void Session::continue_after_lock_read(Operation& op, const CallRecord& call, TimePoint now) {
  op.has_recovered = true;
  op.wait_for(Waits::answer);
  env_.timers.cancel(op.timers.second);
  const bool has_leader = cluster_state().leader_is_confirmed(op.shard());
  apply_decision(op, call, {has_leader ? Decision::Kind::reroute : Decision::Kind::repeat}, now);
}

/// The lock's value records the server's number of shards.
void Session::learn_from_lock(std::size_t node, TimePoint now) {
  const LockValue* const value = locks_.value(node);
  if (value == nullptr) return;
  topology_.on_lock(node, value->shards, value->state == LockValue::State::free, now);
  follow_shard_count(now);
}

/// A client without the lock opens no shard for the poll of a watch. The watch waits until another program has done so.
void Session::end_polls_that_need_lock(std::size_t node, TimePoint now) {
  for (const OpId id : operations_.ids()) {
    const Operation* const op = operations_.find(id);
    if (op == nullptr || op->is_probe() || !op->retries.ends_at_outage() || op->in_flight.any()) continue;
    if (!shard_knowledge().finds_open(node, op->shard(), op->request().key))
      fail(id, ErrorCode::cancelled, "the client has no lock", now);
  }
}

/// The operation is out of time. If it was waiting for the lock, a background read of its key takes its place. That
/// read opens the shard, so that a program with short timeouts succeeds with a later operation.
void Session::keep_waiting_for_lock(const Operation& op, TimePoint now) {
  if (op.is_probe() || closing_.has_grace_ended) return;
  std::erase_if(reads_for_lock_, [this](OpId id) { return operations_.find(id) == nullptr; });
  if (reads_for_lock_.size() < server::max_openings && locks_.would_be_taken_for(op, now))
    reads_for_lock_.push_back(add_background_read(op.request().key, op.request().encode_read_of_key(), now));
}

}  // namespace norikv::core
