#include <memory>
#include <string>
#include <utility>

#include <norikv/routing.hpp>

#include "core/session.hpp"
#include "util/earlier.hpp"
#include "util/own_keys.hpp"

// The lock for openings: the operations that wait for it, and what its decisions mean for them.
namespace norikv::core {

using Access = OpeningLock::Access;

// --- reads of the lock ---

/// The first read of the lock takes the place of an operation's read. So if the node is down, the operation gets the
/// same retries and errors as without the lock. If the node answers, it was no attempt.
void Session::read_lock_instead(Call& call, CallRecord& record) {
  call.payload = std::make_shared<const std::string>(wire::encode_get(util::lock_key));
  call.suffix.clear();
  record.own = CallRecord::Own::lock;
  record.shard = 0;
  record.key = key_hash(util::lock_key);
  record.has_level_text = true;  // It names no level, so a refusal says nothing about the node's names.
  locks_.at(record.node).lock.on_read_sent(record.started);
}

void Session::continue_after_lock_read(Operation& op, const CallRecord& call, TimePoint now) {
  op.has_recovered = true;
  op.wait_for(Waits::answer);
  env_.timers.cancel(op.timers.second);
  const bool has_leader = cluster_state().leader_is_confirmed(op.shard());
  apply_decision(op, call, {has_leader ? Decision::Kind::reroute : Decision::Kind::repeat}, now);
}

void Session::on_lock_answer(std::size_t index, OpeningLocks::Node& node, const OwnAnswer& answer, TimePoint now) {
  const Access before = node.lock.access();
  node.call = {};
  node.lock.on_answer(answer, now);
  learn_from_lock(index, node, now);
  if (before == Access::takes && node.lock.access() != before) end_polls_that_need_lock(index, now);
}

void Session::learn_from_lock(std::size_t index, const OpeningLocks::Node& node, TimePoint now) {
  const LockValue* const value = node.lock.value();
  if (value == nullptr) return;
  topology_.on_lock(index, value->shards, value->state == LockValue::State::free, now);
  follow_shard_count(now);
}

void Session::warn_of_opening_without_lock(std::size_t index) {
  OpeningLocks::Node* const node = locks_.find(index);
  if (node == nullptr || std::exchange(node->has_warned, true)) return;
  std::string reason = "its requests for it keep failing";
  if (node->lock.access() == Access::denied) reason = "it may not write it";
  if (node->lock.access() == Access::no_views) reason = "it gets no topology messages";
  env_.out.deliveries.emplace_back(
      warning(WarningKind::opening_without_lock, 0, cluster_state().address(index),
              "the client can't take the lock " + std::string{util::lock_key} + ", because " + reason +
                  ". If it opens a shard while another client does, the server can lose data (see "
                  "docs/server.md#opening-of-shards)"));
}

/// Without the lock the polls of watches must wait for other programs to open their shards.
void Session::end_polls_that_need_lock(std::size_t node, TimePoint now) {
  for (const OpId id : operations_.ids()) {
    const Operation* const op = operations_.find(id);
    if (op == nullptr || op->is_probe() || !op->retries.ends_at_outage() || op->in_flight.any()) continue;
    if (!shard_knowledge().finds_open(node, op->shard(), op->request().key))
      fail(id, ErrorCode::cancelled, "the client has no lock", now);
  }
}

// --- waiting operations ---

void Session::resume_lock_waiters(OpeningLocks::Node& node) {
  for (const OpId id : std::exchange(node.waiters, {})) resume_opening_waiter(id);
}

/// Resumes the oldest waiter if it can go on, one at a time, because only one can make the first read. Afterwards the
/// node has waiters only if the oldest one needs the lock.
bool Session::try_resume_lock_waiter(std::size_t index, OpeningLocks::Node& node, TimePoint now) {
  for (; !node.waiters.empty(); node.waiters.erase(node.waiters.begin())) {
    Operation* const op = operations_.find(*node.waiters.begin());
    if (op == nullptr || op->waits() != Waits::opening) continue;
    if (router_.waits_for_lock(*op, index, now)) return false;
    node.waiters.erase(node.waiters.begin());
    operations_.resume(*op);
    return true;
  }
  return false;
}

/// The operation is out of time. If it has waited for the lock, a read of its key waits on, so that the next one works.
void Session::leave_read_for_turn(const Operation& op, TimePoint now) {
  if (op.is_probe() || closing_.has_grace_ended) return;
  std::erase_if(reads_for_turn_, [this](OpId id) { return operations_.find(id) == nullptr; });
  for (const auto& [index, node] : locks_.nodes()) {
    const bool is_reachable = node.lock.value() != nullptr || shard_knowledge().has_view(index);
    if (!is_reachable || node.lock.access() != Access::takes || !router_.needs_lock(op, index, now)) continue;
    if (reads_for_turn_.size() < server::max_openings)
      reads_for_turn_.push_back(add_background_read(op.request().key, op.request().encode_read_of_key(), now));
    return;
  }
}

// --- decisions ---

/// Returns whether there is more to do for `run`. `wake` receives when to call it again.
bool Session::run_lock(std::size_t index, OpeningLocks::Node& node, std::optional<TimePoint>& wake, TimePoint now) {
  OpeningLock& lock = node.lock;
  Turn& turn = node.turn;
  const bool is_active = locks_.is_used() && !closing_.has_grace_ended;
  const bool holds_lock = lock.state() == OpeningLock::State::holding;
  const bool has_openings = openings_.count(index) > 0;
  if (lock.access() == Access::takes && (lock.has_view() || holds_lock) && !has_openings) node.has_warned = false;
  const auto update_turn = [&] { turn.update({holds_lock, !node.waiters.empty(), operations_.of_user() > 0}, now); };
  update_turn();
  if (is_active && holds_lock && lock.permits(now) && try_continue_turn(index, turn, now)) return true;
  if (try_resume_lock_waiter(index, node, now)) return true;
  update_turn();

  const Access before = lock.access();
  const bool awaited_view = lock.awaits_view();
  const bool is_wanted = is_active && (before == Access::takes ? turn.wants_lock(now) : !node.waiters.empty());
  const Operation* const waiter = node.waiters.empty() ? nullptr : operations_.find(*node.waiters.begin());
  const OpeningLock::Situation situation{
      .is_wanted = is_wanted,
      .has_openings = has_openings,
      .is_stream_refused = shard_knowledge().lacks_stream(index),
      .shards = turn.number(),
      .is_left_to_others = waiter != nullptr && locks_.leaves_to_others(index, waiter->request().key)};
  const std::optional<OwnRequest> request = lock.next_request(situation, now);
  if (request) {
    node.call = send_own(index, *request, CallRecord::Own::lock, now);
    if (node.call == CallId{}) on_lock_answer(index, node, {OwnAnswer::Status::unsent}, now);
    return true;
  }
  if (lock.awaits_view() && !awaited_view) streams_.end_backoff(index, now);
  if (lock.access() != before) {
    if (node.call != CallId{}) calls_.cancel(node.call);  // It may never be answered.
    if (before == Access::takes) end_polls_that_need_lock(index, now);
    return true;
  }
  // A program that ends should not leave the lock with a dead holder, or a number unrecorded. After a slow opening it
  // waits for that one, and starts no other.
  const bool may_begin =
      is_wanted && before == Access::takes && lock.may_be_available() && (turn.owes_record() || !turn.has_begun());
  node.is_finishing = lock.state() == OpeningLock::State::idle ? may_begin : !turn.has_slow_opening(now);
  wake = util::earlier(wake, util::earlier(lock.next_deadline(), is_active ? turn.next_deadline(now) : std::nullopt));
  return try_resume_lock_waiter(index, node, now) || streams_.has_due();
}

bool Session::try_continue_turn(std::size_t index, Turn& turn, TimePoint now) {
  if (std::optional<std::string> key = turn.take_key(now)) {
    const OwnRequest read{wire::Method::get, std::move(*key)};
    if (send_own(index, read, CallRecord::Own::turn, now) == CallId{})
      turn.on_answer(key_hash(read.key), OwnAnswer::Status::unreached);
    return true;
  }
  if (!turn.needs_search() || !topology_.shard_knowledge().start_search()) return false;
  search_shard_count(now);
  return true;
}

}  // namespace norikv::core
