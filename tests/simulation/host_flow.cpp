#include <algorithm>
#include <memory>
#include <utility>

#include <norikv/routing.hpp>

#include "flow/errors.hpp"
#include "simulation/host.hpp"
#include "util/make_error.hpp"

// The part of `Host` that only a client with a flow has: bulk calls, and the groups of combined writes.
namespace norikv::simulation {

/// The client can start an entry several times. To the checks each start is an operation with a value of its own.
struct Host::BulkCall {
  core::OpId id{};
  std::vector<std::vector<OperationRecord*>> starts;  ///< By entry.
  std::vector<Result<std::optional<Entry>>> found;
};

std::unique_ptr<flow::Flow> Host::make_flow() {
  if (!scenario_.from_url) return nullptr;
  return std::make_unique<flow::Flow>(
      scenario_.options, session_, admission_, [this] { return agenda_.now(); },
      [this](const std::string& address) { return network_.traffic(node_of(address)); });
}

void Host::on_overdue(core::CallId id) {
  if (!network_.is_open(id)) return;
  if (const std::optional<TimePoint> later = session_.postpone_timeout(id, agenda_.now()))
    driver_.time_out_at(id, *later);
  else
    network_.time_out(id);
}

// --- combined writes ---

void Host::run_update_in_flow(core::Decide& decide) {
  if (scenario_.options.writes.combine) {
    const auto first = std::ranges::find(policy_.operations(), decide.operation, &OperationRecord::id);
    guarantees_.group_decides(first->key, decide.found);
  }
  flow_->submitter().decide(decide, {[](core::Decide& each) -> Result<Change> { return each.update(each.found); },
                                     [this] { return new_idempotency_key(); }});
}

// A group is the only write that holds no capacity of its own.
void Host::report_group(const core::Completion& completion) {
  if (completion.ticket || !completion.written) return;
  const Result<Updated> result = completion.outcome.map([](const core::Success& success) {
    const auto* const version = std::get_if<Version>(&success);
    return version == nullptr ? std::get<Updated>(success) : Updated{*version};
  });
  trace_("client {}: a group ends: {}", index_, result ? "ok" : result.error().describe());
  guarantees_.group_ended(*completion.written, result);
}

// --- bulk calls ---

void Host::submit_bulk(const Ask& each, const std::vector<std::string>& keys, std::function<Value()> next_value) {
  const auto call = std::make_shared<BulkCall>();
  const auto order = std::make_shared<flow::BulkOrder>();
  order->id = next_id_++;
  call->id = core::OpId{order->id};
  call->starts.resize(keys.size());
  call->found.resize(keys.size());
  order->kind = core::kind_of(each.method);
  order->effect = core::effect_of(each.method);
  order->repeatable = each.repeatable || !writes(each.method);
  order->timeout = each.timeout;
  order->found = call->found.data();
  for (const std::string& key : keys) order->entries.emplace_back(key, "");
  order->check = [this](const KeyValue& entry) -> Result<std::uint32_t> {
    return shard_of(entry.first, session_.total_shards());
  };
  order->encode = [this, call, each, next_value = std::move(next_value)](const KeyValue& entry, std::uint64_t index) {
    Ask ask = each;
    ask.key = entry.first;
    if (ask.method == wire::Method::put) ask.value = next_value();
    return start_entry(*call, index, ask);
  };
  order->callback = [this, call, called = &expect_callback("a bulk call")](const BulkResult& result) {
    in_callback([&] {
      if (++called->times > 1) guarantees_.fail("callback-twice", "a bulk call was called back twice");
      for (std::uint64_t index = 0; index < call->starts.size(); ++index) end_entry(*call, index, result);
    });
  };
  if (!admission_.try_admit_bulk(order->effect, order->admitted_bytes))
    order->refusal = flow::error_of(flow::Admission::Full::client);
  // Entries are numbered when they start, so they must not start before operations that are still among the inputs.
  enter([this, order] {
    session_.defer([this, order] { in_callback([&] { flow_->bulks().add(std::move(*order), agenda_.now()); }); });
  });
}

core::Request Host::start_entry(BulkCall& call, std::uint64_t index, const Ask& ask) {
  std::vector<OperationRecord*>& starts = call.starts[index];
  if (!starts.empty()) {
    Error error = util::make_error(ErrorCode::aborted, "the entry is started again");
    error.maybe_applied = ask.repeatable;
    in_callback([&] { report_end(*starts.back(), std::move(error)); });
  }
  OperationRecord record = record_of(ask);
  record.id = call.id;
  record.in_bulk = true;
  record.deadline = TimePoint::max();  // its timeout does not run while the client or the server makes progress
  encode(ask, record);
  starts.push_back(&add(std::move(record)));
  core::Request request = request_of(*starts.back(), {.bytes = ask.key.size()}, {});
  request.id = core::OpId{next_id_++};
  return request;
}

void Host::end_entry(const BulkCall& call, std::uint64_t index, const BulkResult& result) {
  std::optional<Error> error;
  if (index >= result.taken || std::ranges::contains(result.not_tried, index, &BulkResult::NotTried::index))
    error = util::make_error(ErrorCode::aborted, "not tried");
  const auto failed = std::ranges::find(result.failed, index, &BulkResult::Failed::index);
  if (failed != result.failed.end()) error = failed->error;

  const std::vector<OperationRecord*>& starts = call.starts[index];
  if (starts.empty() && !error) guarantees_.fail("wrong-end", "an entry succeeds without having been started");
  if (starts.empty()) return;
  OperationRecord& last = *starts.back();
  if (const auto& found = call.found[index]; found && *found) {
    last.seen = value_of(*found);
    last.version = (*found)->version;
  }
  last.may_be_skipped = result.stopped || !result.not_tried.empty();
  report_end(last, std::move(error));
  if (!last.failed_without_effect()) return;
  for (OperationRecord* const each : starts) each->error->maybe_applied = false;
}

}  // namespace norikv::simulation
