#include <algorithm>
#include <set>
#include <utility>

#include "core/server_assumptions.hpp"
#include "core/session.hpp"

// Requests that may be opening a shard. Such a request is left running when its attempt or its operation ends, and
// other requests for the shard wait for it.
namespace norikv::core {

/// The operation also continues after each `attempt_timeout`, because another node may have become usable.
void Session::await_opening(Operation& op, std::size_t node, TimePoint now) {
  op.route.forget_hint();          // another node may lead the shard after the wait
  if (op.in_flight.any()) return;  // the pending reply continues the operation
  op.write.on_no_node();
  // At each node the operation waits for room, or else for the first of its key's possible shards that is being opened.
  // Otherwise it would sleep until its timer fires if another node opens the shard first, or if the shard count is
  // unknown and the opening request was routed to another shard than this operation.
  for (std::size_t each = 0; each < topology_.cluster().index_count(); ++each) {
    if (openings_.is_full(each)) {
      openings_.wait_for_room(op.id(), op.request().submitted, each);
    } else {
      openings_.wait(op.id(), each, shard_knowledge().may_open(each, op.shard(), op.request().key));
    }
  }
  if (locks_.must_wait(op, node, now)) locks_.add_waiter(node, op.id());
  pause(op, now + env_.options.retry.attempt_timeout, Waits::opening);
}

/// Resumes the operations that wait for this opening. While the shard count is uncertain, only the operations that
/// `Openings::wait` has noted are resumed. Most other operations of the assumed shard would have to wait again, and
/// resuming thousands of them after each answer would block the loop.
void Session::end_opening(const Reply& reply, const CallRecord& call, TimePoint now) {
  const Verdict verdict = reply.status == 0 ? Verdict{} : classify(reply, call.method, call.role);
  const bool is_turned_away = reply.sent == Sent::not_sent || (verdict.node_answered && !comes_from_shard(verdict));
  if (call.lacks_lock && !is_turned_away) locks_.on_opening_without_lock(call.node);
  // A node that names another leader has not just opened the shard for itself.
  if (verdict.leader.empty()) {
    const bool writes = effect_of(call.method) == Effect::write;
    topology_.shard_knowledge().on_opening_end(call.node, {call.key, call.started, writes, reply.status == 0}, now);
  }
  locks_.on_opening_end(call.node, call.started, now);
  std::set<OpId> waiters = openings_.end(reply.id);
  if (!shard_knowledge().has_uncertain_openings()) return resume_opening_waiters(call.shard, std::move(waiters));
  for (const OpId waiter : waiters) resume_opening_waiter(waiter);
}

void Session::resume_opening_waiters(std::uint32_t shard, std::set<OpId> others) {
  operations_.for_each_of_shard(shard, [&](const Operation& op) {
    if (op.waits() == Waits::opening) others.insert(op.id());
  });
  for (const OpId id : others) resume_opening_waiter(id);
}

void Session::resume_opening_waiter(OpId id) {
  Operation* const op = operations_.find(id);
  if (op != nullptr && op->waits() == Waits::opening) operations_.resume(*op);
}

/// The possible numbers of shards have changed. So an opening request may stand for other shards than before, and a
/// request for a shard that seemed open may be opening another one.
void Session::review_openings(TimePoint now) {
  for (const CallId id : calls_.ids()) {
    CallRecord& call = calls_.at(id);
    if (!is_of_key(call.method)) continue;
    Openings::Shards closed = shard_knowledge().may_open(call.node, call.shard, call.key);
    // An opening request stays registered even if its shards seem open now, because a restart of the node can close
    // them again while the request is still in flight.
    if (closed.empty() || (call.cancelled && !call.opens)) continue;
    openings_.set_shards(id, call.node, call.started, std::move(closed));
    if (std::exchange(call.opens, true)) continue;
    if (call.runs_on()) call.deadline = std::min(call.latest, call.started + openings_.time_limit());
    openings_.set_timer(id, now);
  }
  openings_.forget_waiters();
  for (const OpId id : operations_.ids()) resume_opening_waiter(id);
}

/// An opening request has had no answer for another `attempt_timeout`.
void Session::on_opening_timer(CallId id, TimePoint now) {
  const CallRecord call = calls_.at(id);
  if (!call.runs_on()) return;
  if (stalls_.is_transferring(call.node, now)) return openings_.set_timer(id, now);
  const ClusterState& cluster = topology_.cluster();
  const bool is_needed = !shard_knowledge().may_open(call.node, call.shard, call.key).empty();
  if (!cluster.present(call.node) || (!is_needed && !call.operation))
    calls_.cancel(id);
  else
    openings_.set_timer(id, now);
  if (is_needed && cluster.node_count() == 1 && cluster.present(call.node))
    return calls_.end_trial(id);  // There is no other node, so a further attempt could only wait for this request.
  if (is_needed) topology_.on_no_answer(call.shard, call.node, call.started, now);
  on_slow_read(id, now);
}

/// When the opening's node last sent a view. The result is empty if views already list the shards of the request, so
/// that an ending program need not wait for it.
std::optional<TimePoint> Session::last_view_for(CallId opening) const {
  const CallRecord& call = calls_.at(opening);
  return call.is_overtaken ? std::nullopt : streams_.last_view(call.node);
}

/// It runs after each input, and a possible restart turns all requests in flight into openings. So it stops at the
/// first opening of a node that is worth waiting for.
void Session::update_opening_wait(TimePoint now) {
  std::optional<TimePoint> last_view;
  const std::size_t nodes = openings_.empty() ? 0 : cluster_state().index_count();
  for (std::size_t node = 0; node < nodes; ++node) {
    if (openings_.count(node) == 0 || streams_.last_view(node) <= last_view) continue;
    const auto is_awaited = [&](CallId opening) { return calls_.at(opening).node == node && last_view_for(opening); };
    if (std::ranges::any_of(openings_.calls(), is_awaited)) last_view = streams_.last_view(node);
  }
  opening_wait_.update(last_view, now);
}

std::vector<detail::AwaitedOpening> Session::awaited_openings() const {
  std::vector<detail::AwaitedOpening> awaited;
  for (const CallId opening : openings_.calls()) {
    if (awaits_openings() && last_view_for(opening))
      awaited.push_back({cluster_state().address(calls_.at(opening).node), openings_.shards(opening)});
  }
  return awaited;
}

/// Whether the node has served requests in the second half of this request's timeout, and has no opening in flight that
/// began in the first half. The request has then waited for many quick openings, and not for a single slow one.
bool Session::has_only_recent_openings(std::size_t node, const Request& request) const {
  const TimePoint half_time = request.submitted + (request.deadline - request.submitted) / 2;
  if (calls_.last_success(node) <= half_time) return false;
  const std::optional<TimePoint> oldest = openings_.oldest(node);
  return !oldest || *oldest > half_time;
}

/// The node that is probably opening the operation's shard. It must seem alive, and no other node may lead the shard.
std::optional<std::size_t> Session::opening_node(const Operation& op, TimePoint now) const {
  const ClusterState& cluster = topology_.cluster();
  for (std::size_t node = 0; node < cluster.index_count(); ++node) {
    const bool seems_alive = cluster.health(node) == NodeHealth::up ||
                             (!env_.options.connection.watch_topology && outages_.find(node) == nullptr);
    if (seems_alive && router_.must_wait(op, node, now) && !router_.has_moved(op.shard(), node)) return node;
  }
  return std::nullopt;
}

}  // namespace norikv::core
