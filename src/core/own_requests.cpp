#include "core/own_requests.hpp"

#include <algorithm>
#include <memory>
#include <ranges>
#include <span>
#include <string>
#include <utility>

#include <norikv/routing.hpp>

#include "core/operations/status_policy.hpp"
#include "util/earlier.hpp"

namespace norikv::core {

CallId OwnRequests::send(std::size_t node, const OwnRequest& request, CallRecord::Own purpose, TimePoint now) {
  const TokenCache::Usable* const token = tokens_.enabled() ? tokens_.use(now) : nullptr;
  if (!cluster_.present(node) || (tokens_.enabled() && token == nullptr)) return {};
  Call call;
  call.address = cluster_.address(node);
  call.method = request.method;
  call.payload = std::make_shared<const std::string>(request.encode());
  call.decided = now;

  const ShardKnowledge& shards = cluster_.shard_knowledge();
  const std::uint64_t key = key_hash(request.key);
  CallRecord record{std::nullopt, node, jump_hash(key, shards.total()), call.method, calls_.dialect(node), 0, now};
  Openings::Shards closed;
  if (purpose == CallRecord::Own::opener) closed = shards.may_open(node, record.shard, key);
  record.opens = !closed.empty();
  call.deadline = call.latest = now + (record.opens ? openings_.time_limit() : request.timeout);
  record.own = purpose;
  record.key = key;
  record.has_level_text = true;
  record.bytes = call.payload->size();
  record.deadline = record.latest = call.deadline;
  if (token != nullptr) {
    call.metadata.emplace_back(tokens_.metadata_key(), token->value);
    record.token = token->generation;
  }
  const CallId id = call.id = calls_.add(record, false);
  if (record.opens) {
    openings_.set_shards(id, node, now, std::move(closed));
    openings_.set_timer(id, now);
  }
  if (effect_of(call.method) == Effect::read)
    env_.out.actions.emplace_back(std::move(call));
  else
    delay(std::move(call), record, request.timeout, now);
  return id;
}

/// The server would lose one of two writes that arrive close together. Behind a large write no gap survives a slow
/// link, so this write waits for the large one's answer. That wait is short, because the lock must be renewed in time.
void OwnRequests::delay(Call call, const CallRecord& record, Duration timeout, TimePoint now) {
  const std::uint32_t lane = jump_hash(record.key, cluster_.lane_count());
  const CallId follows = large_write_in_flight(record.node, lane);
  const TimePoint at = follows == CallId{} ? writes_.reserve_gap(lane, now) : now + timeout / 3;
  delayed_writes_.push_back({std::move(call), lane, at, follows});
  start_delayed_writes(now);
}

/// The latest write to this lane that a slow link may still be carrying; `CallId{}` if there is none.
CallId OwnRequests::large_write_in_flight(std::size_t node, std::uint32_t lane) const {
  constexpr std::size_t large = 4096;  // At 128 kbit/s this takes as long as the pause between renewals of the lock.
  for (const CallId id : calls_.ids() | std::views::reverse) {
    const CallRecord& call = calls_.at(id);
    const bool is_large_put = call.method == wire::Method::put && call.bytes >= large;
    if (is_large_put && call.node == node && jump_hash(call.key, cluster_.lane_count()) == lane) return id;
  }
  return {};
}

void OwnRequests::start_delayed_writes(TimePoint now) {
  if (delayed_writes_.empty()) return;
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

void OwnRequests::set_timer(std::optional<TimePoint> next_decision) {
  std::optional<TimePoint> due = next_decision;
  for (const DelayedWrite& write : delayed_writes_) due = util::earlier(due, std::optional{write.at});
  if (due == timer_due_ && (!due || env_.timers.pending(timer_))) return;
  timer_due_ = due;
  env_.timers.cancel(timer_);
  if (due) timer_ = env_.timers.schedule(*due, {TimerKind::own_requests, 0});
}

void OwnRequests::stop() {
  env_.timers.cancel(timer_);
  for (const DelayedWrite& write : std::exchange(delayed_writes_, {})) static_cast<void>(calls_.take(write.call.id));
}

OwnAnswer own_answer_of(const CallRecord& call, const Reply& reply) {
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

}  // namespace norikv::core
