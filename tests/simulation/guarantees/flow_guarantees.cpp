#include "simulation/guarantees/flow_guarantees.hpp"

#include <algorithm>
#include <charconv>
#include <chrono>

#include <fmt/format.h>

#include "simulation/codec.hpp"

namespace norikv::simulation {
namespace {

using Told = Asked::Outcome;

// "A few thousand entries", as `Source` documents.
constexpr std::uint64_t max_entries_ahead = 5000;

Told told_by(const Error& error) { return error.maybe_applied ? Told::maybe_applied : Told::not_applied; }

// `BulkOptions::timeout` stops for a slow link, but only for a minute.
bool has_outlasted_slow_link(const BulkResult::Failed& failed) {
  return failed.error.code == ErrorCode::deadline_exceeded &&
         std::ranges::any_of(failed.error.attempts,
                             [](const Attempt& each) { return each.duration >= std::chrono::minutes{1}; });
}

bool has_wrong_hint(const FlowScenario& scenario) {
  const ClientOptions& options = scenario.options;
  return options.total_shards && options.total_shards != scenario.cluster.total_shards;
}

}  // namespace

Authors authors_of(std::string_view value) {
  Authors authors;
  while (!value.empty() && value.front() != '.') {
    const char* const comma = std::from_chars(value.data(), value.data() + value.size(), authors.emplace_back()).ptr;
    value.remove_prefix(std::min(static_cast<std::size_t>(comma - value.data()) + 1, value.size()));
  }
  return authors;
}

void FlowGuarantees::fail(std::string check, std::string detail) {
  if (!violation_) violation_ = Violation{Violation::Kind::guarantee, std::move(check), std::move(detail)};
}

void FlowGuarantees::fail(std::string check, std::uint64_t number, const std::string& detail) {
  const Asked& asked = asked_.at(number);
  fail(std::move(check), fmt::format("operation {} ({} {}) {}", number, to_string(asked.kind), asked.key, detail));
}

// --- single operations ---

std::uint64_t FlowGuarantees::on_single(Asked asked, Duration timeout) {
  asked.submitted = agenda_.now();
  asked.deadline = agenda_.now() + timeout;
  single_deadlines_.emplace(asked.deadline, asked_.size());
  asked_.push_back(std::move(asked));
  return asked_.size() - 1;
}

void FlowGuarantees::on_result(std::uint64_t number, const Error* error, Authors found) {
  if (single_deadlines_.erase({asked_[number].deadline, number}) == 0)
    return fail("callback-twice", number, "is called back again");
  Asked& asked = asked_[number];
  asked.told = agenda_.now();
  asked.outcome = error == nullptr ? Told::succeeded : told_by(*error);
  asked.found = std::move(found);
  if (error != nullptr) check_cause(number, *error);
}

void FlowGuarantees::check_cause(std::uint64_t number, const Error& error) {
  if (error.cause == ErrorCause::concurrent_write)
    fail("no-rival", number, "blames a concurrent write, but there is only one client: " + error.describe());
}

void FlowGuarantees::on_idle() {
  if (!single_deadlines_.empty()) {
    const auto& [deadline, number] = *single_deadlines_.begin();
    if (deadline < agenda_.now()) fail("timeout", number, "is pending after its deadline");
  }
  for (const auto& [bulk, deadline] : bulk_deadlines_) {
    if (deadline < agenda_.now()) fail("bulk-late", fmt::format("bulk call {} should have ended", bulk));
  }
  // Reads may exceed the limit by an eighth, and several nodes each have a queue beyond it.
  const std::size_t limit = scenario_.options.limits.operations;
  if (scenario_.cluster.nodes == 1 && single_deadlines_.size() > limit + (limit + 7) / 8)
    fail("limit", fmt::format("{} operations are pending", single_deadlines_.size()));
}

// --- bulk calls ---

std::size_t FlowGuarantees::on_bulk(std::vector<Asked> entries, std::size_t max_failures) {
  bulks_.push_back({asked_.size(), entries.size(), max_failures});
  for (Asked& entry : entries) {
    entry.bulk = bulks_.size() - 1;
    entry.submitted = agenda_.now();
    asked_.push_back(std::move(entry));
  }
  return bulks_.size() - 1;
}

void FlowGuarantees::on_supplied(std::size_t number, std::uint64_t entries) {
  Bulk& bulk = bulks_[number];
  // The progress does not count skipped entries, of which a healthy cluster has none.
  const std::uint64_t skipped = scenario_.health == FlowScenario::Health::healthy ? 0 : bulk.max_failures;
  if (bulk.supplied > bulk.progress.succeeded + bulk.progress.failed + skipped + max_entries_ahead)
    fail("read-ahead", fmt::format("bulk call {} has read {} entries of its source", number, bulk.supplied));
  bulk.supplied += entries;
}

void FlowGuarantees::on_progress(std::size_t bulk, BulkProgress progress) {
  if (bulks_[bulk].ended) fail("progress", fmt::format("bulk call {} reports progress after its end", bulk));
  bulks_[bulk].progress = progress;
}

void FlowGuarantees::expect_stop(std::size_t bulk, ErrorCode code, std::optional<TimePoint> by) {
  if (bulks_[bulk].ended) return;
  bulks_[bulk].excuses.insert(code);
  if (!by) return;
  TimePoint& deadline = bulk_deadlines_.try_emplace(bulk, *by).first->second;
  deadline = std::min(deadline, *by);
}

void FlowGuarantees::on_result(std::size_t number, const BulkResult& result,
                               const std::vector<Result<std::optional<Entry>>>& found) {
  Bulk& bulk = bulks_[number];
  const auto wrong = [&](const char* check, const char* what) {
    fail(check, fmt::format("bulk call {} {}", number, what));
  };
  if (std::exchange(bulk.ended, true)) return wrong("callback-twice", "is called back again");
  bulk_deadlines_.erase(number);
  if (result.succeeded + result.failed.size() + result.not_tried.size() != result.taken || result.taken > bulk.count)
    return wrong("bulk-sum", "has numbers that do not add up to the entries taken");
  if (!result.stopped && result.taken != bulk.count)
    return wrong("bulk-sum", "leaves entries out, but has not stopped");
  if (result && !result.not_tried.empty()) return wrong("bulk-sum", "skips entries without an error");
  if (bulk.progress.succeeded != result.succeeded) wrong("progress", "has not reported its final numbers");
  if (!std::ranges::is_sorted(result.failed, {}, &BulkResult::Failed::index) ||
      !std::ranges::is_sorted(result.not_tried, {}, &BulkResult::NotTried::index))
    return wrong("bulk-lists", "has a list that is not sorted");

  for (std::uint64_t index = 0; index < bulk.count; ++index) {
    Asked& entry = asked_[bulk.first + index];
    entry.told = agenda_.now();
    entry.outcome = index < result.taken ? Told::succeeded : Told::not_applied;
    if (index < found.size() && found[index] && *found[index]) entry.found = authors_of((*found[index])->value);
  }
  const auto list = [&](std::uint64_t index, const std::string& key, Told outcome) {
    if (index >= result.taken || asked_[bulk.first + index].key != key ||
        std::exchange(asked_[bulk.first + index].outcome, outcome) != Told::succeeded)
      wrong("bulk-lists", "lists an entry twice, or one that it has not taken");
  };
  for (const BulkResult::Failed& failed : result.failed) list(failed.index, failed.key, told_by(failed.error));
  for (const BulkResult::NotTried& skipped : result.not_tried) list(skipped.index, skipped.key, Told::not_applied);
  if (violation_) return;
  for (const BulkResult::Failed& failed : result.failed) check_cause(bulk.first + failed.index, failed.error);
  if (found.empty()) check_lists(bulk, result);
  check_success(number, result);
}

// Writing the failed entries again, and then those not tried, must end with the last entry of each of their keys.
void FlowGuarantees::check_lists(const Bulk& bulk, const BulkResult& result) {
  std::map<std::string_view, std::uint64_t> repeated_last;
  const auto repeat = [&](const auto& listed) {
    if (asked_[bulk.first + listed.index].valid) repeated_last[listed.key] = bulk.first + listed.index;
  };
  std::ranges::for_each(result.failed, repeat);
  std::ranges::for_each(result.not_tried, repeat);
  for (std::uint64_t number = bulk.first; number < bulk.first + result.taken; ++number) {
    const auto last = repeated_last.find(asked_[number].key);
    if (asked_[number].valid && last != repeated_last.end() && last->second < number)
      return fail("bulk-reverts", number, fmt::format("is reverted by repeating operation {}", last->second));
  }
}

// A narrow link, a pause, a slow source and a slow opening fail no entry. Nor does a short restart, if it is
// repeatable.
void FlowGuarantees::check_success(std::size_t number, const BulkResult& result) {
  const Bulk& bulk = bulks_[number];
  const bool is_healthy = scenario_.health == FlowScenario::Health::healthy;
  if (!is_healthy && !(scenario_.health == FlowScenario::Health::restarts && asked_[bulk.first].repeatable)) return;
  // The deadline of a `get_many` may be shorter than a restart or an election.
  if (bulk.excuses.contains(ErrorCode::deadline_exceeded)) return;
  // The documented exception: an entry that is not repeatable was lost by the server, and read back too late to tell.
  const auto must_fail = [&](const BulkResult::Failed& failed) {
    const Asked& entry = asked_[bulk.first + failed.index];
    const auto was_lost = [&](const Write& write) {
      return write.number >= bulk.first + failed.index && write.record->applied == 0;
    };
    return !entry.valid || has_outlasted_slow_link(failed) ||
           (!entry.repeatable && failed.error.cause == ErrorCause::write_unconfirmed &&
            std::ranges::any_of(writes_[entry.key], was_lost));
  };
  if (static_cast<std::size_t>(std::ranges::count_if(result.failed, must_fail)) >= bulk.max_failures) return;
  if (is_healthy && bulk.excuses.empty() && sent_again_[number] > 1 + bulk.count / 8) {
    fail("sent-again",
         fmt::format("bulk call {} of {} entries has sent {} values again", number, bulk.count, sent_again_[number]));
  }
  const auto unexpected = [&](const Error& error) {
    if (!bulk.excuses.contains(error.code))
      fail("bulk-fails", fmt::format("bulk call {} fails although the cluster works: {}", number, error.describe()));
  };
  if (result.stopped) unexpected(*result.stopped);
  for (const BulkResult::Failed& failed : result.failed) {
    if (!must_fail(failed)) unexpected(failed.error);
  }
  // After such a timeout the call skips the other entries of the shard.
  if (std::ranges::any_of(result.failed, has_outlasted_slow_link)) return;
  // A source that fails ends the bulk call only after the earlier entries have been written.
  const bool was_interrupted = std::ranges::any_of(bulk.excuses, [](auto code) { return code != source_failure; });
  if (!was_interrupted && (!result.not_tried.empty() || result.taken < bulk.supplied))
    fail("bulk-fails", fmt::format("bulk call {} skips entries although the cluster works", number));
}

// --- the network and the servers ---

std::shared_ptr<ServerRecord> FlowGuarantees::on_call(const core::Call& call) {
  ++requests_;
  if (call.method == wire::Method::snapshot_shard || is_for_own_key(call)) return nullptr;
  const std::optional<std::uint64_t> number = traced_in(call.metadata);
  const bool writes = call.method != wire::Method::get;
  auto record = std::make_shared<ServerRecord>();
  if (number) in_flight_[call.id] = {*number, writes, record, has_wrong_hint(scenario_) && !is_warned_of_shards_};
  const bool carries_value = number && (writes || asked_.at(*number).kind == OperationKind::get);
  if (carries_value && given_up_.erase(*number) > 0) ++sent_again_[*asked_[*number].bulk];
  if (!writes) return record;
  const testing::Write write = decode_request(call.method, *call.payload + call.suffix).value().write;
  Authors value = authors_of(write.value);
  const auto is_of_key = [&](std::uint64_t each) { return each < asked_.size() && asked_[each].key == write.key; };
  if (!number || !is_of_key(*number) || !asked_[*number].valid || !std::ranges::all_of(value, is_of_key) ||
      value.empty() != (asked_[*number].kind == OperationKind::remove)) {
    fail("request", "no user has asked for this write of " + write.key);
    return nullptr;
  }
  record->clock = [this] { return agenda_.stamp(); };
  writes_[write.key].push_back({*number, std::move(value), record});
  return record;
}

// A value crosses the link again if the server has refused or lost it, which is not the client's fault, or if the
// client has given up its call.
void FlowGuarantees::on_reply(const core::Reply& reply) {
  const auto call = in_flight_.extract(reply.id);
  if (!call) return;
  const auto& [number, writes, record, with_wrong_number] = call.mapped();
  const Asked& asked = asked_.at(number);
  // A client that trusts a wrong number of shards can't know which reads open a shard. No value has crossed the link if
  // it gives one of them up during the opening.
  if (!writes && record->is_opening && with_wrong_number) return;
  const bool carries_value = writes || asked.kind == OperationKind::get;
  if (asked.bulk && carries_value &&
      (reply.status == core::grpc_status::deadline_exceeded || reply.status == core::grpc_status::cancelled))
    given_up_.insert(number);
}

void FlowGuarantees::at_end() {
  for (auto& [key, writes] : writes_) {
    std::erase_if(writes, [](const Write& write) { return write.record->applied == 0; });
    std::ranges::sort(writes, {}, [](const Write& write) { return write.record->place; });
    check_applied(writes);
  }
  for (std::uint64_t number = 0; number < asked_.size() && !violation_; ++number) {
    if (asked_[number].outcome == Told::pending) fail("callback-missing", number, "was never called back");
    if (asked_[number].outcome == Told::succeeded) check_stored(number, writes_[asked_[number].key]);
  }
}

// The writes that the servers have applied to one key, in order.
void FlowGuarantees::check_applied(const Writes& applied) {
  std::optional<std::uint64_t> latest;
  Authors before;
  for (const Write& write : applied) {
    Authors fresh = write.value.empty() ? Authors{write.number} : write.value;
    if (asked_[write.number].kind == OperationKind::update) {
      if (fresh.size() <= before.size() || !std::equal(before.begin(), before.end(), fresh.begin()))
        return fail("lost-update", write.number, "does not build on the value that it replaces");
      fresh.erase(fresh.begin(), fresh.begin() + static_cast<std::ptrdiff_t>(before.size()));
    }
    for (const std::uint64_t number : fresh) {
      if (asked_[number].outcome == Told::not_applied)
        fail("maybe-applied", number, "was applied, although it is reported as not tried or not applied");
      if (latest == number && !asked_[number].repeatable) fail("applied-twice", number, "was applied twice");
      if (latest > number) fail("order", number, fmt::format("was applied after operation {}", *latest));
      latest = number;
    }
    before = write.value;
  }
}

// Whether the success of the write `number` may stand for that of `later`, which was sent in its place.
bool FlowGuarantees::may_replace(std::uint64_t later, std::uint64_t number) const {
  const Asked& asked = asked_[number];
  if (later == number) return true;
  return later > number && asked.bulk == asked_[later].bulk && (asked.bulk || scenario_.options.writes.combine) &&
         asked.kind != OperationKind::update && asked_[later].kind != OperationKind::update;
}

// At some moment between its start and its callback, the key had the value that the operation has written or read.
void FlowGuarantees::check_stored(std::uint64_t number, const Writes& applied) {
  const Asked& asked = asked_[number];
  const auto explains = [&](const Authors& value) {
    if (asked.kind == OperationKind::get) return value == asked.found;
    if (!value.empty()) return std::ranges::any_of(value, [&](auto author) { return may_replace(author, number); });
    // A remove of a missing key is correct even if the server has lost it.
    for (std::uint64_t later = number; later < asked_.size() && asked_[later].submitted <= asked.told; ++later) {
      if (asked_[later].kind == OperationKind::remove && asked_[later].key == asked.key && may_replace(later, number))
        return true;
    }
    return false;
  };
  const auto first = std::ranges::find_if(applied, [&](const Write& it) { return it.record->at >= asked.submitted; });
  for (auto write = first; write != applied.end() && write->record->at <= asked.told; ++write) {
    if (explains(write->value)) return;
  }
  if (explains(first == applied.begin() ? Authors{} : std::prev(first)->value)) return;
  if (asked.kind == OperationKind::get) return fail("result", number, "returns a value that the key did not have");
  fail("lost-write", number, "has succeeded, but was not stored");
}

}  // namespace norikv::simulation
