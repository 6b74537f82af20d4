#include "core/cluster/topology.hpp"

#include <chrono>

namespace norikv::core {
namespace {

// A search for the number of shards takes up to 8 s. If it takes much longer, the token probably permits no reads.
constexpr Duration longest_correction = std::chrono::seconds{30};

constexpr std::string_view has_more_shards = "the server has more shards: operations go to the wrong shards";
constexpr std::string_view has_fewer_shards =
    "the server seems to have fewer shards, so writes to the same server shard can overlap";

}  // namespace

Topology::Topology(Environment& environment)
    : env_(environment),
      cluster_(environment.options.nodes, given_shards(environment.options), environment.options.address_translator),
      slice_timers_(cluster_.index_count()),
      trusted_shards_(environment.options.total_shards) {}

void Topology::close() {
  for (TimerId& timer : slice_timers_) env_.timers.cancel(timer);
}

// --- views ---

void Topology::on_stream_opened(std::size_t node, TimePoint now) {
  cluster_.on_stream_opened(node, now);
  env_.timers.cancel(slice_timers_[node]);
}

void Topology::on_view(std::size_t node, wire::LeaderView view, TimePoint now) {
  env_.counters.cluster.views.add();
  apply_slice(node, cluster_.on_view(node, std::move(view), now), now);
}

void Topology::apply_slice(std::size_t node, const ClusterState::Change& change, TimePoint now) {
  if (change.rival) warn_of_rival(node, *change.rival);
  if (change.empty()) cluster_.publish(change);  // the time of the last view is new, and perhaps a member
  apply(change);
  report_shard_count(node, now);
  publish_members();
  // The delay defers the next slice to a later turn of the loop.
  TimerId& timer = slice_timers_[node];
  env_.timers.cancel(timer);
  if (cluster_.has_pending_slices(node)) timer = env_.timers.schedule(now + Duration{1}, {TimerKind::view, node});
}

void Topology::on_no_stream(std::size_t node, TimePoint now) {
  cluster_.on_no_stream(node, now);
  cluster_.publish({});
  publish_members();
  if (shard_knowledge().on_stream_refused(node))
    warn_of_unchecked_hint(node, "refuses its topology stream: a wrong number can lose data");
}

/// A node that is still replaying its shards can be silent too, so the client does not rely on the hint.
void Topology::on_silent_stream(std::size_t node) {
  if (shard_knowledge().lacks_views_for_hint(node))
    warn_of_unchecked_hint(node, "sends no topology views: new keys are slower unless the number is pinned");
}

void Topology::on_search_refused(std::size_t node) {
  if (shard_knowledge().on_search_refused())
    warn_of_unchecked_hint(
        node, "refuses its reads: until its writes show the number, new keys are slower unless it is pinned");
}

void Topology::publish_members() {
  for (MemberEvent& event : cluster_.take_member_events()) env_.out.deliveries.emplace_back(std::move(event));
}

void Topology::warn_of_rival(std::size_t node, const ClusterState::Rival& rival) {
  const std::string& address = cluster_.address(node);
  const std::string text = describe_rivals(address, cluster_.address(rival.node), rival.shard);
  env_.out.deliveries.emplace_back(warning(WarningKind::rival_leaders, rival.shard, address, text));
}

// --- the number of shards ---

void Topology::on_lock(std::size_t node, std::optional<std::uint32_t> shards, bool is_free, TimePoint now) {
  const bool was_unknown = shard_knowledge().is_count_unknown();
  const ClusterState::Change change = cluster_.on_lock(node, shards, is_free, now);
  if (change.empty() && was_unknown != shard_knowledge().is_count_unknown()) cluster_.publish(change);
  apply(change);
  report_shard_count(node, now);
}

/// A wrong count that is about to be corrected raises no warning. Otherwise the user would get two for one mistake.
void Topology::report_shard_count(std::size_t node, TimePoint now) {
  const ShardKnowledge& knowledge = cluster_.shard_knowledge();
  const std::uint32_t total = knowledge.total();
  const std::optional<std::uint32_t> before =
      knowledge.is_count_unknown() ? std::nullopt : std::exchange(trusted_shards_, total);
  if (before && before != total) {
    warn_of_shard_count(node, total - 1,
                        "the shard count of " + cluster_.address(node) + " is " + std::to_string(total) + ", not " +
                            std::to_string(*before) + ": the client has corrected its number" +
                            (before == env_.options.total_shards ? ", so correct the configured number too" : ""));
  }

  // Without a configured number there is nothing for the user to correct.
  if (!env_.options.total_shards || !trusted_shards_ || !knowledge.rules_out(*trusted_shards_))
    return warning_due_.reset();
  if (!warning_due_) warning_due_ = now + longest_correction;
  if (warning_due_ == TimePoint::max() || (!knowledge.needs_correction() && now < *warning_due_)) return;
  warning_due_ = TimePoint::max();
  const std::uint32_t wrong = *trusted_shards_;
  if (knowledge.is_count_unknown()) trusted_shards_.reset();  // a late correction is no second warning
  const ShardRange possible = knowledge.possible();
  const bool has_more = wrong < possible.least;
  warn_of_shard_count(node, has_more ? possible.least - 1 : possible.most,
                      "the configured number of shards is " + std::to_string(wrong) +
                          ", which is not the shard count of " + cluster_.address(node) + ": " +
                          std::string{has_more ? has_more_shards : has_fewer_shards});
}

void Topology::warn_of_unchecked_hint(std::size_t node, std::string_view why) {
  if (std::exchange(has_warned_of_unchecked_hint_, true)) return;
  const std::string& address = cluster_.address(node);
  const std::string text = "the client can't check that the server has " + std::to_string(shard_knowledge().total()) +
                           " shards, because " + address + " " + std::string{why};
  env_.out.deliveries.emplace_back(warning(WarningKind::shard_count_unchecked, 0, address, text));
}

void Topology::warn_of_shard_count(std::size_t node, std::uint32_t shard, std::string message) {
  env_.counters.cluster.shard_count_mismatches.add();
  env_.out.deliveries.emplace_back(
      warning(WarningKind::shard_count_mismatch, shard, cluster_.address(node), std::move(message)));
}

// --- connections ---

/// A proxy can accept connections for a node that is dead, so the node is up only at its next view or answer. Without
/// topology streams the client does not wait for that: a service that is not ready gets no requests, so no answer would
/// ever come.
void Topology::on_outage_end(std::size_t node, TimePoint now) {
  const NodeHealth before = cluster_.on_outage_end(node);
  if (!env_.options.connection.watch_topology) on_health(node, before, "connection to " + cluster_.address(node), now);
}

// --- answers to requests ---

void Topology::on_answer(std::size_t node, TimePoint now) {
  if (cluster_.health(node) == NodeHealth::up) return;  // the common case: avoid building the text
  on_health(node, NodeHealth::up, "answer of " + cluster_.address(node), now);
}

void Topology::forget_leader(std::uint32_t shard, std::size_t node, std::string_view why, TimePoint asked,
                             TimePoint now) {
  apply(cluster_.forget_leader(shard, node, std::string{why} + " " + cluster_.address(node), asked, now));
}

// --- changes ---

void Topology::apply(const ClusterState::Change& change) {
  if (change.empty()) return;
  if (!changes_) changes_.emplace();
  const auto append = [](auto& all, const auto& more) { all.insert(all.end(), more.begin(), more.end()); };
  for (const LeaderChange& leader : change.leaders) changes_->shards.push_back(leader.shard);
  append(changes_->shards, change.confirmed);
  append(changes_->added, change.added);
  append(changes_->removed, change.removed);
  changes_->nodes_changed = changes_->nodes_changed || !change.nodes.empty();

  const std::shared_ptr<const ClusterView> before = cluster_.published_view();
  cluster_.publish(change);
  if (cluster_.published_view()->generation == before->generation) return;  // no change that users can see
  TopologyEvent event;
  event.before = before;
  event.after = cluster_.published_view();
  event.cause = change.cause;
  const auto addresses = [this](const std::vector<std::size_t>& nodes) {
    std::vector<std::string> found;
    found.reserve(nodes.size());
    for (const std::size_t node : nodes) found.push_back(cluster_.address(node));
    return found;
  };
  event.nodes_changed = addresses(change.nodes);
  event.nodes_added = addresses(change.added);
  event.nodes_removed = addresses(change.removed);
  event.leaders_changed = change.leaders;
  env_.counters.cluster.leader_changes.add(change.leaders.size());
  env_.out.deliveries.emplace_back(std::move(event));
  publish_members();
  if (!change.added.empty() || !change.removed.empty()) env_.out.actions.emplace_back(Retain{cluster_.addresses()});
  slice_timers_.resize(cluster_.index_count());
  for (const std::size_t node : change.removed) env_.timers.cancel(slice_timers_[node]);
}

}  // namespace norikv::core
