#include "flow/room_waiters.hpp"

#include <algorithm>
#include <utility>

namespace norikv::flow {

std::uint64_t RoomWaiters::add(std::size_t operations, std::optional<Reservations::Caller> thread,
                               ReadyCallback callback) {
  if (thread) reservations_.cancel(*thread);
  waiters_.push_back({++last_id_, std::min(operations, max_operations_), thread, std::move(callback)});
  wake();
  return last_id_;
}

void RoomWaiters::discard(std::uint64_t id) {
  const auto found = std::ranges::lower_bound(waiters_, id, {}, &Waiter::id);
  if (found == waiters_.end() || found->id != id) return;
  // The callback is destroyed last, because that can resume a coroutine that waits again.
  const ReadyCallback callback = std::move(found->callback);
  waiters_.erase(found);
  wake();
}

void RoomWaiters::wake() {
  if (is_waking_ || !first_has_room()) return;
  is_waking_ = true;
  session_.defer([this] {
    if (first_has_room()) call_first();  // an earlier callback may have used the room
    is_waking_ = false;
    wake();
  });
}

bool RoomWaiters::first_has_room() const {
  return !empty() && admission_.has_room(waiters_.front().operations, reservations_.total()) &&
         admission_.has_released_since_rejection();
}

void RoomWaiters::call_first() {
  Waiter waiter = std::move(waiters_.front());
  waiters_.pop_front();
  ++woken_;
  if (waiter.thread) reservations_.add(*waiter.thread, waiter.operations, clock_());
  calling_ = waiter.thread;
  waiter.callback({});
  calling_.reset();
}

void RoomWaiters::on_submitted(std::optional<Reservations::Caller> thread) {
  if (thread)
    reservations_.use(*thread);
  else if (calling_)
    reservations_.cancel(*calling_);  // the callback itself submits, and not the thread that has waited
}

bool RoomWaiters::is_kept_out_only_by(Admission::Amount jobs) const {
  // After a rejection the waiter also needs an operation to end. A running job will end, but other operations may hang.
  return !empty() && (jobs.operations > 0 || admission_.has_released_since_rejection()) &&
         admission_.has_room_without(jobs, waiters_.front().operations, reservations_.total());
}

void RoomWaiters::close(const Error& error) {
  bool has_room = admission_.has_released_since_rejection();
  for (Waiter& waiter : std::exchange(waiters_, {})) {
    has_room = has_room && admission_.has_room(waiter.operations);
    session_.deliver({std::move(waiter.callback), has_room ? Result<void>{} : tl::make_unexpected(error)});
  }
}

}  // namespace norikv::flow
