#include <algorithm>
#include <memory>
#include <utility>

#include "simulation/flow/mutation.hpp"

namespace norikv::simulation {
namespace {

using namespace std::chrono_literals;

template <class Change>
void change_requests(flow::BulkOrder& order, Change change) {
  order.encode = [encode = std::move(order.encode), change](const KeyValue& entry, std::uint64_t index) mutable {
    core::Request request = encode(entry, index);
    change(request);
    return request;
  };
}

const FlowMutation all_of_flow[] = {
    {"a skipped entry is not listed",
     [](BulkResult& result) {
       if (!result.not_tried.empty()) result.not_tried.pop_back();
     }},
    {"a skipped entry counts as succeeded",
     [](flow::BulkOrder& order) {
       order.callback = [callback = std::move(order.callback), progress = order.progress](BulkResult result) mutable {
         result.succeeded += std::exchange(result.not_tried, {}).size();
         progress({result.succeeded, result.failed.size()});
         callback(std::move(result));
       };
     }},
    {"an entry with an unknown outcome is reported as not applied",
     [](BulkResult& result) {
       for (BulkResult::Failed& failed : result.failed) failed.error.maybe_applied = false;
     }},
    {"the last skipped entry is listed as failed, before earlier ones of its key",
     [](BulkResult& result) {
       if (result.not_tried.empty() || !result.failed.empty()) return;
       result.failed.push_back({result.not_tried.back().index, result.not_tried.back().key, result.error()});
       result.not_tried.pop_back();
     }},
    {"every entry is repeatable",
     [](flow::BulkOrder& order) {
       change_requests(order, [](core::Request& request) { request.may_apply_twice = request.ordered_by_key; });
     }},
    {"a source is read to its end at once",
     [](flow::BulkOrder& order) {
       if (!order.next) return;
       for (auto entry = order.next(); entry && *entry; entry = order.next()) order.entries.push_back(**entry);
       order.next = {};
     }},
    {"an entry has three timeouts", [](flow::BulkOrder& order) { order.timeout *= 3; }},
    {"the bytes that move on a link are ignored", [](core::LinkTraffic& traffic) { traffic = {}; }},
    {"the timeout of a call is never postponed", [](FlowMutation::Postponed& until) { until.reset(); }},
    {"a single operation has more time than its timeout", [](core::Request& request) { request.deadline += 200ms; }},
    {"the writes of a busy key overtake each other",
     [](core::Request& request) {
       request.ordered_by_key = true;
       request.key = std::to_underlying(request.id);
     }},
    {"an update function is applied twice",
     [](core::Request& request) {
       if (!request.conditional) return;
       auto& update = request.conditional->update;
       update = [once = std::move(update)](const std::optional<Entry>& found) mutable {
         return once(Entry{*once(found).value(), {}});
       };
     }},
    {"a write that has timed out is reported as not applied",
     [](core::Outcome& outcome) {
       if (!outcome && outcome.error().code == ErrorCode::deadline_exceeded) outcome.error().maybe_applied = false;
     }},
};

}  // namespace

std::span<const FlowMutation> flow_mutations() { return all_of_flow; }

}  // namespace norikv::simulation
