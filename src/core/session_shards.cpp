#include <memory>
#include <utility>
#include <vector>

#include <norikv/routing.hpp>

#include "core/session.hpp"

// What a doubt about the number of shards, and a change of that number, mean for operations.
namespace norikv::core {
namespace {

bool expects_views(const ShardNumber& number, const Streams& streams, std::size_t node) {
  return number.has_view(node) || streams.is(node, ConnectionState::connecting);
}

}  // namespace

// --- in doubt ---

/// It can be true of a trusted number too, because views take two seconds to disprove a wrong one.
bool Session::has_uncertain_shard(const Operation& op) const {
  const ShardNumber& number = topology_.cluster().shard_number();
  return is_of_key(op.method()) && number.may_not_exist(jump_hash(op.request().key, number.possible_or_assumed().most));
}

/// Whether the write request may be sent now. It is not delayed without views, because the doubt would then never end.
bool Session::try_pass_spacing(Operation& op, std::size_t node, TimePoint now) {
  using Spacing = Operation::Spacing;
  if (op.spacing == Spacing::queued) return false;
  const ShardNumber& number = topology_.cluster().shard_number();
  if (std::exchange(op.spacing, Spacing::none) == Spacing::granted || !number.in_doubt()) return true;
  if (!expects_views(number, streams_, node) || !is_of_key(op.method()) || confirmer_.is_reliable(node)) return true;
  if (spacing_.try_send(op.id(), op.request().key, now)) return true;
  op.spacing = Spacing::queued;
  return false;
}

void Session::on_spacing_timer(std::uint32_t shard, TimePoint now) {
  const ClusterState& cluster = topology_.cluster();
  bool keeps_spacing = false;  // not after all streams were refused or have stayed silent
  for (std::size_t node = 0; node < cluster.index_count(); ++node)
    keeps_spacing = keeps_spacing || expects_views(cluster.shard_number(), streams_, node);
  const auto grant = [this](OpId id) {
    Operation* const op = operations_.find(id);
    if (op == nullptr) return;
    op->spacing = Operation::Spacing::granted;
    resume_write(*op);
  };
  const auto is_pending = [this](OpId id) { return operations_.find(id) != nullptr; };
  if (!keeps_spacing)
    std::ranges::for_each(spacing_.take_all(), grant);
  else if (const std::optional<OpId> next = spacing_.take_next(shard, now, is_pending))
    grant(*next);
}

/// Does nothing if the write also waits for something else, which will continue it.
void Session::resume_write(Operation& op) {
  if (op.waits() == Waits::lane && !env_.timers.pending(op.timers.wake)) operations_.resume(op);
}

void Session::search_shard_number(TimePoint now) {
  if (closing_.begun || operations_.find(search_read_) != nullptr) return;
  const std::optional<std::string> key = topology_.take_search_key(now);
  if (!key) return;
  Request request;
  request.origin = Request::Origin::poll;  // nothing waits for it
  request.key = key_hash(*key);
  request.shard = jump_hash(request.key, total_shards_);
  request.payload = std::make_shared<const std::string>(wire::encode_get(*key));
  request.deadline = now + env_.options.timeout;
  Operation& op = add_own_read(std::move(request), now);
  search_read_ = op.id();
  set_deadline_timer(op);
  operations_.resume(op);
}

/// Must come before anything else that looks at the shards of operations.
void Session::follow_shard_number(TimePoint now) {
  const ClusterState& cluster = topology_.cluster();
  const ShardNumber& number = cluster.shard_number();
  if (std::exchange(shard_revision_, number.revision()) == number.revision()) return;
  if (std::exchange(total_shards_, number.total()) != number.total()) move_to_new_shards(now);
  for (const OpId id : spacing_.set_possible(number.possible_or_assumed())) {
    Operation* const op = operations_.find(id);
    if (op == nullptr) continue;
    op->spacing = Operation::Spacing::none;
    resume_write(*op);
  }
  if (!std::exchange(shards_in_doubt_, number.in_doubt()) && number.in_doubt()) find_further_openings(now);
  for (const CallId id : openings_.calls()) {
    const CallRecord& call = calls_.at(id);
    openings_.set_shards(id, call.node, cluster.may_open(call.node, call.shard, call.key));
  }
  openings_.forget_waiters();
  std::set<OpId> waiters;
  operations_.for_each([&](const Operation& op) {
    if (op.waits() == Waits::opening) waiters.insert(op.id());
  });
  resume_opening_waiters(waiters);
}

// --- at a change ---

void Session::locate(Request& request, TimePoint now) const {
  const std::uint32_t shard = leader_table().shard_of(request);
  if (request.clock_stopped && shard != request.shard)
    *request.clock_stopped += stalls_.stopped_for_shard(shard, now) - stalls_.stopped_for_shard(request.shard, now);
  request.shard = shard;
}

/// All writes of a key move together. The one that may be at the server takes the key's new place first, and the
/// others queue behind it in their order.
void Session::move_to_new_shards(TimePoint now) {
  operations_.add_shards(total_shards_);
  confirmer_.forget_shards();
  writes_.move_settling(total_shards_);
  calls_.for_each([&](CallRecord& call) {
    if (!is_of_key(call.method)) return;
    call.shard = jump_hash(call.key, total_shards_);
    if (!call.place || call.place->lane == call.shard) return;
    writes_.leave(*call.place, WritePipeline::Leave::at_once, now);
    call.place = Place{call.shard, call.key, true};
    writes_.enter_started(*call.place, OpId{});
  });
  std::vector<const Operation*> queued;
  for (const OpId id : operations_.ids()) {
    Operation& op = *operations_.find(id);
    if (leader_table().shard_of(op.request()) == op.shard()) continue;
    if (op.only_finds_leader()) {
      fail(id, ErrorCode::cancelled, "its key is in another shard", now);
      continue;
    }
    move_to_new_shard(op, now);
    if (op.writes() && !op.has_place()) queued.push_back(&op);
  }
  for (const Operation* const op : queued) writes_.enter_queued(op->request().as_queued());
}

void Session::move_to_new_shard(Operation& op, TimePoint now) {
  const Waits waits = op.waits();
  stop_waiting(op);
  if (waits == Waits::token || waits == Waits::leader || waits == Waits::opening || waits == Waits::slot)
    operations_.resume(op);
  const Place former = op.request().place();
  operations_.change_shard(op, [&] { locate(op.request(), now); });
  if (!op.writes()) return;
  if (!op.has_place()) return writes_.abandon(former, op.id(), now);

  writes_.leave(former, WritePipeline::Leave::at_once, now);
  const bool is_sent = op.in_flight.any() && op.stage_effect() == Effect::write;
  op.is_requeued = !is_sent && !op.write.summary().may_be_applied;
  if (op.is_requeued) return;
  // Several such writes can meet in one shard, so none of them can have the place of the whole shard.
  op.request().ordered_by_key = true;
  writes_.enter_started(op.request().place(), op.id());
}

/// A write that had started under the former number has its new place. It continues at the stage that it has reached.
void Session::resume_requeued(Operation& op) {
  op.is_requeued = false;
  resume_write(op);
}

}  // namespace norikv::core
