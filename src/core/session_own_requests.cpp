#include <algorithm>
#include <memory>
#include <ranges>
#include <span>
#include <utility>

#include <norikv/routing.hpp>

#include "core/grpc_status.hpp"
#include "core/session.hpp"
#include "util/earlier.hpp"

// Requests for the client's own keys, which the lock for openings, its turn and the measurements of offsets decide on.
// They wait for no lane and no slot, because the operations that fill those may be waiting for them.
namespace norikv::core {
namespace {

OwnAnswer answer_of(const CallRecord& call, const Reply& reply) {
  using Status = OwnAnswer::Status;
  if (reply.status != 0) {
    if (reply.sent == Sent::not_sent) return {Status::unsent};
    const Verdict verdict = classify(reply, call.method);
    if (verdict.failure == Failure::missing) return {Status::ok};
    // A proxy that permits only certain keys may also call the key invalid.
    if (verdict.code == ErrorCode::permission_denied || verdict.code == ErrorCode::invalid_argument)
      return {Status::denied};
    if (comes_from_shard(verdict))
      return {.status = Status::refused, .is_flushing = reply.message.contains(server::text_of_slow_flush)};
    return {verdict.failure == Failure::permanent ? Status::rejected : Status::unreached};
  }
  if (!reply.body) return {};
  wire::Decoded<Success> success = decode_success(call.method, call.shard, std::string{*reply.body});
  if (!success) return {};
  if (call.method == wire::Method::get) return {Status::ok, std::get<std::optional<Entry>>(std::move(*success))};
  return {Status::ok, std::nullopt, std::get<Version>(*success)};
}

/// The latest write to this lane that a slow link may still be carrying; `CallId{}` if there is none.
CallId large_write_in_flight(const Calls& calls, std::size_t node, std::uint32_t lane, std::uint32_t lanes) {
  constexpr std::size_t large = 4096;  // At 128 kbit/s this takes as long as the pause between renewals of the lock.
  for (const CallId id : calls.ids() | std::views::reverse) {
    const CallRecord& call = calls.at(id);
    const bool is_large_put = call.method == wire::Method::put && call.bytes >= large;
    if (is_large_put && call.node == node && jump_hash(call.key, lanes) == lane) return id;
  }
  return {};
}

}  // namespace

/// Returns whether there is more to do for `run`.
bool Session::run_own_requests(TimePoint now) {
  update_opening_wait(now);
  std::optional<TimePoint> wake;
  if (!closing_.has_ended_own_work) {
    for (auto& [index, node] : locks_.nodes()) {
      if (run_lock(index, node, wake, now)) return true;
    }
    while (const std::optional<MeasuredOffsets::Due> due = offsets_.take_due(wake, now))
      offsets_.on_sent(due->place, send_own(due->place.node, due->request, CallRecord::Own::offset, now), now);
  }
  for (const DelayedWrite& write : delayed_writes_) wake = util::earlier(wake, std::optional{write.at});
  if (wake == own_requests_due_ && (!wake || env_.timers.pending(own_requests_timer_))) return false;
  own_requests_due_ = wake;
  env_.timers.cancel(own_requests_timer_);
  if (wake) own_requests_timer_ = env_.timers.schedule(*wake, {TimerKind::own_requests, 0});
  return false;
}

/// `CallId{}` if it can't be sent now.
CallId Session::send_own(std::size_t node, const OwnRequest& request, CallRecord::Own own, TimePoint now) {
  const TokenCache::Usable* const token = tokens_.enabled() ? tokens_.use(now) : nullptr;
  if (!cluster_state().present(node) || (tokens_.enabled() && token == nullptr)) return {};
  Call call;
  call.address = cluster_state().address(node);
  call.method = request.method;
  call.payload = std::make_shared<const std::string>(request.encode());
  call.decided = now;

  const std::uint64_t key = key_hash(request.key);
  CallRecord record{std::nullopt, node, jump_hash(key, total_shards_), call.method, calls_.dialect(node), 0, now};
  Openings::Shards closed;
  if (own == CallRecord::Own::turn) closed = shard_knowledge().may_open(node, record.shard, key);
  record.opens = !closed.empty();
  call.deadline = call.latest = now + (record.opens ? openings_.time_limit() : request.timeout);
  record.own = own;
  record.key = key;
  record.has_level_text = true;
  record.bytes = call.payload->size();
  record.deadline = record.latest = call.deadline;
  if (token != nullptr) attach_token(*token, call, record);
  const CallId id = call.id = calls_.add(record, false);
  if (record.opens) {
    openings_.set_shards(id, node, now, std::move(closed));
    openings_.set_timer(id, now);
  }
  if (effect_of(call.method) == Effect::read) {
    env_.out.actions.emplace_back(std::move(call));
    return id;
  }
  // The server would lose one of two writes that arrive close together. Behind a large write no gap survives a slow
  // link, so this one waits for its answer. That wait is short, because the lock must be renewed in time.
  const std::uint32_t lane = jump_hash(key, lane_count());
  const CallId follows = large_write_in_flight(calls_, node, lane, lane_count());
  const TimePoint at = follows == CallId{} ? writes_.reserve_gap(lane, now) : now + request.timeout / 3;
  delayed_writes_.push_back({std::move(call), lane, at, follows});
  start_delayed_writes(now);
  return id;
}

/// Comes before the user's writes of the same turn, which then wait.
void Session::start_delayed_writes(TimePoint now) {
  for (DelayedWrite& write : delayed_writes_) {
    if (write.follows == CallId{} || calls_.find(write.follows) != nullptr) continue;
    write.follows = {};
    write.at = writes_.reserve_gap(write.lane, now);
  }
  const auto is_delayed = [now](const DelayedWrite& write) { return now < write.at; };
  const auto due = std::stable_partition(delayed_writes_.begin(), delayed_writes_.end(), is_delayed);
  for (DelayedWrite& write : std::span{due, delayed_writes_.end()}) {
    static_cast<void>(writes_.reserve_gap(write.lane, now));
    write.call.decided = now;
    env_.out.actions.emplace_back(std::move(write.call));
  }
  delayed_writes_.erase(due, delayed_writes_.end());
}

/// `op`: the operation that the request has stood in for, if any.
void Session::on_own_reply(Operation* op, const CallRecord& call, Reply& reply, TimePoint now) {
  if (call.own == CallRecord::Own::lock) return on_lock_reply(op, call, reply, now);
  const OwnAnswer answer = answer_of(call, reply);
  learn_from_abandoned_reply(call, reply, now);
  if (call.own == CallRecord::Own::offset) return offsets_.on_answer(reply.id, answer, now);
  if (reply.status == 0) topology_.shard_knowledge().on_served(call.node, call.key, call.started, now);
  OpeningLocks::Node* const node = locks_.find(call.node);
  if (node != nullptr) node->turn.on_answer(call.key, call.cancelled ? std::nullopt : std::optional{answer.status});
}

void Session::on_lock_reply(Operation* op, const CallRecord& call, Reply& reply, TimePoint now) {
  using Status = OwnAnswer::Status;
  OpeningLocks::Node* const node = locks_.find(call.node);
  OwnAnswer answer = answer_of(call, reply);
  // A proxy also sends such a page while it has no route to the node. That is the likelier cause if it has had one.
  const bool is_client_error = reply.http_status / 100 == 4 && reply.http_status != 429;
  if (answer.status == Status::unreached && is_client_error && node != nullptr && !node->lock.was_ever_read())
    answer.status = Status::rejected;
  // The refusal of an earlier token says nothing about the lock, and the waiting operations would carry the new one.
  const bool is_outdated =
      (answer.status == Status::rejected || answer.status == Status::denied) && tokens_.is_replaced(call.token);
  if (is_outdated) answer.status = Status::unsent;
  const std::optional<OpId> id = op != nullptr ? std::optional{op->id()} : std::nullopt;
  // While views arrive, a failure of the lock says nothing about the operation's own key.
  const bool is_silent = reply.status == grpc_status::deadline_exceeded;
  const bool is_unreachable =
      answer.status == Status::unreached && (is_silent || !shard_knowledge().has_view(call.node));
  const bool fails_operation = id && !call.cancelled && (is_unreachable || reply.sent == Sent::not_sent);
  // The proxy may refuse only these requests, whether the node is up or down. So they are a sign of neither.
  const bool may_be_refusal = is_outdated || answer.status == Status::rejected || answer.status == Status::denied ||
                              (answer.status == Status::unreached && call.method != wire::Method::get);
  if (may_be_refusal)
    calls_.on_dropped(call);
  else if (!fails_operation)
    learn_from_abandoned_reply(call, reply, now);
  if (node != nullptr && node->call == reply.id) on_lock_answer(call.node, *node, answer, now);
  op = id ? operations_.find(*id) : nullptr;
  if (op == nullptr) return;
  if (fails_operation) return handle_reply(*op, call, reply, now);
  continue_after_lock_read(*op, call, now);
}

/// Whether the client must still release the lock, or remove a key.
bool Session::has_own_work() const { return !closing_.has_ended_own_work && (locks_.is_busy() || offsets_.is_busy()); }

/// After the last operation of a close. The openings that are not awaited any more are cancelled, which lets the lock
/// go.
void Session::finish_own_work(TimePoint now) {
  // A write in flight, its read-back, the last write and its read-back, at a distance too.
  constexpr Duration longest_time = std::chrono::seconds{1};
  for (const CallId id : openings_.calls()) calls_.cancel(id);
  offsets_.stop();
  if (!has_own_work()) {
    closing_.has_ended_own_work = true;
    env_.timers.cancel(closing_.own_work_timer);
    env_.timers.cancel(own_requests_timer_);
    for (const DelayedWrite& write : std::exchange(delayed_writes_, {})) static_cast<void>(calls_.take(write.call.id));
    outages_.stop_reconnecting();
  } else if (!env_.timers.pending(closing_.own_work_timer)) {
    closing_.own_work_timer = env_.timers.schedule(now + longest_time, {TimerKind::own_work_end, 0});
  }
}

}  // namespace norikv::core
