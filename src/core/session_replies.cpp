#include <algorithm>
#include <utility>

#include "core/session.hpp"
#include "util/text.hpp"

// Replies: their effect on the operation and on the state of the cluster.
namespace norikv::core {
namespace {

// The result of a read that found nothing.
Success nothing(wire::Method method) {
  if (method == wire::Method::vector_get) return std::optional<std::vector<float>>{};
  return std::optional<Entry>{};
}

// A follower refuses at once. A node that took the time of a commit may have led without this client's knowledge.
Role role_of(const CallRecord& call, const ClusterState& cluster, TimePoint now) {
  const bool has_peers = call.had_peers || cluster.node_count() > 1;
  return has_peers && now - call.started >= server::fastest_commit ? Role::leader : call.role;
}

// An exhausted budget delays a retry by at most half of the remaining time. The lower bound prevents ever faster
// retries as the deadline approaches.
TimePoint latest_retry(const Request& request, TimePoint now) {
  const Duration max_delay = std::max((request.deadline - now) / 2, (request.deadline - request.submitted) / 16);
  return std::min(now + max_delay, request.deadline);
}

}  // namespace

/// No operation takes the reply, but it still shows whether the node is reachable.
Verdict Session::learn_from_abandoned_reply(const CallRecord& call, const Reply& reply, TimePoint now) {
  Verdict verdict =
      reply.status == 0 ? Verdict{} : classify(reply, call.method, role_of(call, topology_.cluster(), now));
  if (reply.status == 0 || verdict.node_answered) {
    on_node_answer(call.node, now);
  } else {
    calls_.on_dropped(call);
  }
  // A cancellation is this client's own, and no sign of a restart.
  if (reply.status != 0 && reply.status != grpc_status::cancelled) learn_about_node(call, verdict, now);
  if (reply.status == 0 && is_of_key(call.method))
    topology_.shard_knowledge().on_answer(call.node, call.shard, call.key, call.started);
  return verdict;
}

/// The operation has ended. The reply may show that the outcome of its write is known.
void Session::handle_abandoned_reply(const CallRecord& call, Reply& reply, TimePoint now) {
  const Verdict verdict = learn_from_abandoned_reply(call, reply, now);
  if (effect_of(call.method) == Effect::read) return;
  const bool unknown = reply.status != 0
                           ? verdict.applied_unknown
                           : !reply.body || !decode_success(call.method, call.shard, std::move(*reply.body));
  if (unknown && !writes_.unlimited()) calls_.settle(call.node, now + env_.options.writes.lane_settle);
  if (call.place) leave_place(*call.place, unknown || call.settles, now);
  if (call.corrected_by != OpId{}) on_corrected_reply(call, reply, unknown, now);
}

void Session::handle_reply(Operation& op, const CallRecord& call, Reply& reply, TimePoint now) {
  op.wait_for(Waits::answer);
  const Effect effect = effect_of(call.method);
  if (reply.status != 0) {
    Verdict verdict = classify(reply, call.method, role_of(call, topology_.cluster(), now));
    if (tokens_.enabled() && !reply.message.empty()) {
      // Servers may echo a token. Redact the full message, because a truncated token might not be recognised.
      tokens_.redact(reply.message);
      verdict.detail = util::one_line(reply.message);
    }
    if (call.cancelled && !verdict.node_answered)
      verdict.detail = "no answer yet, and another node leads the shard now";
    if (verdict.code == ErrorCode::unauthenticated && reply.message.empty())
      verdict.detail = call.token != 0 ? "the server refused the token" : "the server wants a token, and none was sent";
    if (verdict.failure == Failure::missing) return on_success(op, call, nothing(call.method), now);
    return on_failure(op, call, verdict, now);
  }
  if (!reply.body) return on_failure(op, call, malformed("the reply has no message", effect), now);
  if (effect == Effect::write) confirmer_.set_says_it_keeps_writes(call, wire::says_it_keeps_writes(*reply.body));
  wire::Decoded<Success> success = decode_success(call.method, call.shard, std::move(*reply.body));
  if (!success) return on_failure(op, call, malformed(success.error(), effect), now);
  on_success(op, call, std::move(*success), now);
}

void Session::on_success(Operation& op, const CallRecord& call, Success&& success, TimePoint now) {
  const std::uint32_t shard = op.shard();
  calls_.counters(call.node)->latency.record(now - call.started);
  observer_.on_attempt_end(op, call, std::nullopt, now);
  if (op.in_flight.has_late()) on_overtaken_read(op, call, now);
  op.has_recovered = true;
  stop_waiting(op);  // a second request of it may have waited for a slot
  // A node that knows the user's idempotency key, perhaps from another key, answers without looking at the shard.
  if (is_of_key(call.method) && !(op.request().user_idempotency_key && effect_of(call.method) == Effect::write))
    topology_.shard_knowledge().on_served(call.node, call.key, call.started, now);
  if (is_of_key(call.method)) topology_.shard_knowledge().on_answer(call.node, shard, call.key, call.started);
  budget_.on_success(now);
  calls_.on_success(call, now);
  on_node_answer(call.node, now);
  // A former leader still answers a write whose idempotency key it knows.
  const bool may_be_former = op.request().has_idempotency_key && effect_of(call.method) == Effect::write &&
                             router_.has_moved(shard, call.node);
  if (op.request().proves_leader() && !may_be_former) topology_.on_leader_answer(shard, call.node, call.started, now);
  if (op.writes()) return on_write_answer(op, call, std::move(success), now);
  finish(op.id(), std::move(success), now);
}

void Session::on_failure(Operation& op, const CallRecord& call, const Verdict& verdict, TimePoint now) {
  using Kind = Decision::Kind;
  end_attempt(op, call, verdict, now);
  op.has_recovered = false;

  const std::optional<std::size_t> hint = router_.usable_hint(op, call, verdict);
  Decision decision = decide_retry(op, call, verdict, hint, now);
  if (op.writes()) decision = op.write.on_failure(write_context(now), verdict, op.failures.count(), decision);
  if (op.request().is_recheck()) decision = {Kind::finish};  // a retry would come after its write's commit
  // While another request is in flight, `apply_decision` normally waits for its reply, so the observer would be told of
  // a retry that is never sent. A leader search does not wait, so its retries are reported.
  if (decision.kind != Kind::finish && (op.route.searching() || !op.in_flight.any())) {
    op.set_reason(decision.reason);
    observer_.on_retry(op, call, verdict, decision, now);
  }

  learn_from_failure(op, call, verdict, hint, decision.kind == Kind::finish, now);
  // A node that has tried to serve the shard is its leader, so the search is complete.
  if (op.route.searching() && !op.only_finds_leader() && topology_.cluster().leader_is_confirmed(op.shard()))
    stop_searching(op);
  const bool search_reaches_no_node = verdict.failure == Failure::unavailable && op.route.searching() &&
                                      op.retries.reaches_none_of(cluster_state().node_count());
  if (search_reaches_no_node || router_.hint_leads_nowhere(verdict, hint, now)) draw_on_budget(op, decision, now);
  apply_decision(op, call, decision, now);
}

/// Searches and hints are normally free, so that a failover is quick. But if the client is cut off from a leader, the
/// other nodes name it for as long as that lasts, and the searches of all its shards would flood them. If no
/// node is available, the searches would likewise flood a proxy that answers in their place.
///
/// A search waits at most `LeaderSearch::long_pause` for the budget, so the bound on retries also grows with the number
/// of waiting operations.
void Session::draw_on_budget(Operation& op, Decision& decision, TimePoint now) {
  if (op.route.wants_leader() && !op.route.searching()) {
    // Without its hint the operation waits for the search, which resumes it as soon as a leader is known.
    if (op.route.hinted() && !budget_.try_take(now)) op.route.forget_hint();
    return;
  }
  const bool ends_round = decision.kind == Decision::Kind::wait && op.route.searching();
  if (decision.kind != Decision::Kind::reroute && !ends_round) return;
  const TimePoint wanted = std::max(decision.until, now);
  const TimePoint latest = std::min(latest_retry(op.request(), now), now + LeaderSearch::long_pause);
  decision.until = budget_.take_or_borrow(wanted, latest, now);
  if (decision.until > wanted) env_.counters.requests.budget_waits.add();
}

/// A read of the lock counts as an attempt of its operation only now that it has failed.
void Session::report_failed_attempt(Operation& op, const CallRecord& call, ErrorCode code, TimePoint now) {
  NodeCounters& counters = *calls_.counters(call.node);
  counters.failures.add();
  if (call.own == CallRecord::Own::none) return observer_.on_attempt_end(op, call, code, now);
  CallRecord attempt = call;
  attempt.number = op.in_flight.count_failed();
  counters.attempts.add();
  observer_.on_attempt(op, attempt, op.take_reason());
  observer_.on_attempt_end(op, attempt, code, now);
}

void Session::end_attempt(Operation& op, const CallRecord& call, const Verdict& verdict, TimePoint now) {
  if (verdict.node_answered) calls_.counters(call.node)->latency.record(now - call.started);
  report_failed_attempt(op, call, verdict.code, now);
  record_attempt(op, call, verdict, now);
}

Decision Session::decide_retry(Operation& op, const CallRecord& call, const Verdict& verdict,
                               std::optional<std::size_t> hint, TimePoint now) {
  FailedAttempt attempt{verdict,   op.request(), env_.options.retry, router_.rounds(), op.stage_effect(),
                        call.node, hint,         call.token};
  attempt.moved = (call.cancelled || verdict.code == ErrorCode::deadline_exceeded) && !verdict.node_answered &&
                  router_.has_moved(op.shard(), call.node);
  attempt.now = now;
  attempt.fraction = env_.random.unit();
  Decision decision = op.retries.after(attempt, op.route);
  decision.reason = hint ? AttemptReason::hint : call.cancelled ? AttemptReason::moved : AttemptReason::retry;
  return decision;
}

void Session::record_attempt(Operation& op, const CallRecord& call, const Verdict& verdict, TimePoint now) {
  Attempt attempt{topology_.cluster().address(call.node), verdict.code,
                  util::one_line(verdict.detail).substr(0, max_detail), now - call.started, verdict.cause};
  std::string leader = verdict.leader;
  if (cluster_state().find(leader) == static_cast<std::int32_t>(call.node)) leader.clear();
  tokens_.redact(leader);
  if (op.route.searching()) search_.record_attempt(op.shard(), attempt, leader);
  op.failures.add(std::move(attempt), leader);
}

/// Updates the node's health and the shard's leader after a failed attempt. `is_final`: there will be no retry.
void Session::learn_from_failure(const Operation& op, const CallRecord& call, const Verdict& verdict,
                                 std::optional<std::size_t> hint, bool is_final, TimePoint now) {
  const std::uint32_t shard = op.shard();
  if (verdict.reconnecting) return calls_.on_dropped(call);
  learn_about_node(call, verdict, now);
  if (op.id() == search_read_ && verdict.code == ErrorCode::permission_denied) topology_.on_search_refused(call.node);
  if (verdict.node_answered) {
    if (verdict.code != ErrorCode::unauthenticated) {
      tokens_.on_accepted(call.token, call.node);
      if (readiness_.on_accepted(call.node)) update_readiness(now);
    }
    on_node_answer(call.node, now);
  } else {
    calls_.on_no_answer(call.node, now);
  }
  switch (verdict.failure) {
    case Failure::not_leader:
      env_.counters.requests.not_leader.add();
      if (!hint) return topology_.forget_leader(shard, call.node, "refusal of", call.started, now);
      env_.counters.requests.hints_followed.add();
      return topology_.on_hint(shard, *hint, call.started, now);
    case Failure::unavailable:
      if (!verdict.node_answered) topology_.forget_leader(shard, call.node, "no connection to", call.started, now);
      return;
    case Failure::ambiguous:
      if (verdict.node_answered) break;
      // After a lost connection the client forgets the leader at once. After a timeout it does so only from the node's
      // second in a row, on any of its shards, so that one slow request does not start a leader search.
      if (verdict.code == ErrorCode::deadline_exceeded) return on_request_timeout(call, now);
      return topology_.forget_leader(shard, call.node, "no answer of", call.started, now);
    case Failure::throttled:
      return;
    case Failure::unknown_level:
      if (!op.retries.every_dialect_refused()) return;
      break;
    case Failure::missing:
      break;
    case Failure::permanent:
      if (!is_final) return;  // the search asks other nodes
      break;
  }
  // After any other failure the node has at least tried to serve the shard. Treat it as the leader, so that the waiting
  // operations send their own requests.
  const Evidence evidence = comes_from_shard(verdict) ? Evidence::proven : Evidence::presumed;
  if (op.route.searching()) topology_.on_leader_answer(shard, call.node, call.started, now, evidence);
}

/// Updates the node's dialect, and whether the shard is open there, after a request that may have been abandoned.
void Session::learn_about_node(const CallRecord& call, const Verdict& verdict, TimePoint now) {
  if (verdict.failure == Failure::unknown_level && !call.has_level_text) calls_.on_dialect_refused(call);
  if (is_of_key(call.method) && comes_from_shard(verdict)) {
    topology_.shard_knowledge().on_answer(call.node, call.shard, call.key, call.started);
    if (verdict.code == ErrorCode::not_leader)
      topology_.shard_knowledge().on_refused(call.node, call.key, call.started, now);
    // A shard that has just been opened is electing its leader, however long the search has lasted before.
    if (call.opens) search_.restart_rounds(call.shard);
  }
  // A restart ends the node's topology stream. Without one, a failed connection is the sign of it.
  const bool connection_failed = verdict.code == ErrorCode::unavailable && !call.cancelled && !verdict.reconnecting;
  if (connection_failed && !streams_.is(call.node, ConnectionState::connected)) on_possible_restart(call.node, now);
}

void Session::on_node_answer(std::size_t node, TimePoint now) {
  calls_.on_answer(node, now);
  streams_.on_answer(node, topology_.cluster().health(node), now);
  topology_.on_answer(node, now);
}

void Session::on_request_timeout(const CallRecord& call, TimePoint now) {
  topology_.shard_knowledge().on_timeout(call.node, call.shard);
  if (calls_.on_timeout(call.node)) topology_.on_no_answer(call.shard, call.node, call.started, now);
}

void Session::retry_at(Operation& op, TimePoint wanted, TimePoint now) {
  if (op.route.searching()) {
    const TimePoint at = search_.end_round(op.shard(), wanted, now, env_.random.unit());
    return pause(op, at, Waits::pause);
  }
  const TimePoint allowed = budget_.take(wanted, latest_retry(op.request(), now), now);
  if (allowed >= op.request().deadline) {
    if (try_await_late_read(op)) return;
    drop_late_read(op, now);
    return fail(op, Ending::attempt_failed, op.retries.last_verdict(), now);
  }
  if (allowed > wanted) env_.counters.requests.budget_waits.add();
  pause(op, allowed, Waits::pause);
}

}  // namespace norikv::core
