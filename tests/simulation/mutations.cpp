#include <algorithm>
#include <chrono>
#include <memory>
#include <optional>
#include <utility>

#include "core/grpc_status.hpp"
#include "simulation/codec.hpp"
#include "simulation/mutation.hpp"
#include "wire/wire.hpp"

namespace norikv::simulation {
namespace {

using namespace std::chrono_literals;
using namespace core::grpc_status;
using core::Sent;
using Class = Meaning::Class;

constexpr std::size_t any_number = 1'000'000;

/// Changes what a put or a remove asks for.
template <class Change>
void rewrite(core::Call& call, Change change) {
  if (call.method != wire::Method::put && call.method != wire::Method::remove) return;
  testing::Write write = decode_request(call.method, *call.payload + call.suffix).value().write;
  change(write);
  std::string bytes = call.method == wire::Method::put
                          ? wire::encode(wire::PutRequest{write.key, write.value, wire::ttl_in_milliseconds(write.ttl),
                                                          write.idempotency_key, write.if_match})
                          : wire::encode(wire::RemoveRequest{write.key, write.idempotency_key, write.if_match});
  call.payload = std::make_shared<const std::string>(std::move(bytes));
  call.suffix = write.if_absent ? wire::if_absent_field : "";
}

std::string other_node(const core::Call& call, const Mutant& mutant) {
  return address_of_node((node_of_address(call.address).value() + 1) % mutant.scenario().cluster.nodes);
}

/// Replaces the reply with this error status.
void fail(core::Reply& reply, Code status) { reply = {reply.id, status, "Changed", Sent::unknown, {}, {}}; }

bool opens(const core::Call& call) { return call.deadline - call.decided >= 15min; }

/// The read that preceded the operation's latest write; null if there is none.
const ObservedRequest* first_read(const OperationRecord& operation) {
  const ObservedRequest* const write = operation.latest_write();
  return write == nullptr ? nullptr : operation.read_before(write->sent);
}

/// A pending write that is stored, and whose read-back at a new leader has found the value before it; or null.
const OperationRecord* read_stale_value(const Policy& policy) {
  for (const std::uint64_t number : policy.pending_operations()) {
    const OperationRecord& operation = policy.operations()[number];
    const ObservedRequest* const look = first_read(operation);
    if (look == nullptr || operation.applied() == 0) continue;
    const AttemptRecord& read = operation.attempts.back();
    if (read.reads_back && read.succeeded() && read.node != operation.latest_write()->node &&
        read.value == look->value && read.value != operation.value)
      return &operation;
  }
  return nullptr;
}

bool has_failed(const core::Completion& end, ErrorCode code) {
  return !end.outcome && end.outcome.error().code == code;
}

bool reports_overwrite(const core::Completion& end) {
  return has_failed(end, ErrorCode::precondition_failed) && end.outcome.error().cause == ErrorCause::concurrent_write;
}

bool reports_restore(const core::Completion& end) {
  return reports_overwrite(end) && end.outcome.error().message.contains("the other value is back");
}

/// Turns the error of a put or a remove into a success.
void succeed(core::Completion& end) {
  if (std::holds_alternative<PutCallback>(end.callback) || std::holds_alternative<RemoveCallback>(end.callback))
    end.outcome = Version{};
}

/// Whether the action is a read beside a write request, which is in flight or among the earlier actions.
bool is_recheck(const Mutation::Actions& actions, std::size_t index, const Policy& policy) {
  const auto* const read = std::get_if<core::Call>(&actions[index]);
  const std::optional<std::uint64_t> number = read == nullptr ? std::nullopt : traced_in(read->metadata);
  if (!number || writes(read->method)) return false;
  return policy.operation(*number).is_writing() ||
         std::ranges::any_of(std::span{actions}.first(index), [&](const core::Action& action) {
           const auto* const call = std::get_if<core::Call>(&action);
           return call != nullptr && writes(call->method) && traced_in(call->metadata) == number;
         });
}

bool is_correction(const Mutation::Actions& actions, std::size_t index, const Policy& policy) {
  const auto* const write = std::get_if<core::Call>(&actions[index]);
  const std::optional<std::uint64_t> number = write == nullptr ? std::nullopt : traced_in(write->metadata);
  return number && writes(write->method) && policy.operation(*number).is_writing();
}

// The checks never see the chosen requests, and the session takes them for refused.
void refuse_calls(Mutation::Actions& actions, Mutant& mutant, decltype(is_recheck)& is_chosen) {
  for (std::size_t i = 0; i < actions.size(); ++i) {
    if (!is_chosen(actions, i, mutant.policy())) continue;
    const core::Call call = std::get<core::Call>(actions[i]);
    actions.erase(actions.begin() + static_cast<std::ptrdiff_t>(i--));
    mutant.session().on_reply({call.id, unimplemented, "Changed", Sent::unknown, {}, {}}, call.decided);
    for (core::Action& next : mutant.session().take_actions()) actions.push_back(std::move(next));
  }
}

constexpr Mutation all[] = {
    // --- Results and callbacks.
    {"a callback is dropped", "completion",
     [](core::Completion& end, Mutant& mutant) {
       if (mutant.chance(0.05)) end.callback = {};
     }},
    {"a callback is called twice", "completion",
     [](core::Completion& end, Mutant& mutant) {
       if (mutant.chance(0.05)) core::invoke_callback(end.callback, core::Outcome{end.outcome});
     }},
    {"a read returns another value", "completion",
     [](core::Success& success) {
       auto* const found = std::get_if<std::optional<Entry>>(&success);
       if (found != nullptr && *found) (*found)->value = "other";
     }},
    {"a wait for nodes never ends", "completion",
     [](core::Delivery& delivery) {
       if (std::holds_alternative<core::ReadyResult>(delivery)) delivery = core::Deferred{[] {}};
     }},
    {"an operation that is cancelled continues", "completion", [](core::OpId& operation) { operation = {}; }},
    {"a failed attempt is not counted", "errors",
     [](Error& error) { error.attempts_made -= std::min(error.attempts_made, 1u); }},
    {"an error says that a write was not applied, and it may have been", "outcome of writes",
     [](Error& error) { error.maybe_applied = false; }},
    {"an error says that a write may have been applied, and it was not", "outcome of writes",
     [](Error& error) { error.maybe_applied = true; }},
    {"a failed condition is certain even after an unknown outcome", "outcome of writes",
     [](Error& error) { error.maybe_applied = error.maybe_applied && error.code != ErrorCode::precondition_failed; }},
    {"a drain is forgotten", "drain",
     [](core::Delivery& delivery) {
       if (std::holds_alternative<core::Deferred>(delivery)) delivery = core::Deferred{[] {}};
     }},
    {"a drain overtakes the operation before it", "drain",
     [](core::Delivery& delivery, Mutant& mutant) {
       auto& next = mutant.session().deliveries();
       const bool operation = std::holds_alternative<core::Completion>(delivery);
       if (operation && !next.empty() && std::holds_alternative<core::Deferred>(next.front()))
         std::swap(delivery, next.front());
     }},
    {"operations end as cancelled when the client is closed", "close",
     [](Error& error) {
       if (error.code == ErrorCode::closed) error.code = ErrorCode::cancelled;
     }},

    // --- Limits.
    {"an operation that has ended is still counted", "admission", [](core::Completion& end) { end.ticket.reset(); }},
    {"the client accepts any number of operations", "admission",
     [](ClientOptions& options) { options.limits.operations = any_number; }},
    {"any number of operations wait for a node", "admission",
     [](ClientOptions& options) { options.limits.queued_per_node = any_number; }},
    {"any number of writes wait for their shard", "admission",
     [](ClientOptions& options) { options.writes.queued_per_shard = any_number; }},
    {"a node gets one request too many", "node limits",
     [](ClientOptions& options) { ++options.limits.in_flight_per_node; }},

    // --- Deadlines.
    {"an operation has 300 ms more than its timeout", "deadline",
     [](core::Request& request) { request.deadline += 300ms; }},
    {"an attempt is not limited by attempt_timeout", "deadline",
     [](ClientOptions& options) { options.retry.attempt_timeout = 24h; }},

    // --- The order of writes.
    {"a shard has one write too many in flight", "write queue",
     [](ClientOptions& options) {
       if (options.writes.in_flight_per_shard > 0) ++options.writes.in_flight_per_shard;
     }},
    {"writes of one key are queued as those of different keys", "write queue",
     [](core::Request& request) { request.key += std::to_underlying(request.id); }},
    {"writes overtake each other on their way to the client's loop", "write queue",
     [](Delay& delay, Mutant& mutant) {
       if (mutant.chance(0.2)) delay.time = 1ms;
     }},
    {"a write follows one with an unknown outcome at once", "lane_settle",
     [](ClientOptions& options) { options.writes.lane_settle = {}; }},
    {"a write follows a cancelled one at once", "lane_settle",
     [](Incoming& answer) {
       if (answer.attempt.given_up && answer.reply.status == cancelled) answer.reply.sent = Sent::refused_unprocessed;
     }},
    {"writes are not spaced", "spacing", [](ClientOptions& options) { options.writes.spacing = {}; }},

    // --- Which writes are stored.
    {"writes are not confirmed", "confirmation",
     [](ClientOptions& options) { options.writes.confirm = Confirm::never; }},
    {"the acknowledgements of a server that loses writes count", "confirmation",
     [](Incoming& answer) {
       const AttemptRecord& write = answer.attempt;
       if (!write.is_write() || !write.version || write.version->term != 0 || answer.operation.is_vector()) return;
       const Version version{1, write.version->index};
       answer.reply.body =
           write.method == wire::Method::put ? encode_put_response(version) : encode_remove_response(version);
     }},
    {"a write that took effect is repeated", "confirmation",
     [](Incoming& answer) {
       const ObservedRequest* const look = first_read(answer.operation);
       if (!answer.attempt.reads_back || !answer.attempt.succeeded() || look == nullptr) return;
       std::optional<Entry> before;
       if (look->value != missing) before = Entry{text_of(look->value), *look->version};
       answer.reply.status = ok;
       answer.reply.body = encode_get_response(before);
     }},
    {"a lost write is treated as stored", "confirmation",
     [](Incoming& answer) {
       const AttemptRecord* const write = answer.operation.last_write();
       if (!answer.attempt.reads_back || !answer.attempt.succeeded() || write->value == missing || !write->version) return;
       answer.reply.status = ok;
       answer.reply.body = encode_get_response(Entry{text_of(write->value), *write->version});
     }},
    {"keys are treated as unreadable", "confirmation",
     [](Incoming& answer) {
       if (answer.attempt.reads_back && answer.attempt.succeeded()) fail(answer.reply, permission_denied);
     }},
    {"a replaced write that is not sent again succeeds", "confirmation",
     [](core::Completion& end) {
       if (has_failed(end, ErrorCode::aborted) && end.outcome.error().cause == ErrorCause::concurrent_write) succeed(end);
     }},
    {"a write succeeds if its read-back is denied", "confirmation",
     [](core::Completion& end) {
       if (!has_failed(end, ErrorCode::permission_denied)) return;
       if (end.outcome.error().message.contains("was acknowledged")) succeed(end);
     }},
    {"every acknowledgement of a vector write counts", "confirmation",
     [](Incoming& answer, Mutant& mutant) {
       const bool is_acknowledged = answer.attempt.is_write() && answer.attempt.succeeded();
       if (answer.operation.is_vector() && is_acknowledged && !mutant.scenario().dialects.says_it_keeps_vectors)
         answer.reply.body->append(wire::keeps_writes_field);
     }},
    {"a write is sent although its first read is denied", "confirmation",
     [](Incoming& answer, Mutant& mutant) {
       // A plain write goes on without a first read that the node has failed for another reason.
       const OperationRecord& write = answer.operation;
       const bool is_first_read = write.is_write() && !write.has_condition() && write.last_write() == nullptr;
       if (!is_first_read || answer.reply.status != permission_denied || !mutant.scenario().must_confirm()) return;
       fail(answer.reply, data_loss);
     }},
    {"an unconfirmed write is blamed on another client", "confirmation",
     [](Error& error) {
       if (error.cause == ErrorCause::write_unconfirmed) error.cause = ErrorCause::concurrent_write;
     }},
    {"lost writes are not reported", "collision warnings",
     [](core::Delivery& delivery) {
       if (std::holds_alternative<WarningEvent>(delivery)) delivery = core::Deferred{[] {}};
     }},
    {"writes are reported as lost that are not", "collision warnings",
     [](core::Completion&, Mutant& mutant) {
       if (mutant.chance(0.05)) mutant.session().deliveries().emplace_back(WarningEvent{});
     }},
    {"all writes are sent under one idempotency key", "confirmation",
     [](Transmitted& request) {
       rewrite(request.call, [](testing::Write& write) { write.idempotency_key = "one"; });
     }},
    {"repeated writes are sent without their idempotency key", "idempotency keys",
     [](Transmitted& request) {
       rewrite(request.call, [](testing::Write& write) { write.idempotency_key.clear(); });
     }},
    {"values have no time to live", "time to live",
     [](Outgoing& request) {
       rewrite(request.call, [](testing::Write& write) { write.ttl.reset(); });
     }},

    // --- Conditional writes and updates.
    {"a condition is not sent", "conditions",
     [](Outgoing& request) {
       rewrite(request.call, [](testing::Write& write) { write.if_match.reset(); });
     }},
    {"a key that must be missing is not read first", "conditions",
     [](core::Request& request) {
       if (request.conditional && request.conditional->kind == core::Conditional::Kind::absent)
         request.conditional.reset();
     }},
    {"a condition is not rechecked", "conditions",
     [](Mutation::Actions& actions, Mutant& mutant) { refuse_calls(actions, mutant, is_recheck); }},
    {"a conditional write succeeds whatever its rechecks have found", "conditions",
     [](core::Completion& end) {
       if (reports_overwrite(end) && !reports_restore(end)) succeed(end);
     }},
    {"a put succeeds although it has restored the other value", "conditions",
     [](core::Completion& end) {
       if (reports_restore(end)) succeed(end);
     }},
    {"a conditional write is not corrected", "conditions",
     [](Mutation::Actions& actions, Mutant& mutant) { refuse_calls(actions, mutant, is_correction); }},
    {"a correction has no condition", "conditions",
     [](Outgoing& request) {
       if (request.operation.is_writing()) rewrite(request.call, [](testing::Write& write) { write.if_match.reset(); });
     }},
    {"a correction applies an update to its own value", "conditions",
     [](core::Decide& decide, Mutant& mutant) {
       if (!decide.corrects) return;
       const auto& operations = mutant.policy().operations();
       decide.found->value = text_of(std::ranges::find(operations, decide.operation, &OperationRecord::id)->value);
     }},
    {"a put that needs its key missing does not tell the server", "conditions",
     [](Transmitted& request) {
       rewrite(request.call, [](testing::Write& write) { write.if_absent = false; });
     }},
    {"an update's function runs once too often", "updates",
     [](core::Request& request) {
       if (request.conditional) ++request.conditional->max_rounds;
     }},
    {"an update's function is told that its key is missing", "updates",
     [](core::Decide& decide) { decide.found.reset(); }},

    // --- Idempotency keys.
    {"a write has lost its idempotency key", "idempotency keys",
     [](Outgoing& request) {
       rewrite(request.call, [](testing::Write& write) { write.idempotency_key.clear(); });
     }},
    {"a write is repeated under another idempotency key", "idempotency keys",
     [](Outgoing& request) {
       const std::string attempt = std::to_string(request.operation.attempts.size());
       if (!request.operation.has_idempotency_key) return;
       rewrite(request.call, [&](testing::Write& write) { write.idempotency_key += attempt; });
     }},
    {"a lost write is repeated under its old idempotency key", "idempotency keys",
     [](Outgoing& request) {
       const AttemptRecord* const earlier = request.operation.last_write();
       if (earlier == nullptr) return;
       rewrite(request.call, [&](testing::Write& write) { write.idempotency_key = earlier->idempotency_key; });
     }},
    {"a write is repeated at a node that can't know its idempotency key", "idempotency keys",
     [](Outgoing& request, Mutant& mutant) {
       const AttemptRecord* const earlier = request.operation.last_write();
       if (writes(request.call.method) && earlier != nullptr && earlier->unanswered())
         request.call.address = other_node(request.call, mutant);
     }},

    // --- What an answer means.
    {"a request that was sent is treated as not sent", "was it sent",
     [](Incoming& answer) {
       if (answer.attempt.meaning.code == ErrorCode::unavailable) answer.reply.sent = Sent::not_sent;
     }},
    {"a request that was not sent is treated as sent", "was it sent",
     [](Incoming& answer) { answer.reply.sent = Sent::unknown; }},
    {"every plain write is repeatable", "retries: unknown outcome", [](core::Request& request) { request.may_apply_twice = request.is_plain_write(); }},
    {"no write is repeatable", "retries: unknown outcome", [](core::Request& request) { request.may_apply_twice = false; }},
    {"a write without idempotency key is treated like one that has it", "retries: unknown outcome",
     [](core::Request& request) { request.has_idempotency_key = true; }},
    {"a request that was not sent is not repeated", "retries: not sent",
     [](Incoming& answer) {
       if (answer.reply.sent != Sent::unknown) fail(answer.reply, unimplemented);
     }},
    {"an operation gives up when a server is busy", "retries: busy server",
     [](ClientOptions& options) { options.retry.throttled = {24h, 24h}; }},
    {"a server's pushback time is ignored", "retries: busy server",
     [](Incoming& answer) {
       std::erase_if(answer.reply.metadata, [](const auto& entry) { return entry.first == "grpc-retry-pushback-ms"; });
     }},
    {"a final refusal is followed by a retry", "retries: refusals",
     [](Incoming& answer) {
       if (answer.reply.status == out_of_range) answer.reply.sent = Sent::refused_unprocessed;
     }},
    {"NOT_LEADER ends an operation", "retries: NOT_LEADER",
     [](Incoming& answer) {
       if (answer.attempt.meaning.kind == Class::not_leader) fail(answer.reply, failed_precondition);
     }},
    {"RESOURCE_EXHAUSTED is reported as out of range", "statuses",
     [](Incoming& answer) {
       if (answer.reply.status == resource_exhausted) answer.reply.status = out_of_range;
     }},
    {"a reply that does not parse is a missing key", "statuses",
     [](Incoming& answer) {
       if (answer.operation.method == wire::Method::get && answer.reply.status == ok && !answer.attempt.succeeded())
         answer.reply.body = "";
     }},
    {"the other names of consistency levels are not tried", "names of consistency levels",
     [](Incoming& answer) {
       if (answer.attempt.meaning.kind == Class::unknown_level) fail(answer.reply, invalid_argument);
     }},
    {"consistency levels have one name only", "names of consistency levels",
     [](Outgoing& request) {
       if (request.call.method == wire::Method::get) request.call.suffix = wire::encode_consistency("strong");
     }},
    {"retries follow without back-off", "back-off",
     [](ClientOptions& options) {
       const Backoff none{1us, 1us};
       options.retry.not_leader = options.retry.unavailable = options.retry.ambiguous = options.retry.throttled = none;
     }},
    {"the rate of retries is not limited", "retry budget",
     [](ClientOptions& options) {
       options.retry.budget.per_second = 0;
       // Short pauses produce many retries.
       const Backoff brief{5ms, 5ms};
       options.retry.unavailable = options.retry.ambiguous = options.retry.throttled = brief;
       options.retry.attempt_timeout = std::min<Duration>(options.retry.attempt_timeout, 150ms);
     }},
    {"any number of requests try a node that does not answer", "circuit breaker",
     [](ClientOptions& options) { options.retry.breaker.failures = 0; }},

    // --- Proxies and deposed leaders.
    {"REFUSED_STREAM proves that a request was not forwarded", "proxies",
     [](Incoming& answer) {
       if (answer.reply.message == "REFUSED_STREAM") answer.reply.sent = Sent::refused_unprocessed;
     }},
    {"a proxy's 404 to a write is the node's answer", "proxies",
     [](Incoming& answer) {
       if (answer.attempt.is_write() && answer.reply.http_status == 404) answer.reply.http_status = 0;
     }},
    {"a proxy's answer to a read is the node's", "proxies",
     [](Incoming& answer) {
       if (!answer.attempt.is_write()) answer.reply.http_status = 0;
     }},
    {"a proxy's 429 is a lost connection", "proxies",
     [](Incoming& answer) {
       if (answer.reply.http_status == 429) answer.reply.http_status = 0;
     }},
    {"a write that was stored and then refused counts as not applied", "deposed leaders",
     [](Incoming& answer) {
       if (answer.attempt.meaning.may_follow_append && answer.attempt.server->applied > 0)
         answer.reply.message = testing::not_leader_for_condition().text;
     }},
    {"the old value at a new leader proves that a write was not applied", "deposed leaders",
     [](core::Completion& end, Mutant& mutant) {
       if (!end.outcome && end.outcome.error().code == ErrorCode::aborted && read_stale_value(mutant.policy()) != nullptr)
         end.outcome.error().maybe_applied = false;
     }},
    {"the old value at a new leader makes the client repeat a write", "deposed leaders",
     [](Mutation::Actions& actions, Mutant& mutant) {
       const OperationRecord* const operation = read_stale_value(mutant.policy());
       if (operation == nullptr || operation->looks != Looks::never || mutant.scenario().options.tokens.source) return;
       core::Call again;
       again.id = core::CallId{any_number};
       again.address = address_of_node(operation->attempts.back().node);
       again.method = operation->method;
       again.payload = operation->payload;
       again.deadline = operation->deadline;
       again.metadata = {{"traceparent", trace_of(operation->number)}};
       if (!operation->has_idempotency_key) actions.insert(actions.begin(), std::move(again));
     }},

    // --- Shards that are closed, or drop writes.
    {"an opening is limited by attempt_timeout", "openings",
     [](Outgoing& request, Mutant& mutant) {
       if (opens(request.call)) request.call.deadline = request.call.decided + mutant.options().retry.attempt_timeout;
     }},
    {"the transport ends an opening after attempt_timeout", "openings",
     [](Transmitted& request, Mutant& mutant) {
       if (opens(request.call)) request.call.deadline = request.call.decided + mutant.options().retry.attempt_timeout;
     }},
    {"an opening is cancelled with its operation", "openings",
     [](Mutation::Actions& actions, Mutant& mutant) {
       for (const OperationRecord& operation : mutant.policy().operations()) {
         if (operation.pending() || operation.attempts.empty()) continue;
         const AttemptRecord& last = operation.attempts.back();
         if (last.runs_on && !last.ended && !last.given_up) actions.emplace_back(core::CancelCall{last.call});
       }
     }},
    {"a shard is opened by two requests at once", "openings",
     [](Mutation::Actions& actions) {
       const auto* const call = actions.empty() ? nullptr : std::get_if<core::Call>(&actions.back());
       if (call == nullptr || !opens(*call)) return;
       core::Call second = *call;
       second.id = core::CallId{any_number};
       actions.emplace_back(std::move(second));
     }},
    {"shards stay open when a connection fails", "openings",
     [](Incoming& answer) {
       if (answer.reply.sent == Sent::not_sent && answer.operation.shard != 0) answer.reply.sent = Sent::refused_unprocessed;
     }},
    {"a shard is said to drop writes after three losses that were not in a row", "dropped writes",
     [](core::Completion&, Mutant& mutant) {
       std::ptrdiff_t losses = 0;
       for (const OperationRecord& operation : mutant.policy().operations()) {
         const auto is_lost = [&](const ObservedRequest& each) { return each.is_write() && operation.discarded(each); };
         if (operation.shard == 0) losses += std::ranges::count_if(operation.requests, is_lost);
       }
       if (losses < 3 || mutant.scenario().faults.dropping_shard) return;
       WarningEvent warning;
       warning.kind = WarningKind::writes_dropped;
       warning.shard = 0;
       mutant.session().deliveries().emplace_back(std::move(warning));
     }},

    // --- Leaders and nodes.
    {"a request does not go to the known leader", "routing",
     [](Outgoing& request, Mutant& mutant) {
       const std::int32_t leader = believed_leader(*mutant.session().cluster(), request.operation.shard);
       if (leader >= 0 && request.call.address == address_of_node(static_cast<std::size_t>(leader)))
         request.call.address = other_node(request.call, mutant);
     }},
    {"a request names another key", "routing",
     [](Outgoing& request) {
       rewrite(request.call, [](testing::Write& write) { write.key += "x"; });
     }},
    {"a read asks for a weaker consistency", "routing",
     [](core::Request& request) { request.consistency = Consistency::stale; }},
    {"each read searches for the leader itself", "leader search",
     [](core::Request& request, Mutant& mutant) {
       const Scenario& scenario = mutant.scenario();
       if (!core::needs_leader(request.consistency) || scenario.dialects.sdk_levels) return;
       if (scenario.options.connection.watch_topology) return;  // with views, a stale read goes to a replica
       request.consistency = Consistency::stale;
       request.consistency_text = "strong";
     }},
    {"a search asks a second node at once", "leader search",
     [](ClientOptions& options) { options.retry.join_probe_after = 1ms; }},
    {"a stale read is hedged at once", "hedging", [](ClientOptions& options) { options.retry.hedge_after = 1ms; }},
    {"hints are followed without end", "hints",
     [](ClientOptions& options) {
       options.retry.max_hint_hops = any_number;
       options.connection.watch_topology = false;  // so that hints are needed
     }},
    {"a hint leads back to the node that refused", "hints",
     [](Outgoing& request) {
       if (request.operation.attempts.empty()) return;
       const AttemptRecord& last = request.operation.attempts.back();
       if (last.ended == request.call.decided && !last.meaning.leader.empty())
         request.call.address = address_of_node(last.node);
     }},
    {"a read waits for the former leader of its shard", "moved leaders",
     [](ClientOptions& options) { options.retry.moved_patience = 24h; }},
    {"a node that was removed is asked", "set_nodes",
     [](Outgoing& request, Mutant& mutant) {
       for (std::size_t node = 0; node < mutant.scenario().cluster.nodes; ++node) {
         if (find_node(*mutant.session().cluster(), node) == nullptr) request.call.address = address_of_node(node);
       }
     }},
    {"set_nodes forgets the last node", "set_nodes",
     [](std::vector<std::string>& addresses) {
       if (addresses.size() > 1) addresses.pop_back();
     }},
    {"nodes that only other nodes name are not found", "topology",
     [](ClientOptions& options) { options.address_translator = {}; }},
    {"an old view of the cluster counts", "topology", [](wire::LeaderView& view) { view.epoch += 1000; }},
    {"a topology event is dropped", "topology",
     [](core::Delivery& delivery, Mutant& mutant) {
       if (std::holds_alternative<TopologyEvent>(delivery) && mutant.chance(0.2)) delivery = core::Deferred{[] {}};
     }},

    // --- Snapshots.
    {"a snapshot ends at the first node that does not lead", "snapshots",
     [](Incoming& answer) {
       if (answer.operation.is_snapshot() && answer.attempt.meaning.kind == Class::not_leader)
         fail(answer.reply, unimplemented);
     }},

    // --- Tokens.
    {"a token is used after it expires", "tokens",
     [](SourceAnswer& answer) {
       if (answer.token && answer.token->expires) *answer.token->expires += 1h;
     }},
    {"a late answer of the token source counts", "tokens",
     [](SourceAnswer& answer, Mutant& mutant) {
       const auto next = static_cast<core::AskId>(std::to_underlying(answer.id) + 1);
       if (mutant.session().awaits(next)) answer.id = next;
     }},
    {"a refused token is used again", "tokens",
     [](Incoming& answer) {
       if (answer.reply.status == unauthenticated) answer.reply.sent = Sent::refused_unprocessed;
     }},
    {"the token source is asked before it has answered", "tokens",
     [](ClientOptions& options) { options.tokens.answer_timeout = 1ms; }},
    {"an error contains a token", "tokens",
     [](Error& error, Mutant& mutant) { error.message += mutant.policy().latest_token(); }},

    {"fail_fast is ignored", "outages", [](ClientOptions& options) { options.fail_fast = false; }},
    {"fail_fast is always on", "outages", [](ClientOptions& options) { options.fail_fast = true; }},

    {"a combined write with an unknown outcome is reported as not applied", "combining",
     [](core::Completion& end) {
       if (!end.written && !end.outcome) end.outcome.error().maybe_applied = false;
     }, true},
    {"a combined put succeeds although its group has failed", "combining",
     [](core::Completion& end) {
       if (!end.written && !end.outcome && std::holds_alternative<PutCallback>(end.callback)) end.outcome = Version{};
     }, true},
    {"a combined update does not see the value of the one before it", "combining",
     [](core::Request& request) {
       if (!request.is_update()) return;
       auto& update = request.conditional->update;
       update = [function = std::move(update)](const std::optional<Entry>& found) mutable {
         return function(found && found->version == Version{} ? std::nullopt : found);
       };
     }, true},
};

}  // namespace

std::span<const Mutation> mutations() { return all; }

Mutant::Mutant(const Mutation* mutation, const Scenario& scenario, const Policy& policy, core::Session& session)
    : mutation_(mutation), scenario_(scenario), policy_(policy), session_(session), dice_(scenario.seed, 800) {
  if (mutation == nullptr) return;
  options_ = scenario.options;
  change(options_);
}

void Mutant::send(core::Call& call) {
  if (mutation_ == nullptr) return;
  const std::optional<std::uint64_t> number = traced_in(call.metadata);
  if (!number) return;
  Outgoing request{call, policy_.operations().at(*number)};
  change(request);
}

void Mutant::transmit(core::Call& call) {
  Transmitted request{call};
  change(request);
}

void Mutant::receive(core::Reply& reply, const OperationRecord* operation) {
  if (mutation_ == nullptr || operation == nullptr) return;
  Incoming answer{reply, *operation, operation->last_answered()};
  change(answer);
}

void Mutant::deliver(core::Delivery& delivery) {
  if (mutation_ == nullptr) return;
  change(delivery);
  std::visit([this](auto& each) { change(each); }, delivery);
  auto* const end = std::get_if<core::Completion>(&delivery);
  if (end == nullptr) return;
  if (end->outcome)
    change(*end->outcome);
  else
    change(end->outcome.error());
}

}  // namespace norikv::simulation
