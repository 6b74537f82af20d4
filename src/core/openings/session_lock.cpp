#include <memory>
#include <string>
#include <utility>

#include <norikv/routing.hpp>

#include "core/session.hpp"
#include "util/earlier.hpp"
#include "util/own_keys.hpp"

// The lock for openings: the operations that wait for it, and what its decisions mean for them.
namespace norikv::core {
namespace {

std::string reason_of(OpeningLock::Problem problem) {
  if (problem == OpeningLock::Problem::no_views) return "it gets no topology messages";
  return problem == OpeningLock::Problem::denied ? "its request is refused" : "shard 0 keeps failing";
}

std::string describe(OpeningLock::Problem problem) {
  return "the client can't take the lock " + std::string{util::lock_key} + ", because " + reason_of(problem) +
         ". It opens shards without it, which can lose data if another client opens them too (see "
         "docs/server.md#opening-of-shards)";
}

}  // namespace

// --- the first read ---

/// The first read of the lock takes the place of an operation's read. So if the node is down or refuses the client, the
/// operation gets the same retries and errors as without the lock. If the read succeeds, it was no attempt.
void Session::read_lock_instead(Call& call, CallRecord& record) {
  call.payload = std::make_shared<const std::string>(wire::encode_get(util::lock_key));
  call.suffix.clear();
  record.own = CallRecord::Own::lock;
  record.shard = 0;
  record.key = key_hash(util::lock_key);
  record.has_level_text = true;  // It names no level, so a refusal says nothing about the node's names.
  locks_.at(record.node).lock.on_read_by_operation();
}

/// The lock was read for this operation, or will never be readable.
void Session::continue_after_lock_read(Operation& op, const CallRecord& call, TimePoint now) {
  op.in_flight.discount(call.number);
  op.has_recovered = true;
  op.wait_for(Waits::answer);
  env_.timers.cancel(op.timers.second);
  apply_decision(op, call, {Decision::Kind::repeat}, now);
}

// --- events ---

void Session::on_lock_answer(std::size_t index, CallId id, const OwnAnswer& answer, TimePoint now) {
  OpeningLocks::Node* const node = locks_.find(index);
  if (node == nullptr || node->call != id) return;  // the node was removed meanwhile
  node->call = {};
  node->lock.on_answer(answer, now);
  const bool was_read = answer.status == OwnAnswer::Status::ok && !node->lock.awaits_first_read();
  if (was_read && topology_.shard_knowledge().set_recorded(index, node->lock.recorded())) resume_lock_waiters(*node);
  if (const std::optional<OpeningLock::Problem> problem = node->lock.take_problem())
    on_lock_problem(index, *problem, now);
}

/// A write can't make the first read of the lock, so it takes a lasting failure of the lock's own read as its attempt.
void Session::fail_writes_behind_lock(const CallRecord& read, Reply& reply, TimePoint now) {
  OpeningLocks::Node* const node = locks_.find(read.node);
  if (node == nullptr || classify(reply, read.method).failure != Failure::permanent) return;
  for (const OpId id : std::set{node->waiters}) {
    Operation* const op = operations_.find(id);
    if (op == nullptr || op->waits() != Waits::opening || op->stage_effect() != Effect::write) continue;
    env_.timers.cancel(op->timers.wake);
    CallRecord attempt = read;
    attempt.number = op->in_flight.count_shared();
    handle_reply(*op, attempt, reply, now);
  }
}

void Session::on_lock_problem(std::size_t node, OpeningLock::Problem problem, TimePoint now) {
  // In a cluster the node may only be a follower for shard 0.
  const bool is_expected =
      problem == OpeningLock::Problem::failing && (shard_knowledge().has_peers() || cluster_state().node_count() > 1);
  if (!is_expected && !std::exchange(has_warned_of_lock_, true)) {
    env_.out.deliveries.emplace_back(
        warning(WarningKind::opening_without_lock, 0, cluster_state().address(node), describe(problem)));
  }
  // Without the lock the polls of watches must wait for other programs to open their shards.
  for (const OpId id : operations_.ids()) {
    const Operation* const op = operations_.find(id);
    if (op == nullptr || op->is_probe() || !op->retries.ends_at_outage() || op->in_flight.any()) continue;
    if (!shard_knowledge().finds_open(node, op->shard(), op->request().key))
      fail(id, ErrorCode::unavailable, "the server has not opened the key's shard since an outage", now);
  }
}

/// The view may list what the operations wait for.
void Session::show_view_to_lock(std::size_t index, bool is_first) {
  if (OpeningLocks::Node* const node = locks_.find(index)) {
    node->lock.on_view(is_first);
    resume_lock_waiters(*node);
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

// --- decisions ---

/// Returns whether operations can continue. `wake` receives when to call it again.
bool Session::run_lock(std::size_t index, OpeningLocks::Node& node, std::optional<TimePoint>& wake, TimePoint now) {
  const ShardKnowledge& shards = shard_knowledge();
  if (node.waiters.empty() && node.lock.is_idle(shards.has_proof(index))) return false;
  if (node.lock.is_held(now) && try_check_shard_count(index, now)) return true;
  if (try_resume_lock_waiter(index, node, now)) return true;

  const bool awaited_view = node.lock.awaits_view();
  const OpeningLock::Situation situation{.has_waiters = !node.waiters.empty(),
                                         .oldest_opening = oldest_opening(index),
                                         .operations = closing_.has_grace_ended ? 0 : operations_.of_user(),
                                         .has_view = shards.has_view(index),
                                         .record = shards.record(index),
                                         .has_proof = shards.has_proof(index)};
  if (const std::optional<OwnRequest> request = node.lock.next_request(situation, now)) {
    node.call = send_own(index, *request, CallRecord::Own::lock, now);
    if (node.call != CallId{}) return false;
    node.lock.on_answer({}, now);
    return true;
  }
  wake = util::earlier(wake, node.lock.next_deadline());
  if (node.lock.awaits_view() && !awaited_view) streams_.end_backoff(index, now);
  if (const std::optional<OpeningLock::Problem> problem = node.lock.take_problem()) {
    on_lock_problem(index, *problem, now);
    return true;
  }
  return try_resume_lock_waiter(index, node, now);
}

/// If views list exactly the shards 0 to N - 1, one read tells whether there are more. Short programs do not live long
/// enough for a proof, and would otherwise go on taking the lock although all shards are open.
bool Session::try_check_shard_count(std::size_t node, TimePoint now) {
  if (closing_.has_grace_ended) return false;
  const std::optional<std::string> key = topology_.shard_knowledge().take_check_key(node);
  if (!key) return false;
  check_key_ = key_hash(*key);
  static_cast<void>(add_search_read(*key, now));
  return true;
}

std::optional<TimePoint> Session::oldest_opening(std::size_t node) const {
  const std::optional<CallId> oldest = openings_.oldest(node);
  return oldest ? std::optional{calls_.at(*oldest).started} : std::nullopt;
}

}  // namespace norikv::core
