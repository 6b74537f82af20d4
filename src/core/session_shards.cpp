#include <algorithm>
#include <memory>
#include <utility>
#include <vector>

#include <norikv/routing.hpp>

#include "core/session.hpp"

// What happens to operations while the shard count is unknown, and when it changes.
namespace norikv::core {

// --- while the shard count is unknown ---

/// Whether the server may have the operation's key in another shard than the client assumes. That is possible with a
/// given number too, because views take two seconds to disprove a wrong one.
bool Session::has_uncertain_shard(const Operation& op) const {
  const ShardRange possible = shard_knowledge().possible();
  return is_of_key(op.method()) &&
         jump_hash(op.request().key, std::max(possible.most, total_shards_)) >= possible.least;
}

void Session::search_shard_count(TimePoint now) {
  const std::optional<std::string> key =
      closing_.has_grace_ended ? std::nullopt : topology_.shard_knowledge().take_search_key(now);
  if (!key) return;
  // In a cluster without leaders the previous read is still retrying, although its refusal has shown its shard.
  if (const Operation* const previous = operations_.find(search_read_)) {
    if (previous->request().key == key_hash(*key)) return;
    fail(search_read_, ErrorCode::cancelled, "the search has gone on", now);
  }
  search_read_ = add_background_read(key_hash(*key), wire::encode_get(*key), now);
}

/// A read that nobody waits for. It may have to open a shard, so a short timeout of the user does not apply.
OpId Session::add_background_read(std::uint64_t key, std::string payload, TimePoint now) {
  constexpr Duration shortest_timeout = std::chrono::seconds{5};
  Request request;
  request.origin = Request::Origin::background;
  request.key = key;
  request.shard = jump_hash(key, total_shards_);
  request.payload = std::make_shared<const std::string>(std::move(payload));
  request.deadline = now + std::max(env_.options.timeout, shortest_timeout);
  Operation& op = add_own_read(std::move(request), now);
  op.retries.end_at_outage();
  set_deadline_timer(op);
  operations_.resume(op);
  return op.id();
}

/// Must come before anything else that looks at the shards of operations.
void Session::follow_shard_count(TimePoint now) {
  const ShardKnowledge& knowledge = shard_knowledge();
  if (std::exchange(shard_revision_, knowledge.revision()) == knowledge.revision()) return;
  const bool has_new_total = std::exchange(total_shards_, knowledge.total()) != knowledge.total();
  if (has_new_total) {
    operations_.add_shards(total_shards_);
    confirmer_.forget_shards();
    calls_.for_each([&](CallRecord& call) {
      if (is_of_key(call.method)) call.shard = jump_hash(call.key, total_shards_);
    });
  }
  confirmer_.judge_suspects();
  if (topology_.publish_queueing_range() || has_new_total) move_operations(now);
  writes_.set_shards_with_lane(knowledge.shards_with_own_queue());
  review_openings(now);
}

// --- at a change ---

void Session::locate(Request& request, TimePoint now) const {
  const std::uint32_t shard = leader_table().shard_of(request);
  if (request.clock_stopped && shard != request.shard)
    *request.clock_stopped += stalls_.stopped_for_shard(shard, now) - stalls_.stopped_for_shard(request.shard, now);
  request.shard = shard;
}

/// Gives all operations their new shards and lanes. All writes of a key move together. The one that may be at the
/// server takes the key's new place first, and the others queue behind it in their order.
void Session::move_operations(TimePoint now) {
  const std::uint32_t lanes = cluster_state().lane_count();
  // Without views the count is never found, so all queued writes queue again, in the order that the options give them.
  const bool relies_on_options = !leader_table().queueing_range() && shard_knowledge().is_count_unknown();
  writes_.set_shards_with_lane(shard_knowledge().shards_with_own_queue());
  writes_.move_settling(lanes);
  calls_.for_each([&](CallRecord& call) {
    if (!call.place || !is_of_key(call.method) || call.place->lane == jump_hash(call.key, lanes)) return;
    writes_.leave(*call.place, WritePipeline::Leave::at_once, now);
    call.place = Place{jump_hash(call.key, lanes), call.key, true};
    writes_.enter_started(*call.place, OpId{});
  });
  std::vector<const Operation*> queued;
  bool has_met_snapshot = false;
  for (const OpId id : operations_.ids()) {
    Operation& op = operations_.at(id);
    const Place former = op.request().place();
    if (leader_table().shard_of(op.request()) != op.shard()) {
      if (op.only_finds_leader()) {
        fail(id, ErrorCode::cancelled, "its key is in another shard", now);
        continue;
      }
      move_to_new_shard(op, now);
    }
    leader_table().locate(op.request());
    if (relies_on_options && !op.has_place()) op.request().has_uncertain_lane = false;
    // A snapshot keeps its lane, but must stay behind the earlier writes that move there, and ahead of the later ones.
    has_met_snapshot = has_met_snapshot || (op.request().is_exclusive() && !op.has_place());
    const bool queues_again = (relies_on_options || has_met_snapshot) && !op.has_place();
    if (!op.writes() || (op.request().place() == former && !queues_again)) continue;
    leave_former_lane(op, former, now);
    if (!op.has_place()) queued.push_back(&op);
  }
  for (const Operation* const op : queued) writes_.enter_queued(op->request().as_queued());
}

void Session::move_to_new_shard(Operation& op, TimePoint now) {
  const Waits waits = op.waits();
  stop_waiting(op);
  if (waits == Waits::token || waits == Waits::leader || waits == Waits::opening || waits == Waits::slot)
    operations_.resume(op);
  operations_.change_shard(op, [&] { locate(op.request(), now); });
}

/// A write that may be at the server takes its new place at once. Any other is left without a place.
void Session::leave_former_lane(Operation& op, const Place& former, TimePoint now) {
  if (!op.has_place()) return writes_.abandon(former, op.id(), now);
  writes_.leave(former, WritePipeline::Leave::at_once, now);
  const bool is_sent = op.in_flight.any() && op.stage_effect() == Effect::write;
  op.is_requeued = !is_sent && !op.write.summary().may_be_applied;
  if (op.is_requeued) return;
  // Several such writes can meet in one lane, so none of them can have the place of the whole shard.
  op.request().ordered_by_key = true;
  writes_.enter_started(op.request().place(), op.id());
}

/// A write that had started in its former lane has its new place. It continues at the stage that it has reached, unless
/// it also waits for something else, which will continue it.
void Session::resume_requeued(Operation& op) {
  op.is_requeued = false;
  if (op.waits() == Waits::lane) operations_.resume(op);
}

}  // namespace norikv::core
