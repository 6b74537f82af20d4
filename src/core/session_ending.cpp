#include <algorithm>
#include <chrono>
#include <utility>

#include "core/session.hpp"
#include "util/text.hpp"

// Ending an operation wherever it waits: releasing what it holds, and building its error.
namespace norikv::core {
namespace {

// A timer that fires this late means that the application has blocked the loop.
constexpr Duration noticeable_delay = std::chrono::milliseconds{100};

/// With a wrong number of shards, writes of one shard collide, and requests go to the leaders of other shards.
bool may_come_from_shard_count(const Operation& op, const Error& error) {
  if (error.code != ErrorCode::deadline_exceeded)
    return error.code == ErrorCode::aborted || error.code == ErrorCode::not_leader;
  return op.writes() || std::ranges::count(error.attempts, ErrorCode::not_leader, &Attempt::outcome) > 0;
}

/// If a search for the leader ran out of time while nodes were refusing, names that, whichever node was asked last.
void explain_no_leader(Error& error) {
  const auto is_latest_refusal = [&](const Attempt& attempt) {
    return attempt.outcome == ErrorCode::not_leader && std::ranges::none_of(error.attempts, [&](const Attempt& later) {
             return &later > &attempt && later.node == attempt.node && later.outcome == ErrorCode::unavailable;
           });
  };
  if (error.code != ErrorCode::not_leader && std::ranges::any_of(error.attempts, is_latest_refusal))
    error.message += "; no node that answers leads the shard";
}

}  // namespace

/// Removes the operation from the leader search, the token waiters and its node's queue.
void Session::stop_waiting(Operation& op) {
  const OpId id = op.id();
  if (op.route.searching()) stop_searching(op);
  if (op.waits() == Waits::leader) search_.leave(op.shard(), id);
  if (op.waits() == Waits::token) token_waiters_.operations.erase(id);
  leave_queue(op);
}

void Session::stop_searching(Operation& op) {
  op.route.stop_search();
  search_.stop(op.shard(), op.id(), op.route.rotation());
}

void Session::leave_queue(Operation& op) {
  if (const std::optional<std::size_t> node = op.leave_queue()) calls_.leave_queue(*node, op.id());
}

/// Abandons the operation's requests, which stay in `Calls` until they complete. A write keeps its place until then.
void Session::abandon_calls(Operation& op, ErrorCode why, TimePoint now) {
  while (op.in_flight.any()) {
    const CallId id = op.in_flight.first();
    const CallRecord& call = calls_.at(id);
    observer_.on_attempt_end(op, call, why, now);
    calls_.counters(call.node)->failures.add();
    const bool holds_place = effect_of(call.method) == Effect::write && op.write.has_place();
    calls_.abandon(id, holds_place ? std::optional{op.request().place()} : std::nullopt);
    op.in_flight.remove(id);
  }
}

void Session::fail(const Operation& op, Error error, TimePoint now) {
  op.write.explain(error);
  if (may_come_from_shard_count(op, error) && topology_.cluster().has_wrong_shard_count()) {
    error.message += "; the server does not have " + std::to_string(env_.options.total_shards) +
                     " shards: correct ClientOptions::total_shards, or use Client::connect";
  }
  finish(op.id(), tl::make_unexpected(std::move(error)), now);
}

/// Ends an operation for a reason other than a reply, wherever it waits.
void Session::fail(OpId id, ErrorCode code, std::string_view why, TimePoint now) {
  Operation* const op = operations_.find(id);
  if (op == nullptr) return;
  std::vector<CallRecord> unanswered;
  for (const CallId call : {op->in_flight.first(), op->in_flight.second()}) {
    if (call == CallId{}) continue;
    unanswered.push_back(calls_.at(call));
    record_attempt(*op, unanswered.back(), code, "no answer yet", now);
  }
  const bool out_of_time = code == ErrorCode::deadline_exceeded;
  // A searcher backs off until its deadline, because a view may still name the leader. Its last failure then explains
  // more than a timeout would.
  const bool tried_all = out_of_time && op->route.searching() && !op->in_flight.any() && op->failures.count() > 0 &&
                         op->waits() != Waits::opening && env_.timers.pending(op->timers.wake);
  Error error = tried_all ? op->last_error() : op->error(code, why);
  // Adds the attempts of the search. If no node was reachable, a timeout becomes `unavailable`.
  if (op->waits() == Waits::leader) search_.explain(op->shard(), error);
  if (out_of_time && (op->waits() == Waits::leader || op->route.searching())) explain_no_leader(error);
  if (out_of_time) explain_opening(op->shard(), error);
  const bool answer_is_late = out_of_time && now - noticeable_delay < op->request().deadline;
  fail(*op, std::move(error), now);
  if (!answer_is_late) return;  // if the loop was blocked, the node may have answered in time
  for (const CallRecord& call : unanswered) {
    calls_.on_no_answer(call.node, now);
    on_request_timeout(call, now);
  }
}

void Session::on_deadline(OpId id, TimePoint now) {
  Operation* const op = operations_.find(id);
  if (op == nullptr) return;
  if (postpone_deadline(op->request(), now)) return set_deadline_timer(*op);
  std::string why = "out of time";
  if (op->waits() == Waits::token && !tokens_.failure().empty()) why += "; " + tokens_.failure();
  if (const Duration late = now - op->request().deadline; late >= noticeable_delay)
    why += "; the event loop was blocked: it noticed this " + util::to_text(late) + " late";
  fail(id, ErrorCode::deadline_exceeded, why, now);
}

}  // namespace norikv::core
