#include "simulation/guarantees/guarantees.hpp"

#include <algorithm>
#include <utility>

#include "core/grpc_status.hpp"
#include "wire/vectors.hpp"

// Records what a host reports and runs the checks on it. Checks guarantee 1: each callback is called exactly once.
namespace norikv::simulation {
namespace {

// Stores the content of a successful reply in the request.
void keep_result(ObservedRequest& request, const core::Reply& reply) {
  switch (request.method) {
    case wire::Method::put:
      request.version = wire::decode_put(*reply.body).value();
      return;
    case wire::Method::remove:
      request.version = wire::decode_remove(*reply.body).value();
      return;
    case wire::Method::vector_insert: {
      const VectorInserted inserted = wire::decode_inserted(*reply.body).value();
      request.version = inserted.version;
      request.flag = inserted.inserted;
      return;
    }
    case wire::Method::vector_remove:
      request.flag = wire::decode_vector_removed(*reply.body).value().removed;
      return;
    case wire::Method::snapshot_shard: {
      const ShardInfo shard = wire::decode_shard(*reply.body).value();
      request.value = shard.id;
      request.flag = !shard.replicas.empty();
      return;
    }
    case wire::Method::vector_get:
      if (reply.status == 0) request.value = value_of(wire::decode_vector(*reply.body).value());
      return;
    default:
      break;
  }
  if (reply.status != 0) return;  // NOT_FOUND
  const std::optional<Entry> entry = wire::decode_get(*reply.body).value();
  request.value = value_of(entry);
  if (entry) request.version = entry->version;
}

}  // namespace

void Guarantees::fail(std::string check, const std::string& detail) const {
  throw Violation{Violation::Kind::guarantee, std::move(check), "client " + std::to_string(client_) + ": " + detail};
}

void Guarantees::fail(std::string check, const ObservedOperation& operation, const std::string& detail) const {
  fail(std::move(check), "operation " + std::to_string(operation.number) + " (key " + operation.key + ", shard " +
                             std::to_string(operation.shard) + "): " + detail);
}

void Guarantees::submitted(ObservedOperation& operation) {
  operation.number = operations_.size();
  operation.client = client_;
  operation.begin = agenda_.stamp();
  operations_.push_back(&operation);
  pending_.push_back(&operation);
  if (operation.refused) return;
  if (operation.role == Role::alone) add_sender(operation);
  check_operations(operation);
}

void Guarantees::add_sender(ObservedOperation& operation) {
  senders_.push_back(&operation);
  if (operation.users_key) {
    std::vector<ObservedOperation*>& same = by_key_[operation.idempotency_key];
    same.push_back(&operation);
    for (ObservedOperation* each : same) each->shares_key = same.size() > 1;
  }
}

void Guarantees::told(ObservedOperation& operation, std::optional<Error> error) {
  if (++operation.told > 1) fail("callback-twice", operation, "its callback came twice");
  std::erase(pending_, &operation);
  operation.end = agenda_.stamp();
  operation.told_at = agenda_.now();
  operation.error = std::move(error);
  if (!operation.error && operation.role == Role::member) return check_member_result(operation);
  if (!operation.error) return check_result(operation);
  if (operation.role != Role::group) check_code(operation);
  check_unknown_outcome(operation);
  check_correction_was_tried(operation);
}

void Guarantees::loop_idle() {
  last_idle_ = agenda_.stamp();
  check_queues();
  check_not_late();
  check_none_waits_for_outage();
}

const ObservedOperation* Guarantees::sent(const core::Call& call, std::size_t node) {
  const auto [entry, fresh] = on_wire_.try_emplace(call.id, OnWire{nullptr, 0, node});
  if (!fresh) fail("call-number", "a call's number is used twice");
  entry->second.is_own = is_for_own_key(call);
  if (entry->second.is_own) return nullptr;
  check_in_flight(node);
  const auto content = decode_request(call.method, *call.payload + call.suffix);
  if (!content) fail("foreign-request", "a request that does not parse");
  ObservedOperation* const operation = owner_of(call, *content);
  if (operation == nullptr) {
    if (call.method != wire::Method::get) fail("foreign-request", "a request that no user asked for");
    return nullptr;
  }
  ObservedRequest request;
  request.call = call.id;
  request.method = call.method;
  request.node = node;
  request.started = agenda_.now();
  request.sent = agenda_.stamp();
  request.server = std::make_shared<ServerRecord>();
  check_in_time(*operation);
  if (request.is_write()) {
    if (!content->write.value.empty()) request.value = value_of(content->write.value);
    request.idempotency_key = content->write.idempotency_key;
    request.server->clock = [this] { return agenda_.stamp(); };
    request.if_match = content->write.if_match;
    request.ttl = content->write.ttl;
    request.is_copy = operation->is_writing() && operation->requests.back().corrects;
    request.corrects = request.is_copy || operation->recheck_that_found(request.if_match) != nullptr;
    if (request.is_copy)
      check_copy(*operation, request);
    else if (request.corrects)
      check_correction(*operation, request);
    if (operation->role == Role::group && request.value != operation->value && !request.corrects)
      fail("combined", *operation, "its group sends another value than that of its last member");
    if (!request.corrects) check_retry(*operation);
    check_idempotency_key(*operation, request);
    check_order(*operation);
  }
  const bool is_recheck = !request.is_write() && operation->is_writing();
  if (is_recheck && (!operation->has_condition() || scenario_.options.writes.confirm == Confirm::never))
    fail("foreign-request", *operation, "its key is read beside a write that needs no recheck");
  std::vector<ObservedRequest>& requests = is_recheck ? operation->rechecks : operation->requests;
  entry->second = {operation, requests.size(), node, is_recheck};
  requests.push_back(std::move(request));
  return is_recheck ? nullptr : operation;
}

// All requests of an operation carry the trace context of its user.
ObservedOperation* Guarantees::owner_of(const core::Call& call, const ServerRequest& request) {
  const std::optional<std::uint64_t> number = traced_in(call.metadata);
  if (!number) return nullptr;
  if (*number >= operations_.size()) fail("foreign-request", "a request of an operation that nobody submitted");
  ObservedOperation& operation = *operations_[*number];
  const bool fits = call.method == operation.method || (operation.is_write() && call.method == wire::Method::get);
  const bool names_it = operation.is_snapshot() ? request.shard == operation.shard : request.write.key == operation.key;
  if (!fits || !names_it) fail("foreign-request", operation, "a request that its user did not ask for");
  return operation.role == Role::member ? &group_for(operation) : &operation;
}

void Guarantees::answered(const core::Reply& reply) {
  const OnWire call = on_wire_.at(reply.id);
  on_wire_.erase(reply.id);
  if (reply.status == core::grpc_status::unavailable) connection_changed();
  if (call.operation == nullptr) return;
  ObservedRequest& request = call.observed();
  request.ended = agenda_.now();
  request.answered = agenda_.stamp();
  request.meaning = meaning_of(reply, request.method);
  if (request.meaning.success()) keep_result(request, reply);
}

std::shared_ptr<ServerRecord> Guarantees::server_record_of(core::CallId call) const {
  const auto found = on_wire_.find(call);
  if (found == on_wire_.end() || found->second.operation == nullptr) return nullptr;
  return found->second.observed().server;
}

void Guarantees::at_end(const Effects& effects) const {
  for (const ObservedOperation* operation : operations_) {
    if (operation->pending()) fail("callback-missing", *operation, "its callback never came");
    if (operation->role == Role::member) check_member_applied(*operation);
    check_loss_count(*operation);
    check_has_rival(*operation, effects);
  }
  for (const ObservedOperation* operation : senders_) {
    check_applied(*operation);
    check_stored(*operation);
    check_confirmed(*operation);
    check_condition_held(*operation, effects);
  }
  for (const Corrected& corrected : corrected_) check_corrected(corrected, effects);
  check_drop_warnings();
}

}  // namespace norikv::simulation
