#include <norikv/routing.hpp>

#include <utility>

#include "simulation/codec.hpp"
#include "simulation/host.hpp"
#include "util/text.hpp"
#include "wire/vectors.hpp"

// The user-facing part of `Host`: operations and their callbacks.
namespace norikv::simulation {
namespace {

std::string outcome(const OperationRecord& succeeded) {
  if (succeeded.updated) return succeeded.updated->stored ? "ok, stored" : "ok, kept";
  if (succeeded.is_write()) return "ok";
  return succeeded.seen == missing ? "ok, missing" : "ok, " + text_of(succeeded.seen);
}

const char* looks_text(Looks looks) {
  switch (looks) {
    case Looks::absent:
      return " if it is missing";
    case Looks::unchanged:
      return " if it is unchanged";
    case Looks::update:
      return ", an update";
    case Looks::never:
      break;
  }
  return "";
}

}  // namespace

OperationRecord Host::record_of(const Ask& ask) const {
  OperationRecord record;
  record.method = ask.method;
  record.looks = ask.looks;
  record.max_rounds = ask.max_rounds;
  record.key = ask.key;
  record.shard = wire::is_vector(ask.method) ? 0 : shard_of(ask.key, scenario_.cluster.total_shards);
  record.value = ask.value;
  if (ask.ttl) record.ttl = kept_for(*ask.ttl);
  record.consistency = ask.consistency;
  record.has_idempotency_key = ask.idempotent;
  record.repeatable = ask.repeatable;
  record.by_key = ask.by_key;
  record.users_key = ask.users_key;
  record.submitted = agenda_.now();
  record.deadline = agenda_.now() + ask.timeout;
  record.wanted = ask.version;
  if (ask.version) record.expected = ask.expected;
  const bool writes_key = ask.method == wire::Method::put || ask.method == wire::Method::remove;
  if (writes_key && scenario_.options.writes.combine) record.role = Role::member;
  return record;
}

std::uint64_t Host::submit(Ask ask) {
  OperationRecord record = record_of(ask);
  const std::size_t bytes = ask.key.size() + 20;
  // A flow admits the whole request, below. These users do not reach the limits of a URL.
  const auto ticket = flow_ ? core::Ticket{.bytes = bytes} : admission_.try_admit(bytes, assumed_shard(record));
  if (!ticket) {
    record.refused = true;
    OperationRecord& refused = add(std::move(record));
    refuse(refused, std::move(ask.then));
    return refused.number;
  }

  record.id = core::OpId{next_id_++};
  record.ticket = *ticket;
  encode(ask, record);
  OperationRecord& operation = add(std::move(record));
  auto kept = std::make_shared<std::pair<core::Request, core::Callback>>(
      request_of(operation, *ticket, std::move(ask.decide)), callback_of(operation, std::move(ask.then)));
  mutant_.change(kept->first);
  if (flow_ && !flow_->submitter().admit(kept->first)) policy_.fail("admission", operation, "the client is full");
  const auto submission = [this, kept] {
    if (flow_) return flow_->submitter().submit(std::move(kept->first), std::move(kept->second), agenda_.now());
    session_.submit(std::move(kept->first), std::move(kept->second), agenda_.now());
  };
  Delay delay;
  mutant_.change(delay);
  if (delay.time == Duration{0})
    enter(submission);
  else
    agenda_.after(delay.time, [this, submission] { loop_.post(submission); });
  return operation.number;
}

bool Host::knows_shard_of(const std::string& key) const {
  return shard_of(key, scenario_.cluster.total_shards) < session_.cluster()->shards.size();
}

/// The record has the server's shard, which the client may not know.
std::uint32_t Host::assumed_shard(const OperationRecord& record) const {
  return record.is_vector() || record.is_snapshot() ? record.shard : shard_of(record.key, session_.total_shards());
}

std::vector<std::uint64_t> Host::pending_operations() const {
  std::vector<std::uint64_t> numbers;
  for (const ObservedOperation* operation : guarantees_.operations()) {
    if (operation->pending()) numbers.push_back(operation->number);
  }
  return numbers;
}

OperationRecord& Host::add(OperationRecord record) {
  OperationRecord& operation = policy_.add(std::move(record));
  guarantees_.submitted(operation);
  trace_("client {}: operation {}: {} {} (shard {}){}{}{}{}{}{}{}", index_, operation.number,
         wire::path(operation.method), operation.key, operation.shard, operation.in_bulk ? " in a bulk call" : "",
         looks_text(operation.looks), operation.repeatable ? " repeatable" : "", operation.by_key ? " by key" : "",
         operation.value == missing ? "" : " " + text_of(operation.value),
         operation.ttl ? " for " + util::to_text(*operation.ttl) : "",
         operation.shares_key            ? " with a key that was used before"
         : operation.has_idempotency_key ? " with a key"
                                         : "");
  if (judges_policy_) policy_.submitted(operation);
  return operation;
}

void Host::encode(const Ask& ask, OperationRecord& record) {
  if (ask.idempotent) {
    record.idempotency_key = ask.key_of ? policy_.operation(*ask.key_of).idempotency_key
                                        : "client " + std::to_string(index_) + " operation " + std::to_string(next_id_);
  }
  const std::string& token = record.idempotency_key;
  std::string bytes;  // empty for an update, which is encoded after its function has run
  if (ask.method == wire::Method::snapshot_shard) {
    bytes = wire::encode(wire::ShardRequest{record.shard});
  } else if (ask.method == wire::Method::vector_get) {
    bytes = wire::encode(wire::GetVectorRequest{vectors_name, ask.key});
  } else if (ask.method == wire::Method::vector_insert) {
    bytes = wire::encode(wire::InsertRequest{vectors_name, ask.key, vector_of(ask.value), token});
  } else if (ask.method == wire::Method::vector_remove) {
    bytes = wire::encode(wire::RemoveVectorRequest{vectors_name, ask.key, token});
  } else if (ask.method == wire::Method::get) {
    bytes = wire::encode_get(ask.key);
  } else if (ask.method == wire::Method::remove) {
    bytes = wire::encode(wire::RemoveRequest{ask.key, token, ask.version});
  } else if (ask.looks != Looks::update) {
    bytes = wire::encode(
        wire::PutRequest{ask.key, text_of(ask.value), wire::ttl_in_milliseconds(ask.ttl), token, ask.version});
  }
  record.payload = std::make_shared<const std::string>(std::move(bytes));
}

core::Request Host::request_of(OperationRecord& operation, const core::Ticket& ticket, Decision decide) {
  core::Request request;
  request.id = operation.id;
  request.method = operation.method;
  request.shard = assumed_shard(operation);
  if (!operation.is_snapshot()) request.key = key_hash(operation.key);
  request.trace = std::make_shared<const TraceContext>(TraceContext{trace_of(operation.number), {}});
  request.payload = operation.payload;
  request.consistency = operation.consistency;
  request.expected = operation.wanted;
  request.has_idempotency_key = operation.has_idempotency_key;
  request.user_idempotency_key = operation.users_key;
  request.may_apply_twice = operation.repeatable;
  // A bulk call is repeatable by default, which does not permit it to overwrite a later write.
  request.may_overwrite = operation.repeatable && (!operation.in_bulk || scenario_.options.writes.repeatable);
  request.ordered_by_key = operation.by_key;
  request.ticket = ticket;
  request.submitted = operation.submitted;
  request.deadline = operation.deadline;
  if (operation.looks == Looks::never) return request;
  core::Conditional& conditional = request.conditional.emplace();
  conditional.key = operation.key;
  conditional.kind = operation.looks == Looks::absent      ? core::Conditional::Kind::absent
                     : operation.looks == Looks::unchanged ? core::Conditional::Kind::unchanged
                                                           : core::Conditional::Kind::update;
  if (operation.looks != Looks::update) return request;
  conditional.max_rounds = operation.max_rounds;
  conditional.update = [this, record = &operation, decide = std::move(decide)](const std::optional<Entry>& found) {
    std::optional<Stored> stored;
    in_callback([&] {
      policy_.asked(*record, found);
      stored = decide(*record);
      policy_.decided(*record, stored ? std::optional(stored->value) : std::nullopt,
                      stored ? stored->ttl : std::nullopt);
      trace_("client {}: operation {} makes {} of {}", index_, record->number,
             stored ? text_of(stored->value) : "nothing new", found ? found->value : "a missing key");
      if (record->role == Role::member) guarantees_.member_decided(*record);
    });
    return stored ? Change::store(text_of(stored->value), stored->ttl) : Change::keep();
  };
  return request;
}

void Host::refuse(OperationRecord& operation, Then then) {
  if (admission_.bytes() == 0) policy_.fail("admission", operation, "an empty client is full");
  auto callback = std::make_shared<core::Callback>(callback_of(operation, std::move(then)));
  const OperationKind kind = operation.looks == Looks::update ? OperationKind::update : core::kind_of(operation.method);
  loop_.post([this, callback, kind] {
    Error error;
    error.code = ErrorCode::overloaded;
    session_.refuse(std::move(*callback), std::move(error), kind, agenda_.now());
  });
}

void Host::in_callback(const std::function<void()>& run) {
  if (std::optional<Violation> violation = violation_of(run)) caught_ = std::move(violation);
}

void Host::report_end(OperationRecord& operation, std::optional<Error> error) {
  if (trace_.on())
    trace_("client {}: operation {} ends: {}", index_, operation.number,
           error ? error->describe() : outcome(operation));
  guarantees_.told(operation, std::move(error));
  if (judges_policy_) policy_.told(operation);
}

template <class Result, class Keep>
void Host::tell(OperationRecord& operation, const Then& then, Result& result, Keep keep) {
  in_callback([&] {
    if (result) keep(*result);
    report_end(operation, result ? std::nullopt : std::optional(std::move(result.error())));
    if (then) then(operation);
  });
}

core::Callback Host::callback_of(OperationRecord& operation, Then then) {
  OperationRecord* const record = &operation;
  if (operation.looks == Looks::update) {
    return UpdateCallback{[this, record, then = std::move(then)](Result<Updated> result) {
      tell(*record, then, result, [record](const Updated& updated) {
        record->updated = updated;
        record->version = updated.version.value_or(Version{});
      });
    }};
  }
  switch (operation.method) {
    case wire::Method::put:
      return PutCallback{[this, record, then = std::move(then)](Result<Written> result) {
        tell(*record, then, result, [record](const Written& written) { record->version = written.version; });
      }};
    case wire::Method::remove:
      return RemoveCallback{[this, record, then = std::move(then)](Result<Removed> result) {
        tell(*record, then, result, [record](const Removed& removed) { record->version = removed.version; });
      }};
    case wire::Method::vector_insert:
      return VectorInsertedCallback{[this, record, then = std::move(then)](Result<VectorInserted> result) {
        tell(*record, then, result, [record](const VectorInserted& inserted) {
          record->version = inserted.version;
          record->flag = inserted.inserted;
        });
      }};
    case wire::Method::vector_remove:
      return VectorRemovedCallback{[this, record, then = std::move(then)](Result<VectorRemoved> result) {
        tell(*record, then, result, [record](const VectorRemoved& removed) { record->flag = removed.removed; });
      }};
    case wire::Method::vector_get:
      return VectorGetCallback{
          [this, record, then = std::move(then)](Result<std::optional<std::vector<float>>> result) {
            tell(*record, then, result,
                 [record](const std::optional<std::vector<float>>& vector) { record->seen = value_of(vector); });
          }};
    case wire::Method::snapshot_shard:
      return ShardInfoCallback{[this, record, then = std::move(then)](Result<ShardInfo> result) {
        tell(*record, then, result, [record](const ShardInfo& shard) {
          record->seen = shard.id;
          record->flag = !shard.replicas.empty();
        });
      }};
    default:
      return GetCallback{[this, record, then = std::move(then)](Result<std::optional<Entry>> result) {
        tell(*record, then, result, [record](const std::optional<Entry>& entry) {
          record->seen = value_of(entry);
          if (entry) record->version = entry->version;
        });
      }};
  }
}

void Host::cancel(std::uint64_t number_of) {
  OperationRecord& operation = policy_.operation(number_of);
  if (operation.refused) return;
  for (std::uint64_t number = 0; number < policy_.operations().size(); ++number) {
    if (OperationRecord& each = policy_.operation(number); each.id == operation.id) each.cancelled = true;
  }
  trace_("client {}: operation {} is cancelled", index_, number_of);
  core::OpId id = operation.id;
  mutant_.change(id);
  enter([this, id] {
    if (flow_) return flow_->cancel(static_cast<std::uint64_t>(id), agenda_.now());
    session_.cancel(id, agenda_.now());
  });
}

Host::Called& Host::expect_callback(std::string what) {
  called_.push_back({std::move(what), 0});
  return called_.back();
}

void Host::drain() {
  Called* const called = &expect_callback("drain");
  // A drain completes after all operations that were submitted before it.
  const std::vector<std::uint64_t> before = pending_operations();
  enter([this, called, before] {
    session_.drain([this, called, before] {
      in_callback([&] {
        if (++called->times > 1) guarantees_.fail("callback-twice", "a drain was called back twice");
        for (const std::uint64_t operation : before) {
          if (policy_.operation(operation).pending() && !policy_.operation(operation).refused)
            guarantees_.fail("drain", policy_.operation(operation), "a drain overtook it");
        }
      });
    });
  });
}

void Host::wait_ready(Need need, Duration timeout) {
  Called* const called = &expect_callback("wait_ready");
  const TimePoint deadline = agenda_.now() + timeout;
  enter([this, called, need, deadline] {
    const auto on_result = [this, called, deadline](Result<void> result) {
      in_callback([&] {
        if (++called->times > 1) guarantees_.fail("callback-twice", "wait_ready was called back twice");
        if (!result && result.error().code == ErrorCode::deadline_exceeded && agenda_.now() < deadline)
          guarantees_.fail("wrong-end", "wait_ready ran out of time too early");
      });
    };
    session_.wait_ready(need, deadline, on_result, agenda_.now());
  });
}

// A subscriber first receives the state at its position in the sequence of events.
void Host::subscribe() {
  Called* const called = &expect_callback("subscribe");
  enter([this, called] {
    session_.defer([this, called, view = session_.cluster()] {
      in_callback([&] {
        if (++called->times > 1) guarantees_.fail("callback-twice", "a replay came twice");
        guarantees_.replay(*view);
      });
    });
  });
}

void Host::set_nodes(const std::vector<std::size_t>& nodes) {
  if (closing_) return;
  std::vector<std::string> addresses;
  for (const std::size_t node : nodes) addresses.push_back(address_of_node(node));
  mutant_.change(addresses);
  enter([this, nodes, addresses] {
    if (closing_) return;
    trace_("client {}: has {} nodes from now on, the first is {}", index_, nodes.size(),
           address_of_node(nodes.front()));
    policy_.named(nodes);
    session_.set_nodes(addresses, agenda_.now());
  });
}

void Host::close(Duration grace) {
  trace_("client {}: is closed", index_);
  closing_ = true;
  const TimePoint ends = agenda_.now() + grace;
  enter([this, grace, ends] {
    const TimePoint at = std::max(ends, agenda_.now() + grace);
    guarantees_.closing(at);
    policy_.closing(at);
    if (flow_) return flow_->close(grace, agenda_.now());
    session_.close(grace, agenda_.now());
  });
}

}  // namespace norikv::simulation
