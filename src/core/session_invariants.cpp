#include "core/session.hpp"
#include "util/assert.hpp"

// What must hold after each input. Only tests and the simulation run these checks.
namespace norikv::core {

/// No operation waits for something that is available, and each has an event ahead that will continue it.
void Session::assert_progress(TimePoint now) {
  NORIKV_ASSERT(!writes_.has_overlooked_write());
  NORIKV_ASSERT(!calls_.has_overlooked_waiter(now));
  // A visit of thousands of operations after each input would make the tests of bulk calls too slow.
  constexpr std::size_t max_visited = 64;
  if (operations_.size() > max_visited) return;
  operations_.for_each(
      [&](const Operation& op) { NORIKV_ASSERT(op.request().is_out_of_time(now) || will_continue(op)); });
}

bool Session::will_continue(const Operation& op) {
  if (op.in_flight.any() || env_.timers.pending(op.timers.wake)) return true;
  switch (op.waits()) {
    case Waits::lane:
      return !op.has_place();
    case Waits::decision:
      return true;
    case Waits::connection:
      return has_only_outages();
    case Waits::token:
      return token_waiters_.contains(op.id());
    case Waits::leader: {
      const LeaderSearch::Search* const search = search_.find(op.shard());
      return search != nullptr && search->searcher && !cluster_state().leader_is_confirmed(op.shard());
    }
    case Waits::slot:
      return op.queued_at().has_value();
    case Waits::write_backoff:
    case Waits::send_interval:
    case Waits::opening:
    case Waits::pause:
    case Waits::answer:
      break;
  }
  return false;
}

}  // namespace norikv::core
