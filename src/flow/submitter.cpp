#include "flow/submitter.hpp"

#include <utility>

namespace norikv::flow {

using Origin = core::Request::Origin;

Submitter::Submitter(const WriteOptions& options, core::Session& session, Admission& admission, const Clock& clock)
    : combines_(options.combine), session_(session), admission_(admission), clock_(clock) {
  admission_.set_write_depth(session_.write_depth());
}

tl::expected<void, Admission::Full> Submitter::admit(core::Request& request) {
  session_.leader_table().locate_new(request);
  auto ticket = admission_.try_admit(request.ticket.bytes, request.shard, request.effect());
  if (!ticket && ticket.error() != Admission::Full::client && request.origin == Origin::bulk)
    ticket = admission_.try_admit_without_quota(request.ticket.bytes, request.effect());
  if (!ticket) return tl::make_unexpected(ticket.error());
  request.ticket = *ticket;
  // The entries of a bulk call keep the shards' queues short by themselves, and must not turn `has_room` false.
  if (ticket->writes && request.origin != Origin::bulk)
    admission_.add_to_backlog(request.ticket, {request.place(), Combiner::may_combine(request)});
  return {};
}

void Submitter::submit(core::Request&& request, core::Callback&& callback, TimePoint now) {
  const bool fails_at_once = (session_.is_closing() && request.is_new_work()) || session_.fails_fast(request, now);
  if (combines_ && Combiner::takes(request) && !fails_at_once)
    combiner_.submit(std::move(request), std::move(callback), now);
  else
    session_.submit(std::move(request), std::move(callback), now);
}

void Submitter::cancel(core::OpId id, TimePoint now) {
  if (!combiner_.try_cancel(id, now)) session_.cancel(id, now);
}

void Submitter::release(const core::Ticket& ticket) {
  admission_.release(ticket);
  if (ticket.writes) admission_.set_write_depth(session_.write_depth());
}

void Submitter::decide(core::Decide& decide, const Updater& updater) {
  if (session_.undecided(decide.operation) == nullptr) return;
  const bool is_group = combiner_.is_group(decide.operation);
  if (std::optional<core::Decide> member = is_group ? combiner_.next_update(decide, clock_()) : std::nullopt) {
    Result<Change> change = updater.run_function(*member);
    combiner_.on_updated(std::move(*member), std::move(change), clock_());
    session_.deliveries().emplace_front(std::move(decide));  // so each function counts against the turn's limit
    return;
  }
  Result<Change> change = is_group ? combiner_.take_change(decide.operation) : updater.run_function(decide);
  // The ticket is null if the function has cancelled the operation.
  core::Ticket* ticket = is_group ? combiner_.ticket_of(decide.operation) : session_.undecided(decide.operation);
  if (ticket != nullptr && change && change->value()) admission_.grow(*ticket, change->value()->size());
  const std::string key = decide.wants_idempotency_key ? updater.new_idempotency_key() : std::string{};
  session_.on_decided(std::move(decide), std::move(change), key, clock_());
}

}  // namespace norikv::flow
