#include <algorithm>
#include <array>
#include <utility>

#include "core/session.hpp"
#include "util/text.hpp"

// Nodes to which the transport has no working connection, and operations that fail fast: with the option `fail_fast`,
// or because the nodes are separate stores.
namespace norikv::core {
namespace {

bool may_fail_fast(const Request& request) { return !request.is_background() && !request.is_bulk_write(); }

Verdict verdict_on(const ClusterState::SeparateStores& stores, const ClusterState& cluster) {
  Verdict verdict = verdict_of(ErrorCode::unavailable, describe_rivals(cluster.address(stores.one),
                                                                       cluster.address(stores.other), stores.shard));
  verdict.do_not_retry = true;
  return verdict;
}

}  // namespace

void Session::on_outage(const std::string& address, Outage outage, TimePoint now) {
  const std::int32_t index = cluster_state().find(address);
  if (index < 0) return;
  const auto node = static_cast<std::size_t>(index);
  outage.message = util::one_line(outage.message);
  const bool begins = outages_.find(node) == nullptr;
  const std::optional<TimePoint> former_cutoff = fail_fast_cutoff(now);
  outages_.set(node, address, outage, now);
  if (begins) {
    // A restart ends the node's topology stream. Without one, the outage may be the only sign of it.
    if (!streams_.is(node, ConnectionState::connected)) on_possible_restart(node, now);
    topology_.on_outage(node, std::move(outage.message), now);
  }
  if (fail_fast_cutoff(now) > former_cutoff) fail_unsent_operations(now);
  run(now);
}

void Session::on_outage_end(const std::string& address, TimePoint now) {
  const std::int32_t index = cluster_state().find(address);
  const auto node = static_cast<std::size_t>(index);
  if (index < 0 || outages_.find(node) == nullptr) return;
  outages_.erase(node);
  topology_.on_outage_end(node, now);
  calls_.allow_trial(node, now);
  streams_.end_backoff(node, now);
  resume_connection_waiters();
  run(now);
}

// --- fail_fast ---

bool Session::fails_fast(const Request& request, TimePoint now) const {
  return fail_fast_cutoff(now) >= request.submitted && may_fail_fast(request);
}

Error Session::outage_error() const {
  Error error = report_error({Ending::all_nodes_down, outages_.verdict()});
  error.shard.reset();
  return error;
}

/// An operation whose request may have reached the server goes on, because a frozen server can still answer it. A write
/// that has sent only its first read counts as unsent, and so does any operation that has only read the lock.
bool Session::try_fail_fast(Operation& op, TimePoint now) {
  const std::optional<ClusterState::SeparateStores>& stores = cluster_state().separate_stores();
  if ((!stores && !fails_fast(op.request(), now)) || op.is_probe()) return false;
  const auto is_for_key = [this](CallId id) { return id != CallId{} && calls_.at(id).own == CallRecord::Own::none; };
  const std::array calls{op.in_flight.first(), op.in_flight.second(), op.in_flight.late()};
  const bool is_in_flight = op.stage() == Stage::request && std::ranges::any_of(calls, is_for_key);
  if (is_in_flight || op.write.summary().may_be_applied) return false;
  if (stores)
    interrupt(op, Ending::separate_stores, verdict_on(*stores, cluster_state()), now);
  else
    interrupt(op, Ending::all_nodes_down, outages_.verdict(), now);
  return true;
}

/// While the outages are in doubt, an operation that would fail fast sends nothing. It could otherwise reach a frozen
/// server, and would then have to wait for its timeout.
bool Session::try_await_connection(Operation& op) {
  if (!is_fail_fast_active() || !may_fail_fast(op.request()) || op.is_probe()) return false;
  if (op.in_flight.any() || op.in_flight.has_late() || op.write.summary().may_be_applied) return false;
  stop_waiting(op);
  op.write.on_no_node();
  op.wait_for(Waits::connection);
  return true;
}

void Session::resume_connection_waiters() {
  if (!env_.options.fail_fast) return;
  for (const OpId id : operations_.ids()) {
    if (Operation& op = operations_.at(id); op.waits() == Waits::connection) operations_.resume(op);
  }
}

void Session::fail_unsent_operations(TimePoint now) {
  if (!fail_fast_cutoff(now)) return;
  for (const OpId id : operations_.ids()) {
    if (Operation* const op = operations_.find(id)) try_fail_fast(*op, now);  // a write ends its rechecks with it
  }
}

}  // namespace norikv::core
