#include <algorithm>
#include <utility>

#include "core/grpc_status.hpp"
#include "core/operations/success.hpp"
#include "core/session.hpp"
#include "util/text.hpp"

// What an answer means for its operation, and for what is known of the cluster.
namespace norikv::core {
namespace {

// What a read brings back that found nothing.
Success nothing(wire::Method method) {
  if (method == wire::Method::vector_get) return std::optional<std::vector<float>>{};
  return std::optional<Entry>{};
}

}  // namespace

void Session::on_reply(Reply&& reply, TimePoint now) {
  const std::optional<CallRecord> call = calls_.take(reply.id);
  if (!call) return;
  if (reply.status == 0) tokens_.on_accepted(call->token);
  if (reply.status == grpc_status::unauthenticated) tokens_.on_refused(call->token, now, env_.random.unit());
  if (Operation* const op = call->operation ? operations_.find(*call->operation) : nullptr) {
    op->in_flight.remove(reply.id);
    take_reply(*op, *call, reply, now);
  } else {
    take_abandoned(*call, reply, now);
  }
  run(now);
}

/// Nobody waits for this answer. It tells whether its node answers, and what became of a write.
void Session::take_abandoned(const CallRecord& call, Reply& reply, TimePoint now) {
  const Verdict verdict = reply.status == 0 ? Verdict{} : classify(reply, call.method);
  if (reply.status == 0 || verdict.node_answered) {
    on_node_answer(call.node, now);
  } else {
    calls_.on_dropped(call);
  }
  if (effect_of(call.method) == Effect::read) return;
  const bool unknown = reply.status != 0
                           ? verdict.applied_unknown
                           : !reply.body || !decode_success(call.method, call.shard, std::move(*reply.body));
  if (unknown && !writes_.unlimited()) calls_.settle(call.node, now + env_.options.writes.lane_settle);
  if (call.place) leave_place(*call.place, unknown, now);
}

void Session::take_reply(Operation& op, const CallRecord& call, Reply& reply, TimePoint now) {
  op.wait_for(Waits::answer);
  const Effect effect = effect_of(call.method);
  if (reply.status != 0) {
    Verdict verdict = classify(reply, call.method);
    if (tokens_.enabled() && !reply.message.empty()) {
      // Nobody else sees what a server says of a token. All of it is looked at: what is left of one at a cut is
      // unknown.
      tokens_.redact(reply.message);
      verdict.detail = util::one_line(reply.message);
    }
    if (call.cancelled && !verdict.node_answered)
      verdict.detail = "no answer yet, and another node leads the shard now";
    if (verdict.code == ErrorCode::unauthenticated && reply.message.empty())
      verdict.detail = call.token != 0 ? "the server refused the token" : "the server wants a token, and none was sent";
    if (verdict.failure == Failure::missing) return on_success(op, call, nothing(call.method), now);
    return on_failure(op, call, verdict, reply.metadata, now);
  }
  if (!reply.body) return on_failure(op, call, malformed("the reply has no message", effect), reply.metadata, now);
  wire::Decoded<Success> success = decode_success(call.method, call.shard, std::move(*reply.body));
  if (!success) return on_failure(op, call, malformed(std::move(success.error()), effect), reply.metadata, now);
  on_success(op, call, std::move(*success), now);
}

void Session::on_success(Operation& op, const CallRecord& call, Success&& success, TimePoint now) {
  const std::uint32_t shard = op.shard();
  calls_.counters(call.node)->latency.record(now - call.started);
  observer_.on_attempt_end(op, call, std::nullopt, now);
  stop_waiting(op);  // a second request of it may have waited for a slot
  const Version* const version = std::get_if<Version>(&success);
  if (effect_of(call.method) == Effect::write) op.write.on_known_outcome();
  if (version != nullptr) {
    writes_.observe(op.request().place().lane, now - call.started);
    topology_.on_written(shard, call.node, now);
  }
  budget_.on_success(now);
  on_node_answer(call.node, now);
  if (op.request().proves_leader()) topology_.on_leader_answer(shard, call.node, call.started, now);
  if (op.stage() != Stage::request)
    return on_key_read(op, call, std::get<std::optional<Entry>>(std::move(success)), now);
  if (version != nullptr) return on_acknowledged(op, call, *version, now);
  finish(op.id(), std::move(success), now);
}

void Session::on_failure(Operation& op, const CallRecord& call, const Verdict& verdict, const Metadata& metadata,
                         TimePoint now) {
  using Kind = Decision::Kind;
  NodeCounters& counters = *calls_.counters(call.node);
  counters.failures.add();
  if (verdict.node_answered) counters.latency.record(now - call.started);
  observer_.on_attempt_end(op, call, verdict.code, now);
  record_attempt(op, call, verdict.code, util::one_line(verdict.detail), now);

  const std::optional<std::size_t> hint = router_.usable_hint(op, call, verdict, metadata);
  FailedAttempt attempt{verdict,   op.request(), env_.options.retry, router_.rounds(), op.effect(),
                        call.node, hint,         call.token};
  attempt.moved = (call.cancelled || verdict.code == ErrorCode::deadline_exceeded) && !verdict.node_answered &&
                  router_.has_moved(op.shard(), call.node);
  attempt.now = now;
  attempt.fraction = env_.random.unit();
  const Decision decision = op.writes() ? on_stage_failed(op, attempt) : op.retries.after(attempt, op.route);
  // With another request in flight there is no retry: the operation waits for that one.
  if (decision.kind != Kind::finish && (op.route.searching() || !op.in_flight.any())) {
    const bool starts_read_back = attempt.effect == Effect::write && op.stage() == Stage::read_back;
    if (!starts_read_back)
      op.set_reason(hint ? AttemptReason::hint : call.cancelled ? AttemptReason::moved : AttemptReason::retry);
    observer_.on_retry(op, call, verdict, decision, now);
  }
  if (verdict.failure == Failure::unknown_level && !op.request().consistency_text) calls_.on_dialect_refused(call);
  if (!verdict.node_answered) calls_.on_no_answer(call.node, now);

  learn_from_failure(op, call, verdict, hint, decision.kind == Kind::finish, now);
  // A node that has tried to serve the shard leads it: there is nothing to search for any more.
  if (op.route.searching() && !op.is_probe() && topology_.cluster().leader_is_confirmed(op.shard())) stop_searching(op);
  carry_out(op, call, decision, now);
}

void Session::record_attempt(Operation& op, const CallRecord& call, ErrorCode code, std::string_view detail,
                             TimePoint now) {
  Attempt attempt{topology_.cluster().address(call.node), code, std::string{detail.substr(0, max_detail)},
                  now - call.started};
  if (op.route.searching()) search_.record_attempt(op.shard(), attempt);
  op.failures.add(std::move(attempt));
}

/// What a failed attempt says of its node and of the shard's leader. `is_over`: it ends the operation.
void Session::learn_from_failure(const Operation& op, const CallRecord& call, const Verdict& verdict,
                                 std::optional<std::size_t> hint, bool is_over, TimePoint now) {
  const std::uint32_t shard = op.shard();
  if (verdict.node_answered) {
    if (verdict.code != ErrorCode::unauthenticated) tokens_.on_accepted(call.token);
    on_node_answer(call.node, now);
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
      // A lost connection says so at once; silence only the second time.
      if (verdict.code == ErrorCode::deadline_exceeded) return on_silence(call, now);
      return topology_.forget_leader(shard, call.node, "no answer of", call.started, now);
    case Failure::throttled:
      return;
    case Failure::unknown_level:
      if (!op.retries.every_dialect_refused()) return;
      break;
    case Failure::missing:
      break;
    case Failure::permanent:
      if (!is_over) return;  // the search asks other nodes
      break;
  }
  // A node that fails a search in any other way has at least tried to serve the shard: let those who wait ask it
  // themselves.
  if (op.route.searching()) topology_.on_leader_answer(shard, call.node, call.started, now);
}

void Session::on_node_answer(std::size_t node, TimePoint now) {
  calls_.on_answer(node, now);
  streams_.on_answer(node, now);
  topology_.on_answer(node);
}

void Session::on_silence(const CallRecord& call, TimePoint now) {
  if (calls_.on_timeout(call.node)) topology_.forget_leader(call.shard, call.node, "no answer of", call.started, now);
}

void Session::carry_out(Operation& op, const CallRecord& call, const Decision& decision, TimePoint now) {
  // Another request of it is on the wire, and brings the answer; a search goes on beside it, and so does a request
  // whose level has another name there.
  const bool goes_on = op.route.searching() || decision.kind == Decision::Kind::repeat;
  if (op.in_flight.any() && (!goes_on || decision.kind == Decision::Kind::finish)) return schedule_second(op, now);
  switch (decision.kind) {
    case Decision::Kind::reroute:
      return operations_.resume(op);
    case Decision::Kind::repeat:
      // The node may have been removed while it was asked.
      return topology_.cluster().present(call.node) ? send(op, call.node, now) : operations_.resume(op);
    case Decision::Kind::wait:
      return retry_at(op, decision.until, now);
    case Decision::Kind::read_again:
      return begin_stages(op, now);
    case Decision::Kind::finish:
      if (op.stage() == Stage::read_back) return on_read_back_failed(op, now);
      if (op.reads_for_write()) return on_first_read_failed(op, now);
      return fail(op, op.last_error(), now);
  }
}

void Session::retry_at(Operation& op, TimePoint wanted, TimePoint now) {
  if (op.route.searching()) {
    const TimePoint at = search_.end_round(op.shard(), wanted, now, env_.random.unit());
    return pause(op, at, Waits::pause);
  }
  // Without a token of the budget it goes after half of the time that is left, but not again and again as its deadline
  // comes near.
  const TimePoint deadline = op.request().deadline;
  const Duration patience = std::max((deadline - now) / 2, (deadline - op.request().submitted) / 16);
  const TimePoint allowed = budget_.take(wanted, std::min(now + patience, deadline), now);
  if (allowed >= deadline) return fail(op, op.last_error(), now);
  if (allowed > wanted) env_.counters.requests.budget_waits.add();
  pause(op, allowed, Waits::pause);
}

}  // namespace norikv::core
