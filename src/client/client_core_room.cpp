#include <algorithm>
#include <thread>
#include <utility>

#include "client/client_core.hpp"
#include "client/refusals.hpp"

// Back-pressure: load events, and the waiters of `when_room`.
namespace norikv::detail {
namespace {

core::Reservations::Caller this_caller() { return std::hash<std::thread::id>{}(std::this_thread::get_id()); }

}  // namespace

LoadEvent ClientCore::load(EventKind kind) const {
  return {kind, !admission_.is_full(), admission_.operations(), admission_.bytes()};
}

void ClientCore::report_load() {
  session_.defer([this, event = load(EventKind::change)] { events_.publish(event); });
}

void ClientCore::filled_up() {
  if (!admission_.try_mark_full()) return;
  enter_later([this](Context context) {
    if (context != Context::on_loop) return;
    report_load();
    made_room();  // operations may have completed before the client was marked full
  });
}

void ClientCore::when_room(std::size_t operations, ReadyCallback callback) {
  if (!callback) return;
  if (forked()) return callback(tl::make_unexpected(closed_by_fork()));
  enter([this, operations, caller = this_caller(), callback = std::move(callback)](Context context) mutable {
    if (context == Context::after_close) return callback(tl::make_unexpected(closed()));
    if (shutdown_.begun()) {
      session_.deliveries().emplace_back(core::ReadyResult{std::move(callback), tl::make_unexpected(closed())});
      return;
    }
    reservations_.cancel(caller);
    if (caller != this_caller()) callback = with_reservation(caller, operations, std::move(callback));
    admission_.wait(operations, std::move(callback));
    made_room();
  });
}

ReadyCallback ClientCore::with_reservation(core::Reservations::Caller caller, std::size_t operations,
                                           ReadyCallback callback) {
  return [this, caller, operations, callback = std::move(callback)](Result<void> room) mutable {
    if (room) reservations_.add(caller, std::min(operations, options_.limits.operations), now());
    woken_ = caller;
    callback(std::move(room));
    woken_.reset();
  };
}

void ClientCore::used_room() {
  if (!admission_.has_room()) filled_up();
  if (reservations_.total() == 0) return;
  if (on_loop_thread()) {
    if (woken_) reservations_.cancel(*woken_);  // the callback itself submits, not the thread that has asked
    return;
  }
  enter_later([this, caller = this_caller()](Context context) {
    if (context == Context::on_loop) reservations_.use(caller);
  });
}

/// Wakes one waiter at a time, so that the next one sees what the callback has submitted.
void ClientCore::made_room() {
  if (admission_.try_mark_recovered()) report_load();
  if (waking_ || !admission_.has_satisfied(reservations_.total())) return;
  waking_ = true;
  session_.defer([this] {
    if (ReadyCallback waiter = admission_.take_satisfied(reservations_.total())) waiter({});
    waking_ = false;
    made_room();
  });
}

}  // namespace norikv::detail
