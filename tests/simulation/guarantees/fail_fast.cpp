#include <algorithm>
#include <chrono>

#include "simulation/guarantees/guarantees.hpp"

// With `fail_fast`, an operation that was not sent ends at once while every node is down, and at no other time.
// After a pause of the loop the outages are in doubt, and operations wait for one attempt to connect, or for as long as
// one may take.
namespace norikv::simulation {

void Guarantees::set_all_nodes_down(bool are_down, bool is_in_doubt) {
  is_outage_in_doubt_ = is_in_doubt;
  if (are_down == all_down_since_.has_value()) return;
  if (are_down) {
    all_down_since_ = agenda_.stamp();
  } else {
    all_down_since_.reset();
    all_down_until_ = agenda_.stamp();
  }
}

void Guarantees::set_awaits_attempt(bool awaits) {
  if (awaits != awaits_attempt_since_.has_value())
    awaits_attempt_since_ = awaits ? std::optional{agenda_.stamp()} : std::nullopt;
}

void Guarantees::loop_resumed(TimePoint last_turn) {
  constexpr std::chrono::milliseconds counted{200};  // the start of a pause, as in core::Outages
  pauses_.emplace(last_turn + counted, agenda_.now());
}

/// One pause causes a doubt, and a second one prolongs it.
bool Guarantees::has_waited_for_prolonged_doubt(const ObservedOperation& operation) const {
  Duration waited = agenda_.now() - operation.submitted;
  for (const auto& [from, until] : pauses_)
    waited -= std::max(until - std::max(from, operation.submitted), Duration{0});
  return pauses_.size() >= 2 && waited >= scenario_.options.connection.connect_timeout;
}

void Guarantees::check_none_waits_for_outage() const {
  if (!scenario_.options.fail_fast || !all_down_since_ || is_outage_in_doubt_) return;
  for (const ObservedOperation* operation : pending_) {
    if (operation->in_bulk && operation->is_write()) continue;
    if (operation->begin > *all_down_since_ || (operation->role == Role::alone && operation->requests.empty()))
      fail("fail-fast", *operation, "it waits although every node is down");
  }
}

void Guarantees::check_failed_fast(const ObservedOperation& operation) const {
  if (!operation.has_failed_fast()) return;
  if (!scenario_.options.fail_fast || (operation.in_bulk && operation.is_write()))
    fail("fail-fast", operation, "it should have waited for the nodes");
  if (!all_down_since_ && all_down_until_ < operation.begin)
    fail("fail-fast", operation, "its error says that every node is down, which was never so");
  if (awaits_attempt_since_ && operation.begin > *awaits_attempt_since_ && !has_waited_for_prolonged_doubt(operation))
    fail("fail-fast", operation, "it should have waited for the new attempt to connect");
  for (const ObservedRequest& request : operation.requests) {
    if (!request.ended && !operation.is_write() && !operation.in_bulk)
      fail("fail-fast", operation, "it has ended at once, although the server may still answer it");
  }
  if (operation.error->maybe_applied) fail("fail-fast", operation, "it has ended at once, and may have been applied");
}

}  // namespace norikv::simulation
