#include <algorithm>
#include <memory>
#include <utility>

#include "core/session.hpp"

// The search for a shard's leader: one operation tries the nodes, and the others wait for its result.
namespace norikv::core {
namespace {

// Vectors have no key. They are kept in shard 0, so the search for their leader asks for a key of that shard: this one
// is in it whether there is one shard or 2^20, for jump hash moves keys to new shards only.
constexpr std::string_view key_of_shard_0 = "vectors 266448";

}  // namespace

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
  request.id = OpId{probe_id_bit | env_.counters.requests.probes.value()};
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
  env_.counters.requests.probes.add();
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
