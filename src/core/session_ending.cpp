#include <algorithm>
#include <ranges>
#include <utility>
#include <vector>

#include "core/session.hpp"

// Ending an operation wherever it waits: releasing what it holds, and collecting the facts for its error.
namespace norikv::core {
namespace {

Ending ending_of(ErrorCode code) {
  return code == ErrorCode::deadline_exceeded ? Ending::out_of_time : Ending::interrupted;
}

bool is_server_silent(const ClusterState& cluster, const Streams& streams, TimePoint now) {
  return std::ranges::all_of(std::views::iota(0UZ, cluster.index_count()), [&](std::size_t node) {
    return !cluster.present(node) || cluster.health(node) == NodeHealth::down || streams.is_overdue(node, now);
  });
}

}  // namespace

/// Ends the operation's own leader search, and its wait for anything else.
void Session::stop_waiting(Operation& op) {
  if (op.route.searching()) stop_searching(op);
  leave_all_queues(op);
}

/// Removes the operation from the waiters for a leader, for a token and for a slot.
void Session::leave_all_queues(Operation& op) {
  if (op.waits() == Waits::leader) search_.leave(op.shard(), op.id());
  if (op.waits() == Waits::token) token_waiters_.erase(op.id());
  leave_slot_queue(op);
}

void Session::stop_searching(Operation& op) {
  op.route.stop_search();
  search_.stop(op.shard(), op.id(), op.route.rotation());
}

void Session::leave_slot_queue(Operation& op) {
  if (const std::optional<std::size_t> node = op.leave_slot_queue()) calls_.leave_slot_queue(*node, op.id());
}

/// Abandons the operation's requests, which stay in `Calls` until they complete. A write keeps its place until then.
void Session::abandon_calls(Operation& op, ErrorCode why, TimePoint now) {
  for (const CallId id : {op.in_flight.late(), op.in_flight.first(), op.in_flight.second()}) {
    if (id == CallId{}) continue;
    const CallRecord& call = calls_.at(id);
    report_failed_attempt(op, call, why, now);
    if (effect_of(call.method) == Effect::write && op.write.has_place()) {
      const Place place = op.request().place();
      calls_.abandon(id, place, why == ErrorCode::cancelled ? answer_due(call, place, now) : std::nullopt);
    } else {
      calls_.abandon(id, std::nullopt);
    }
  }
  op.in_flight.clear();
}

/// Until when the request of a cancelled write is left running; none if its answer is overdue or unlikely. Cancelling
/// the request would not undo the write, and would hold its key for `lane_settle`. The answer frees the key at once.
std::optional<TimePoint> Session::answer_due(const CallRecord& write, const Place& place, TimePoint now) const {
  if (!is_of_key(write.method) || env_.options.writes.lane_settle == Duration{0}) return std::nullopt;
  const Duration usual = capacity_.write_duration(place.lane).value_or(confirmer_.round_trip(write.node));
  const TimePoint due = write.started + usual + server::time_for_a_write;
  if (due <= now || cluster_state().health(write.node) != NodeHealth::up) return std::nullopt;
  return due;
}

/// Collects the facts from all parts. `noticed_late`: the time since the deadline, if that ends the operation.
ErrorFacts Session::facts_of(const Operation& op, Ending ending, const Verdict& verdict, Duration noticed_late,
                             TimePoint now) const {
  // A searcher backs off until its deadline, because a view may still name the leader. Its last failure then explains
  // more than a timeout would.
  const bool tried_all = ending == Ending::out_of_time && op.route.searching() && !op.in_flight.any() &&
                         op.failures.count() > 0 && op.waits() != Waits::opening && env_.timers.pending(op.timers.wake);
  ErrorFacts facts = op.facts(ending, tried_all ? op.retries.last_verdict() : verdict);
  if (facts.awaits_search) search_.add_attempts_to(facts);
  const ClusterState& cluster = topology_.cluster();
  if (const std::optional<std::size_t> node = opening_node(op, now)) {
    facts.opening_node = cluster.address(*node);
    facts.awaits_shard_count =
        shard_knowledge().has_uncertain_openings() && has_only_recent_openings(*node, op.request());
    if (locks_.must_wait(op, *node, now))
      facts.lock =
          locks_.leaves_to_others(*node, op.request().key) ? ErrorFacts::Lock::denied : ErrorFacts::Lock::awaited;
  }
  facts.shard_may_not_exist = shard_knowledge().may_not_exist(op.shard());
  facts.has_given_shards = env_.options.total_shards.has_value();
  if (shard_knowledge().needs_correction() && env_.options.total_shards) facts.wrong_shards = total_shards_;
  facts.lacks_token = !token_waiters_.empty() && facts.phase != Phase::sent;
  const bool is_refused = ending == Ending::attempt_failed && verdict.code == ErrorCode::unauthenticated;
  // An operation can also wait behind another one, such as a search, that has no token or whose token was refused.
  const bool needs_token = op.waits() == Waits::token || facts.lacks_token ||
                           std::ranges::contains(facts.attempts, ErrorCode::unauthenticated, &Attempt::outcome);
  if (is_refused || (ending == Ending::out_of_time && needs_token)) facts.token_failure = tokens_.failure();
  if (has_only_outages() && !outages_.has_any_connection()) {
    Verdict outage = outages_.verdict();
    facts.outage = Obstacle{outage.cause, std::move(outage.detail)};
  }
  facts.may_be_cluster = cluster.may_be_cluster();
  facts.has_only_down_nodes = cluster.count_nodes(NodeHealth::down) == cluster.node_count();
  facts.is_server_silent = is_server_silent(cluster, streams_, now);
  facts.noticed_late = noticed_late;
  facts.write.key_is_busy = op.writes() && is_of_key(op.request().method) && writes_.is_key_busy(op.request().place());
  facts.write.one_at_a_time = env_.options.writes.in_flight_per_shard == 1;
  facts.write.combines = env_.options.writes.combine;
  if (op.writes()) facts.write.timer_lateness = timer_lateness(op.request().place().lane, now);
  return facts;
}

std::optional<ErrorFacts> Session::facts_so_far(OpId id, ErrorCode code, std::string_view why, TimePoint now) {
  const Operation* const op = operations_.find(id);
  if (op == nullptr) return std::nullopt;
  return facts_of(*op, ending_of(code), verdict_of(code, why), Duration{0}, now);
}

std::optional<Error> Session::error_so_far(OpId id, ErrorCode code, std::string_view why, TimePoint now) {
  const std::optional<ErrorFacts> facts = facts_so_far(id, code, why, now);
  if (!facts) return std::nullopt;
  return report_error(*facts);
}

/// A read that may be opening its shard has no failed attempt for minutes, so the nodes' health counts too.
std::optional<Error> Session::present_failure(OpId id, TimePoint now) {
  std::optional<ErrorFacts> facts = facts_so_far(id, ErrorCode::deadline_exceeded, {}, now);
  if (!facts || (facts->attempts.empty() && !facts->has_only_down_nodes)) return std::nullopt;
  return report_present_failure(std::move(*facts));
}

void Session::finish_with_error(const Operation& op, const ErrorFacts& facts, TimePoint now) {
  if (std::optional<Obstacle>* const obstacle = op.request().group.obstacle) *obstacle = obstacle_of(facts);
  // The server is told the deadline too, and its answer can end the operation before the client's timer does.
  const bool is_timeout = facts.ending == Ending::out_of_time || facts.verdict.code == ErrorCode::deadline_exceeded;
  const bool hides_timeout = op.request().has_internal_timeout && is_timeout;
  finish(op.id(), tl::make_unexpected(hides_timeout ? report_present_failure(facts) : report_error(facts)), now);
}

void Session::fail(OpId id, ErrorCode code, std::string_view why, TimePoint now) {
  if (Operation* const op = operations_.find(id)) interrupt(*op, ending_of(code), verdict_of(code, why), now);
}

/// Ends an operation after a reply, or because the queue of its shard refuses it.
void Session::fail(const Operation& op, Ending ending, const Verdict& verdict, TimePoint now) {
  finish_with_error(op, facts_of(op, ending, verdict, Duration{0}, now), now);
}

/// Ends an operation for a reason other than a reply, wherever it waits.
void Session::interrupt(Operation& op, Ending ending, const Verdict& verdict, TimePoint now) {
  const Verdict no_answer = verdict_of(verdict.code, "no answer yet");
  if (op.in_flight.has_late()) record_attempt(op, calls_.at(op.in_flight.late()), no_answer, now);
  std::vector<CallRecord> unanswered;
  for (const CallId call : {op.in_flight.first(), op.in_flight.second()}) {
    if (call == CallId{}) continue;
    unanswered.push_back(calls_.at(call));
    record_attempt(op, unanswered.back(), no_answer, now);
  }
  const bool out_of_time = ending == Ending::out_of_time;
  // The user's deadline can lie any time before the call, so the plain difference could overflow.
  const Duration late = out_of_time ? now - std::max(op.request().deadline, op.request().submitted) : Duration{0};
  const bool answer_is_late = out_of_time && late < noticeable_delay;
  const ErrorFacts facts = facts_of(op, ending, verdict, late, now);
  if (out_of_time) keep_waiting_for_lock(op, now);
  finish_with_error(op, facts, now);
  if (!answer_is_late) return;  // if the loop was blocked, the node may have answered in time
  for (const CallRecord& call : unanswered) {
    calls_.on_no_answer(call.node, now);
    on_request_timeout(call, now);
  }
}

void Session::on_deadline(OpId id, TimePoint now) {
  Operation* const op = operations_.find(id);
  if (op == nullptr) return;
  if (!postpone_deadline(op->request(), now))
    return interrupt(*op, Ending::out_of_time, verdict_of(ErrorCode::deadline_exceeded), now);
  set_deadline_timer(*op);
  if (std::exchange(op->stopped_at_deadline, false) && !will_continue(*op)) operations_.resume(*op);
}

}  // namespace norikv::core
