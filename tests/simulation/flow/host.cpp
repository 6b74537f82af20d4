#include "simulation/flow/host.hpp"

#include <algorithm>
#include <memory>
#include <utility>

#include <norikv/routing.hpp>

#include "flow/errors.hpp"
#include "simulation/codec.hpp"
#include "util/make_error.hpp"
#include "util/text.hpp"

namespace norikv::simulation {

FlowHost::FlowHost(const Scenario& scenario, Agenda& agenda, Trace& trace, Servers& servers, FlowChecks& guarantees,
                   const FlowMutation* mutation, std::size_t client)
    : scenario_(scenario),
      client_(client),
      agenda_(agenda),
      trace_(trace),
      guarantees_(guarantees),
      mutation_(mutation),
      network_(scenario, client, agenda, trace, servers, *this),
      session_(scenario.options, scenario.seed + (std::uint64_t{client} << 40U)),
      admission_(scenario.options.limits, session_.leader_table(), scenario.options.nodes.size()),
      flow_(
          scenario.options, session_, admission_, [&agenda] { return agenda.now(); },
          [this](const std::string& node) { return mutated(network_.traffic(node_of_address(node).value())); }) {
  private_keys_.offset = 1;  // The entry of a rival in the same commit has this offset, and so looks like the own.
  if (scenario.stays) session_.expect_program_to_stay();
  post([this] { session_.start(agenda_.now()); });
}

// --- what users call ---

core::Request FlowHost::request_of(std::uint64_t number, const std::string& value) {
  const Asked& asked = guarantees_.asked()[number];
  core::Request request;
  request.id = core::OpId{next_id_++};
  request.shard = shard_of(asked.key, core::first_shard_count(scenario_.options.total_shards));
  request.key = key_hash(asked.key);
  request.ticket.bytes = asked.key.size() + value.size();
  request.trace = std::make_shared<const TraceContext>(TraceContext{trace_of(number), {}});
  request.may_apply_twice = asked.repeatable && asked.kind != OperationKind::get;
  request.may_overwrite = request.may_apply_twice && (!asked.bulk || scenario_.options.writes.repeatable);
  request.ordered_by_key = asked.bulk && asked.kind != OperationKind::get;
  request.method = wire::Method::put;
  std::string payload;
  if (asked.kind == OperationKind::get) {
    request.method = wire::Method::get;
    payload = wire::encode_get(asked.key);
  } else if (asked.kind == OperationKind::remove) {
    request.method = wire::Method::remove;
    payload = wire::encode(wire::RemoveRequest{asked.key, {}, {}});
  } else if (asked.kind == OperationKind::put) {
    payload = wire::encode(wire::PutRequest{asked.key, value, 0, {}, {}});
  } else {
    request.conditional = core::Conditional{core::Conditional::Kind::update, asked.key, {}};
    request.conditional->max_rounds = UpdateOptions{}.max_rounds;
  }
  request.payload = std::make_shared<const std::string>(std::move(payload));
  return request;
}

std::uint64_t FlowHost::submit(std::uint64_t number, const std::string& value, Duration timeout,
                               core::Callback callback, UpdateFunction update) {
  core::Request request = request_of(number, value);
  const auto id = std::to_underlying(request.id);
  if (request.conditional) request.conditional->update = std::move(update);
  submit(std::move(request), timeout, std::move(callback));
  return id;
}

void FlowHost::snapshot(std::uint32_t shard, ShardInfoCallback callback) {
  core::Request request;
  request.id = core::OpId{next_id_++};
  request.method = wire::Method::snapshot_shard;
  request.shard = shard;
  request.payload = std::make_shared<const std::string>(wire::encode(wire::ShardRequest{shard}));
  submit(std::move(request), scenario_.options.timeout, std::move(callback));
}

void FlowHost::submit(core::Request request, Duration timeout, core::Callback callback) {
  request.submitted = agenda_.now();
  request.deadline = agenda_.now() + timeout;
  if (const auto admitted = flow_.submitter().admit(request); admitted)
    flow_.submitter().submit(mutated(std::move(request)), std::move(callback), agenda_.now());
  else
    session_.refuse(std::move(callback), flow::error_of(admitted.error()), request.kind(), agenda_.now());
}

flow::BulkOrder FlowHost::order_of(std::uint64_t first) {
  flow::BulkOrder order;
  order.id = next_id_++;
  order.kind = guarantees_.asked()[first].kind;
  order.effect = order.kind == OperationKind::get ? core::Effect::read : core::Effect::write;
  order.repeatable = guarantees_.asked()[first].repeatable;
  order.timeout = scenario_.options.timeout;
  order.check = [this](const KeyValue& entry) -> Result<std::uint32_t> {
    if (entry.second == "invalid") return tl::make_unexpected(util::make_error(ErrorCode::invalid_argument, "invalid"));
    return shard_of(entry.first, session_.total_shards());
  };
  order.encode = [this, first](const KeyValue& entry, std::uint64_t index) {
    return request_of(first + index, entry.second);
  };
  return order;
}

void FlowHost::start(flow::BulkOrder order) {
  for (const KeyValue& entry : order.entries) order.admitted_bytes += entry.first.size() + entry.second.size();
  if (!admission_.try_admit_bulk(order.effect, order.admitted_bytes))
    order.refusal = flow::error_of(flow::Admission::Full::client);
  order.callback = [this, callback = std::move(order.callback)](BulkResult result) mutable {
    callback(mutated(std::move(result)));
  };
  flow_.bulks().add(mutated(std::move(order)), agenda_.now());
}

void FlowHost::close(Duration grace) {
  trace_("client {} is closed, with a grace of {}", client_, util::to_text(grace));
  flow_.close(grace, agenda_.now());
}

void FlowHost::check_released() {
  const core::Session::Held held = session_.held();
  if (network_.open() > 0) guarantees_.fail("left-open", "calls or streams are left after the close");
  if (!session_.closed() || flow_.busy() || held.operations + held.calls + held.searches + held.timers > 0 ||
      admission_.operations() + admission_.bytes() > 0)
    throw Violation{Violation::Kind::policy, "left-behind", "the client holds something after the close"};
}

// --- the loop ---

void FlowHost::on_reply(core::Reply reply) {
  guarantees_.on_reply(reply);
  driver_.forget_deadline(reply.id);
  own_calls_.erase(reply.id);
  post([this, reply = std::move(reply)]() mutable {
    trace_("client {}: call {} is answered: status {} {}", client_, number(reply.id), reply.status, reply.message);
    session_.on_reply(std::move(reply), agenda_.now());
  });
}

void FlowHost::on_view(core::WatchId id, wire::View view) {
  post([this, id, view = std::move(view)] {
    trace_("client {}: a view lists {} shards", client_, view.shards.size());
    session_.on_view(id, view, agenda_.now());
  });
}

void FlowHost::on_stream_end(core::StreamEnd end) {
  post([this, end = std::move(end)] { session_.on_stream_end(end, agenda_.now()); });
}

void FlowHost::on_outage(std::size_t node, std::optional<core::Outage> outage) {
  post([this, node, outage = std::move(outage)] {
    if (outage) return session_.on_outage(address_of_node(node), *outage, agenda_.now());
    session_.on_outage_end(address_of_node(node), agenda_.now());
  });
}

void FlowHost::pause(Duration time) {
  trace_("client {} pauses for {}", client_, util::to_text(time));
  loop_.pause(time);
}

void FlowHost::compute(Duration time) {
  for (const TimePoint end = agenda_.now() + time; agenda_.advance(end);) continue;
}

void FlowHost::deliver(core::Delivery& delivery) {
  if (auto* const completion = std::get_if<core::Completion>(&delivery))
    completion->outcome = mutated(std::move(completion->outcome));
  if (const auto* const event = std::get_if<TopologyEvent>(&delivery)) guarantees_.on_topology(*event);
  if (const auto* const warning = std::get_if<WarningEvent>(&delivery)) guarantees_.on_warning(*warning);
  driver_.deliver(delivery);
}

void FlowHost::execute(core::Action& action) {
  if (auto* const call = std::get_if<core::Call>(&action)) send(std::move(*call));
  if (const auto* watch = std::get_if<core::StartWatch>(&action))
    network_.watch(watch->id, node_of_address(watch->address).value(), {});
  if (const auto* given_up = std::get_if<core::CancelCall>(&action)) network_.cancel(given_up->id);
  if (const auto* ended = std::get_if<core::CancelWatch>(&action)) network_.cancel(ended->id);
  if (const auto* node = std::get_if<core::Reconnect>(&action))
    network_.reconnect(node_of_address(node->address).value(), node->starts_over);
}

// --- calls ---

void FlowHost::send(core::Call call) {
  const std::size_t node = node_of_address(call.address).value();
  if (trace_.on()) trace_("client {}: call {} to node {}: {}", client_, number(call.id), node, describe(call));
  if (std::optional<core::Reply> reply = scenario_.has_private_own_keys ? private_keys_.answer(call) : std::nullopt)
    return post([this, reply = std::move(*reply)]() mutable { session_.on_reply(std::move(reply), agenda_.now()); });
  if (is_for_own_key(call)) own_calls_.emplace(call.id, node);
  driver_.time_out_at(call.id, call.deadline);
  call.deadline = call.server_deadline();
  std::shared_ptr<ServerRecord> record = guarantees_.on_call(call);
  network_.start(std::move(call), node, std::move(record));
  check_calls_to(node);
}

// Beyond the limit there may be one request for the lock, 32 that open shards, and one for each shard whose offset is
// being measured.
void FlowHost::check_calls_to(std::size_t node) {
  const auto own = static_cast<std::size_t>(
      std::ranges::count_if(own_calls_, [node](const auto& each) { return each.second == node; }));
  const std::size_t limit = scenario_.options.limits.in_flight_per_node + own;
  if (own > 1 + 32 + scenario_.cluster.total_shards || (network_.open() > limit && network_.calls_to(node) > limit))
    guarantees_.fail("limit", "too many requests are in flight to " + address_of_node(node));
}

std::string FlowHost::describe(const core::Call& call) const {
  if (call.method == wire::Method::snapshot_shard) return std::string{wire::path(call.method)};
  const testing::Write write = decode_request(call.method, *call.payload + call.suffix).value().write;
  const std::string request = fmt::format("{} {}", wire::path(call.method), write.key);
  if (is_for_own_key(call)) return request + ' ' + write.value;
  const std::optional<std::uint64_t> operation = traced_in(call.metadata);
  return fmt::format("{} (shard {}) {}", request, shard_of(write.key, scenario_.cluster.total_shards),
                     operation ? fmt::format("for operation {}", *operation) : "as a probe");
}

void FlowHost::on_overdue(core::CallId id) {
  if (!network_.is_open(id)) return;
  const std::optional<TimePoint> later = mutated(session_.postpone_timeout(id, agenda_.now()));
  if (later)
    driver_.time_out_at(id, *later);
  else
    network_.time_out(id);
}

}  // namespace norikv::simulation
