#include <algorithm>
#include <memory>
#include <unordered_set>
#include <utility>

#include "core/session.hpp"

// What the cluster's changes mean for operations, and the search for leaders that are not known.
namespace norikv::core {
namespace {

// Vectors have no key. They are kept in shard 0, so the search for their leader asks for a key of that shard: this one
// is in it whether there is one shard or 2^20, for jump hash moves keys to new shards only.
constexpr std::string_view key_of_shard_0 = "vectors 266448";

}  // namespace

void Session::on_view(WatchId id, wire::LeaderView view, TimePoint now) {
  topology_.on_view(id, std::move(view), now);
  run(now);
}

void Session::on_stream_end(const StreamEnd& end, TimePoint now) {
  topology_.on_stream_end(end, now);
  run(now);
}

void Session::set_nodes(const std::vector<std::string>& addresses, TimePoint now) {
  topology_.set_nodes(addresses, now);
  run(now);
}

void Session::reopen_streams(TimePoint now) {
  topology_.reopen_streams(now);
  run(now);
}

void Session::on_cluster_change(const Topology::News& news, TimePoint now) {
  const ClusterState& cluster = topology_.cluster();
  calls_.add_nodes(cluster.slot_count());
  confirmer_.add_nodes(cluster.slot_count());
  std::vector<OpId> waited;  // for nodes that are gone, or do not lead their shard any more
  const auto add = [&](const std::vector<OpId>& more) { waited.insert(waited.end(), more.begin(), more.end()); };
  for (const std::size_t node : news.removed) add(calls_.take_queue(node));
  for (const std::size_t node : news.added) calls_.start_afresh(node);
  const std::unordered_set<std::uint32_t> shards{news.shards.begin(), news.shards.end()};
  if (!shards.empty()) add(calls_.take_queued(shards));
  const auto watch = [&](Operation& op) {
    if (router_.hangs_at_old_leader(op) && !env_.timers.pending(op.timers.second)) schedule_second(op, now);
  };
  for (const std::uint32_t shard : shards) {
    search_.mark_changed(shard);
    operations_.for_each_of_shard(shard, watch);
  }
  for (const OpId id : waited) {
    Operation& op = *operations_.find(id);
    op.leave_queue();
    operations_.resume(op);
  }
  if (news.nodes_changed) {  // a leader's node may not be down any more
    search_.mark_all_changed();
    operations_.for_each(watch);
  }
  if (!news.removed.empty()) forget_nodes(now);
  readiness_.on_nodes(cluster.nodes_heard_of(), cluster.node_count());
}

/// Gives up the slots of nodes that are long gone. What still names one keeps it until a later node is removed.
void Session::forget_nodes(TimePoint now) {
  const std::vector<std::size_t> gone = topology_.cluster().long_gone();
  if (gone.empty()) return;
  std::vector<bool> named(calls_.nodes());
  operations_.for_each([&](const Operation& op) { op.mark_nodes(named); });
  topology_.mark_nodes(named);
  const std::vector<std::size_t> unused = calls_.forget(gone, std::move(named), now);
  for (const std::size_t node : unused) confirmer_.forget(node);
  topology_.give_up(unused);
}

// --- the search for a leader: one asks around for all ---

void Session::await_leader(Operation& op, TimePoint now) {
  if (op.in_flight.any()) return;  // its answer decides how to go on
  const std::uint32_t shard = op.shard();
  op.wait_for(Waits::leader);
  // What a read for a write meets (a token that may only write, say) tells something else than that of a search.
  const bool may_search = op.method() == wire::Method::get && op.request().proves_leader() && !op.reads_for_write();
  const TimePoint half = now + (op.request().deadline - now) / 2;
  search_.wait(shard, {op.id(), may_search}, half);
  // The search may pause for longer than this one has time. (A server that is busy is left alone.)
  const std::optional<OpId> searcher = search_.find(shard)->searcher;
  if (!searcher) return;
  const Operation& other = *operations_.find(*searcher);
  if (!other.retries.throttled()) env_.timers.bring_forward(other.timers.wake, half);
}

void Session::settle_search(std::uint32_t shard, TimePoint now) {
  LeaderSearch::Search* const search = search_.find(shard);
  if (search == nullptr) return;
  if (topology_.cluster().leader_is_confirmed(shard)) return end_search(*search_.end(shard), now);
  if (!search->waiters.empty()) {
    if (!search->searcher) start_search(*search, shard, now);
  } else if (!search->searcher) {
    search_.suspend(shard);
  } else if (operations_.find(*search->searcher)->is_probe()) {
    fail(*search->searcher, ErrorCode::cancelled, "nobody waits", now);
  }
}

void Session::start_search(LeaderSearch::Search& search, std::uint32_t shard, TimePoint now) {
  const std::optional<OpId> reader = LeaderSearch::take_searcher(search);
  Operation& op = reader ? *operations_.find(*reader) : add_probe(search, shard, now);
  search.searcher = op.id();
  op.route.start_search(search.rotation);
  for (const std::size_t node : op.route.refusals()) router_.rounds().count_in(node, op.route.rotation(), now);
  if (search.next_round > now)
    pause(op, search.next_round, Waits::pause);
  else
    operations_.resume(op);
}

/// A read of the session's own, for those that can't search themselves: a write might hang at a node that does not
/// lead.
Operation& Session::add_probe(const LeaderSearch::Search& search, std::uint32_t shard, TimePoint now) {
  Request request;
  request.id = OpId{probe_id_bit | env_.counters.probes.value()};
  request.method = wire::Method::get;
  request.shard = shard;
  const auto of_key = std::ranges::find_if(search.waiters, [this](const LeaderSearch::Waiter& waiter) {
    return !wire::is_vector(operations_.find(waiter.id)->request().method);
  });
  request.payload = std::make_shared<const std::string>(
      of_key != search.waiters.end() ? wire::encode_get_of(*operations_.find(of_key->id)->payload())
                                     : wire::encode_get(key_of_shard_0));
  request.submitted = now;
  request.deadline = TimePoint::max();  // it ends when nobody waits any more
  env_.counters.probes.add();
  Operation& op = operations_.add(std::move(request), Callback{});
  observer_.on_start(op, now);
  return op;
}

void Session::end_search(const LeaderSearch::Search& search, TimePoint now) {
  if (search.searcher) {
    Operation& searcher = *operations_.find(*search.searcher);
    searcher.route.stop_search();
    if (searcher.is_probe()) {
      fail(*search.searcher, ErrorCode::cancelled, "the leader is known", now);
    } else {
      schedule_second(searcher, now);
      if (searcher.waits() == Waits::pause || searcher.waits() == Waits::slot) {
        leave_queue(searcher);
        operations_.resume(searcher);
      }
    }
  }
  for (const LeaderSearch::Waiter& waiter : search.waiters) operations_.resume(*operations_.find(waiter.id));
}

}  // namespace norikv::core
