#include <algorithm>
#include <memory>
#include <utility>

#include <norikv/routing.hpp>

#include "core/session.hpp"

// The search for a shard's leader: one operation tries the nodes, and the others wait for its result. A search is an
// ordinary operation, with the usual timeouts and pauses. If a get is waiting, that get is the searcher.
namespace norikv::core {

void Session::await_leader(Operation& op, TimePoint now) {
  if (op.in_flight.any()) return;  // the pending reply continues the operation
  const std::uint32_t shard = op.shard();
  op.wait_for(Waits::leader);
  // A read that confirms a write can't search, because it handles failures differently.
  const bool may_search = op.method() == wire::Method::get && op.request().proves_leader() && !op.write.confirms();
  const TimePoint half = now + (op.request().deadline - now) / 2;
  search_.wait(shard, {op.id(), may_search}, half);
  // Shorten the searcher's backoff, which may exceed this operation's timeout, unless the server is throttling.
  const std::optional<OpId> searcher = search_.find(shard)->searcher;
  if (!searcher) return;
  const Operation& other = operations_.at(*searcher);
  if (!other.retries.throttled()) env_.timers.bring_forward(other.timers.wake, half);
}

/// Starts, ends or suspends the shard's search after its waiters, its searcher or the leader have changed.
void Session::update_search(std::uint32_t shard, TimePoint now) {
  LeaderSearch::Search* const search = search_.find(shard);
  if (search == nullptr) return;
  if (topology_.cluster().leader_is_confirmed(shard)) return end_search(search_.end(shard), now);
  if (!search->waiters.empty()) {
    if (!search->searcher) start_search(*search, shard, now);
  } else if (!search->searcher) {
    search_.suspend(shard);
  } else if (operations_.at(*search->searcher).only_finds_leader()) {
    fail(*search->searcher, ErrorCode::cancelled, "nobody waits", now);
  }
}

void Session::start_search(LeaderSearch::Search& search, std::uint32_t shard, TimePoint now) {
  const std::optional<OpId> reader = LeaderSearch::take_searcher(search);
  Operation& op = reader ? operations_.at(*reader) : add_probe(search, shard, now);
  search.searcher = op.id();
  op.route.start_search(search.rotation);
  for (const std::size_t node : op.route.refusals()) router_.rounds().mark_asked(node, op.route.rotation(), now);
  if (search.next_round > now)
    pause(op, search.next_round, Waits::pause);
  else
    operations_.resume(op);
}

/// Adds an internal read that searches when no waiting operation can. Writes can't, because they might hang at a node
/// that is not the leader.
Operation& Session::add_probe(const LeaderSearch::Search& search, std::uint32_t shard, TimePoint now) {
  Request request;
  request.shard = shard;
  const auto of_key = std::ranges::find_if(search.waiters, [this](const LeaderSearch::Waiter& waiter) {
    return !wire::is_vector(operations_.at(waiter.id).request().method);
  });
  // Vectors have no key, but are stored in shard 0.
  request.payload = std::make_shared<const std::string>(of_key != search.waiters.end()
                                                            ? wire::encode_get_of(*operations_.at(of_key->id).payload())
                                                            : wire::encode_get(key_of_shard_0));
  request.key = of_key != search.waiters.end() ? operations_.at(of_key->id).request().key : key_hash(key_of_shard_0);
  request.deadline = TimePoint::max();  // it is cancelled when its last waiter leaves
  return add_own_read(std::move(request), now);
}

Operation& Session::add_own_read(Request&& request, TimePoint now) {
  request.id = OpId{probe_id_bit | own_reads_++};
  request.method = wire::Method::get;
  request.submitted = now;
  if (!request.is_recheck()) env_.counters.requests.probes.add();
  Operation& op = operations_.add(std::move(request), Callback{});
  observer_.on_start(op, now);
  return op;
}

void Session::end_search(const LeaderSearch::Search& search, TimePoint now) {
  if (search.searcher) {
    Operation& searcher = operations_.at(*search.searcher);
    searcher.route.stop_search();
    if (searcher.only_finds_leader()) {
      fail(*search.searcher, ErrorCode::cancelled, "the leader is known", now);
    } else {
      schedule_second(searcher, now);
      if (searcher.waits() == Waits::pause || searcher.waits() == Waits::slot || searcher.waits() == Waits::opening) {
        leave_slot_queue(searcher);
        operations_.resume(searcher);
      }
    }
  }
  for (const LeaderSearch::Waiter& waiter : search.waiters) operations_.resume(operations_.at(waiter.id));
}

}  // namespace norikv::core
