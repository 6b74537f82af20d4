#include <thread>
#include <utility>

#include "client/client_core.hpp"
#include "client/requests/refusals.hpp"

// Back-pressure: load events, and the way of `when_room` and its reservations from any thread to `flow::RoomWaiters`.
namespace norikv::detail {
namespace {

flow::Reservations::Caller this_caller() { return std::hash<std::thread::id>{}(std::this_thread::get_id()); }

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

void ClientCore::when_room(std::size_t operations, ScopeRef scope, ReadyCallback callback) {
  if (!callback) return;
  ScopeMember* const member = tie_to(scope, callback);
  enter([this, operations, member, caller = this_caller(), callback = std::move(callback)](Context context) mutable {
    if (context == Context::after_close) return fail(callback, closed_error());
    if (shutdown_.begun()) return session_.deliver({std::move(callback), Result<void>{tl::make_unexpected(closed())}});
    const auto thread = caller == this_caller() ? std::nullopt : std::optional{caller};
    const std::uint64_t id = flow_.waiters().add(operations, thread, std::move(callback));
    if (member != nullptr) discard_with_scope(*member, [this, id] { flow_.waiters().discard(id); });
  });
}

void ClientCore::used_room() {
  if (!admission_.has_room()) filled_up();
  if (!flow_.waiters().has_reservations()) return;
  if (on_loop_thread()) return flow_.waiters().on_submitted(std::nullopt);
  enter_later([this, caller = this_caller()](Context context) {
    if (context == Context::on_loop) flow_.waiters().on_submitted(caller);
  });
}

void ClientCore::made_room() {
  if (admission_.try_mark_recovered()) report_load();
  flow_.waiters().wake();
}

}  // namespace norikv::detail
