#include <algorithm>
#include <utility>

#include "simulation/policy/policy.hpp"

// The rules for a request whose shard may be closed: it is the only one, and a read has 15 minutes and stays.
namespace norikv::simulation {

bool Policy::may_be_open(const OnWire& call) const {
  const auto node = open_.find(call.node);
  return call.shard == 0 || (node != open_.end() && node->second.shards.contains(call.shard));
}

void Policy::check_opening(OnWire& latest, const core::Call& call, const core::ClusterState& state) const {
  if (wire::is_vector(call.method) || call.method == wire::Method::snapshot_shard) return;
  latest.cold = !may_be_open(latest);
  latest.runs_on = !writes(call.method) && call.deadline == agenda_.now() + std::chrono::minutes{15};
  const auto node = static_cast<std::size_t>(state.find(call.address));
  latest.opens_its_shard =
      latest.runs_on &&
      std::ranges::contains(state.shard_knowledge().may_open(node, latest.shard, latest.key), latest.shard);
  latest.overdue = agenda_.now() + scenario_.options.retry.attempt_timeout;
  if (!latest.cold) return;
  const std::string place = "shard " + std::to_string(latest.shard) + " on " + call.address;
  if (!writes(call.method) && !latest.runs_on)
    fail("opening-aborted", "a read does not have 15 minutes to open " + place);
  for (const auto& [id, other] : on_wire_) {
    if (&other != &latest && (other.cold || other.opens_its_shard) && other.node == latest.node &&
        other.shard == latest.shard)
      fail("opened-twice", "two requests at once may open " + place);
  }
}

void Policy::check_cancel(const OnWire& call) const {
  if (call.runs_on && !may_be_open(call) && !closes_at_ && members_.contains(call.node))
    fail("opening-aborted", "the read that may be opening shard " + std::to_string(call.shard) + " is cancelled");
}

// After `attempt_timeout` an operation continues without its opening request, unless it could only wait for it.
void Policy::timers_run(const core::ClusterState& state) {
  for (auto& [id, call] : on_wire_) {
    if (!call.runs_on || call.overdue > agenda_.now()) continue;
    call.overdue = agenda_.now() + scenario_.options.retry.attempt_timeout;
    if (call.operation == nullptr) continue;
    if (members_ == std::set{call.node} &&
        !state.shard_knowledge()
             .may_open(static_cast<std::size_t>(state.find(address_of_node(call.node))), call.shard, call.key)
             .empty())
      continue;
    AttemptRecord& attempt = call.operation->attempts[call.attempt];
    if (call.operation->deadline <= agenda_.now() || call.operation->cancelled || closes_at_) attempt.given_up = true;
    core::Reply timeout;
    timeout.status = core::grpc_status::deadline_exceeded;
    end_attempt(call, timeout);
    call.late_of = std::exchange(call.operation, nullptr);
  }
}

void Policy::stream_lost(std::size_t node) { open_[node] = {{}, agenda_.now(), false}; }

void Policy::learn_open_shards(std::size_t node, const wire::View& view) {
  open_[node].streams = true;
  for (const wire::Shard& shard : view.shards) open_[node].shards.insert(shard.id);
}

void Policy::learn_open_shards(const OnWire& call, const core::Reply& reply, const Meaning& meaning) {
  OpenShards& open = open_[call.node];
  const bool from_shard = reply.status == 0 || meaning.success() || meaning.code == ErrorCode::not_leader ||
                          meaning.code == ErrorCode::precondition_failed || meaning.code == ErrorCode::server_error;
  if (from_shard) {
    if (call.started >= open.since && call.method != wire::Method::snapshot_shard) open.shards.insert(call.shard);
    return;
  }
  const bool broken =
      meaning.code == ErrorCode::unavailable && !call.given_up && reply.sent != core::Sent::refused_unprocessed;
  // A proxy may refuse just the lock with an error page, which is no sign of a restart.
  const bool may_be_refusal = call.is_of_lock && reply.http_status / 100 == 4;
  if (broken && !may_be_refusal && !open.streams) stream_lost(call.node);
}

}  // namespace norikv::simulation
