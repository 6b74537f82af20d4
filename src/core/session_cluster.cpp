#include <algorithm>
#include <unordered_set>
#include <utility>

#include "core/session.hpp"

// Topology streams, and what changes of the cluster mean for operations.
namespace norikv::core {

void Session::add_stream(std::size_t node, TimePoint now) {
  if (env_.options.connection.watch_topology)
    streams_.add(node, cluster_state().address(node), now);
  else
    on_no_views(node);
}

void Session::open_stream(const Streams::Due& due, TimePoint now) {
  if (!tokens_.enabled()) {
    streams_.open(due.node, {}, 0);
  } else if (const TokenCache::Usable* const token = tokens_.use(now, due.refused_token)) {
    streams_.open(due.node, {{tokens_.metadata_key(), token->value}}, token->generation);
  } else {
    lockouts_.on_token_wait(due.node, now);
    return streams_.await_token(due.node);
  }
  lockouts_.on_stream_opened(due.node);
  topology_.on_stream_opened(due.node, now);
}

void Session::on_view(WatchId id, wire::LeaderView view, TimePoint now) {
  const std::optional<std::size_t> node = streams_.node_of(id);
  if (!node) return;
  constexpr std::size_t entry_bytes = 64;  // more than a node or a shard takes in the message
  stalls_.link(*node).on_message((view.nodes.size() + view.shards.size()) * entry_bytes);
  tokens_.on_accepted(streams_.token(*node), *node);
  lockouts_.forget(*node);
  // A server that is stopping refuses new connections, and goes on sending views on an old one.
  if (outages_.find(*node) != nullptr) return streams_.on_view(*node, now);
  // Only the first view of a stream shows that the token is still accepted.
  const bool is_first = !streams_.is(*node, ConnectionState::connected);
  if (is_first) readiness_.on_accepted(*node);
  // An opening is answered just after its shard appears, so what was known before this view counts.
  for (const CallId opening : openings_.calls()) {
    CallRecord& call = calls_.at(opening);
    if (call.node == *node) call.is_overtaken = shard_knowledge().may_open(*node, call.shard, call.key).empty();
  }
  const std::uint64_t epoch = view.epoch;
  topology_.on_view(*node, std::move(view), now);
  after_view(now);
  streams_.on_view(*node, now);
  update_readiness(now);
  const std::set<OpId> waiters = locks_.on_view(*node, epoch, now);
  learn_from_lock(*node, now);  // The first view of a stream may have discarded the record.
  for (const OpId waiter : waiters) resume_opening_waiter(waiter);
  search_shard_count(now);
  run(now);
}

/// A view can add and remove nodes. All parts learn that at once, because other timers may use the nodes before `run`.
void Session::after_view(TimePoint now) {
  follow_shard_count(now);
  if (const std::optional<ClusterChanges> changes = topology_.take_changes()) on_cluster_change(*changes, now);
}

void Session::on_stream_timer(std::size_t node, TimePoint now) {
  // A stream that stays silent is replaced without an end, as after a power failure of the node.
  if (streams_.is(node, ConnectionState::silent)) {
    topology_.on_silent_stream(node);
    on_possible_restart(node, now);
  }
  if (const auto report = streams_.on_timer(node, topology_.cluster().health(node), now))
    topology_.on_silence(node, report->health, report->cause, now);
  if (!streams_.is(node, ConnectionState::silent)) return;
  on_no_views(node);
  lockouts_.on_other_failure(node);
}

void Session::on_silence_timer(std::size_t node, TimePoint now) {
  const std::optional<Streams::Report> report = streams_.on_silence_timer(node, now);
  if (report && cluster_state().health(node) != NodeHealth::down)
    topology_.on_silence(node, report->health, report->cause, now);
}

void Session::on_stream_end(StreamEnd end, TimePoint now) {
  const std::optional<std::size_t> node = streams_.node_of(end.id);
  if (!node) return;
  tokens_.redact(end.message);
  topology_.on_stream_end(*node);
  if (!streams_.is(*node, ConnectionState::connecting) || shard_knowledge().has_view(*node))
    on_possible_restart(*node, now);
  if (end.status == grpc_status::unauthenticated) {
    // Operations that wait for a read of the lock have not tried the token. Each stream would refuse it before they do.
    const bool is_untried = locks_.has_request(*node) || locks_.has_waiters(*node);
    tokens_.on_refused(streams_.token(*node), *node, now, env_.random.unit(), is_untried);
    readiness_.on_refused(*node);
  }
  if (const auto report = streams_.on_end(*node, end, topology_.cluster().health(*node), now))
    topology_.on_health(*node, report->health, report->cause, now);
  // After an outage the node can answer requests before a stream's failure to connect arrives, or on another
  // connection.
  const bool is_refused = end.sent != Sent::not_sent && streams_.is(*node, ConnectionState::connecting) &&
                          topology_.cluster().health(*node) == NodeHealth::up;
  if (is_refused) {
    topology_.on_no_stream(*node, now);
    on_no_views(*node);
    lockouts_.on_refusal(*node, streams_.last_error(*node), now);
  } else {
    topology_.shard_knowledge().on_stream_end(*node);
    lockouts_.on_other_failure(*node);
  }
  streams_.back_off(*node, streams_.last_error(*node), now);
  update_readiness(now);
  run(now);
}

/// The node's topology stream is turned off, was refused, or has stayed silent.
void Session::on_no_views(std::size_t node) { topology_.shard_knowledge().on_no_stream(node); }

void Session::on_possible_restart(std::size_t node, TimePoint now) {
  topology_.on_possible_restart(node, now);
  offsets_.on_possible_restart(node);
  // A stream that stays silent is replaced every few seconds, and operations must not wait for a view each time.
  const bool has_lost_connection = !streams_.is(node, ConnectionState::silent);
  locks_.on_possible_restart(node, has_lost_connection);
}

void Session::set_nodes(const std::vector<std::string>& addresses, TimePoint now) {
  if (closing_.begun) return;
  topology_.set_nodes(addresses, now);
  run(now);
}

void Session::reopen_streams(TimePoint now) {
  streams_.reopen(now);
  run(now);
}

void Session::on_cluster_change(const ClusterChanges& changes, TimePoint now) {
  const ClusterState& cluster = topology_.cluster();
  calls_.add_nodes(cluster.index_count());
  confirmer_.add_nodes(cluster.index_count());
  for (const std::size_t node : changes.removed) {
    streams_.remove(node);
    lockouts_.forget(node);
    outages_.erase(node);
    for (const OpId waiter : locks_.on_removed(node)) resume_opening_waiter(waiter);
  }
  for (const std::size_t node : changes.added) {
    add_stream(node, now);
    calls_.reset_node(node);
    readiness_.on_accepted(node);
  }
  const std::unordered_set<std::uint32_t> shards{changes.shards.begin(), changes.shards.end()};
  const std::vector<OpId> waited = calls_.take_queued(changes.removed, shards);
  const auto watch = [&](Operation& op) {
    if (router_.hangs_at_old_leader(op) && !env_.timers.pending(op.timers.second)) schedule_second(op, now);
  };
  std::vector<Operation*> failed;
  for (const std::uint32_t shard : shards) {
    search_.mark_changed(shard);
    confirmer_.on_leader_change(shard);
    resume_opening_waiters(shard);
    operations_.for_each_of_shard(shard, [&](Operation& op) {
      if (op.write.on_leader_change(write_context(now))) failed.push_back(&op);
      watch(op);
    });
  }
  for (const OpId id : waited) {
    Operation& op = operations_.at(id);
    op.leave_slot_queue();
    operations_.resume(op);
  }
  for (Operation* const op : failed) interrupt(*op, Ending::lost_by_former_leader, verdict_of(ErrorCode::aborted), now);
  if (changes.nodes_changed) {  // a leader's node may not be down any more
    search_.mark_all_changed();
    operations_.for_each(watch);
  }
  if (!changes.added.empty()) resume_connection_waiters();
  if (!changes.removed.empty()) {
    fail_unsent_operations(now);  // the remaining nodes may all be down
    forget_nodes(now);
  }
  update_readiness(now);
}

/// Frees the indices of the oldest removed nodes. One that is still referenced is tried again at the next removal.
void Session::forget_nodes(TimePoint now) {
  const std::vector<std::size_t> gone = topology_.cluster().reclaimable_indices();
  if (gone.empty()) return;
  std::vector<bool> referenced(calls_.nodes());
  operations_.for_each([&](const Operation& op) { op.mark_nodes(referenced); });
  const std::vector<std::size_t> unused = calls_.forget(gone, std::move(referenced), now);
  for (const std::size_t node : unused) confirmer_.forget(node);
  topology_.reclaim_indices(unused);
}

void Session::update_readiness(TimePoint now) {
  if (readiness_.empty()) return;
  const ClusterState& cluster = topology_.cluster();
  std::vector<TimePoint> ready_at;
  for (std::size_t node = 0; node < cluster.index_count(); ++node) {
    if (cluster.health(node) == NodeHealth::up && !readiness_.refusing().contains(node))
      ready_at.push_back(streams_.first_view_due(node).value_or(now));
  }
  readiness_.on_nodes(ready_at, cluster.node_count(), now);
}

void Session::on_ready_deadline(std::uint64_t id) {
  constexpr std::size_t max_length = 1000;
  const ClusterState& cluster = topology_.cluster();
  std::string why = tokens_.failure().empty() ? "" : "; " + tokens_.failure();
  bool refused = false;
  std::size_t missing = 0;
  std::vector<std::string_view> not_listening;
  for (std::size_t node = 0; node < cluster.index_count(); ++node) {
    const bool is_up = cluster.health(node) == NodeHealth::up;
    if (is_up && !readiness_.refusing().contains(node)) continue;
    refused = refused || is_up;
    if (cluster.present(node)) ++missing;
    const Outage* const outage = outages_.find(node);
    const Outage reason = outage != nullptr ? *outage : streams_.present_failure(node);
    if (reason.incident == Incident::connection_refused) not_listening.push_back(cluster.address(node));
    if (!reason.message.empty() && why.size() <= max_length)
      why += "; " + cluster.address(node) + ": " + reason.message;
  }
  if (why.size() > max_length) why += " ...";
  if (refused) {
    return readiness_.fail(id, ErrorCode::unauthenticated,
                           (tokens_.enabled() ? "the token was refused" : "a token is required") + why);
  }
  why = "not enough nodes answered in time" + why;
  if (missing == 0 || not_listening.size() < missing) return readiness_.fail(id, ErrorCode::deadline_exceeded, why);
  readiness_.fail(id, ErrorCode::deadline_exceeded, nothing_listens_at(not_listening) + "; " + why,
                  ErrorCause::connection_refused);
}

}  // namespace norikv::core
