#include "core/cluster/cluster_state.hpp"

#include <algorithm>
#include <utility>

namespace norikv::core {

ClusterState::ClusterState(const std::vector<std::string>& addresses, GivenShards shards, Translator translator)
    : translator_(std::move(translator)),
      shard_knowledge_(shards),
      shards_(shard_knowledge_.total()),
      table_(shard_knowledge_.total()) {
  Change first;
  for (const std::string& address : addresses) {
    const std::size_t index = index_of(address);
    nodes_[index].configured = true;
    add(index, first);
  }
  publish_queueing_range();
  publish(first);
}

// --- membership ---

ClusterState::Change ClusterState::set_nodes(const std::vector<std::string>& addresses, TimePoint now) {
  Change change;
  change.cause = "set_nodes";
  for (Node& node : nodes_) node.configured = false;
  for (const std::string& address : addresses) nodes_[index_of(address)].configured = true;
  update_membership(now, change);
  return change;
}

std::size_t ClusterState::index_of(const std::string& address) {
  const auto [known, is_new] = indices_.try_emplace(address, nodes_.size());
  if (!is_new) return known->second;
  if (free_indices_.empty()) {
    nodes_.emplace_back().claims.assign(shards_.size(), unlisted);
  } else {
    known->second = free_indices_.front();
    free_indices_.pop_front();
  }
  nodes_[known->second].view.address = address;
  return known->second;
}

std::vector<std::size_t> ClusterState::reclaimable_indices() const {
  std::vector<std::size_t> gone;
  if (nodes_.size() - present_count_ <= remembered) return gone;
  for (std::size_t index = 0; index < nodes_.size(); ++index) {
    if (!nodes_[index].present && !nodes_[index].view.address.empty()) gone.push_back(index);
  }
  std::ranges::sort(gone, {}, [this](std::size_t index) { return nodes_[index].removal; });
  gone.resize(gone.size() - std::min(gone.size(), remembered));
  return gone;
}

void ClusterState::reclaim_indices(const std::vector<std::size_t>& indices) {
  std::vector<bool> reclaimed(nodes_.size());
  for (const std::size_t index : indices) {
    reclaimed[index] = true;
    indices_.erase(nodes_[index].view.address);
    free_indices_.push_back(index);
    nodes_[index].view = NodeView{};
  }
  // Clear old claims, so that a claim for the next node with this index counts as a change.
  const auto is_old = [&](std::int32_t claim) { return claim >= 0 && reclaimed[static_cast<std::size_t>(claim)]; };
  for (Node& node : nodes_) {
    if (!node.present) continue;
    std::ranges::replace_if(node.claims, is_old, nobody);
    if (node.pending != nullptr) std::ranges::replace_if(node.pending->claims, is_old, not_looked_up);
  }
}

void ClusterState::add(std::size_t index, Change& change) {
  nodes_[index].present = true;
  nodes_[index].fresh_stream = true;
  ++present_count_;
  change.added.push_back(index);
}

void ClusterState::remove(std::size_t index, TimePoint now, Change& change) {
  Node& node = nodes_[index];
  node.present = false;
  node.removal = ++removals_;
  --present_count_;
  change.removed.push_back(index);
  for (std::uint32_t shard = 0; shard < shards_.size(); ++shard) {
    if (likely_leader(shard) == index) set_leader(shard, -1, LeaderSource::none, now, change);
    if (table_.leader(shard) == static_cast<std::int32_t>(index)) table_.set(shard, -1);
  }
  members_.on_lost(node.view.address, Members::Loss::removed, now);
  std::erase_if(ids_, [index](const auto& entry) { return entry.second == index; });
  const std::uint64_t incarnation = node.view.incarnation;
  node.view = NodeView{std::move(node.view.address), {}, {}, NodeHealth::unknown, incarnation, 0, {}};
  on_possible_restart(index, now);
  shard_knowledge_.on_stream_end(index);
  node.peers.clear();
  node.rival.reset();
  stores_.forget(index);
  if (separate_stores_ && (separate_stores_->one == index || separate_stores_->other == index))
    separate_stores_.reset();
  node.health_before_outage.reset();
  node.pending.reset();
  std::fill(node.claims.begin(), node.claims.end(), unlisted);
  for (std::uint32_t shard = 0; shard < shards_.size(); ++shard) forget_unlisted(shard);
}

void ClusterState::update_membership(TimePoint now, Change& change) {
  // Only nodes reachable from the configured ones stay, so nodes that merely list each other are removed.
  std::vector<bool> wanted(nodes_.size());
  std::vector<std::size_t> found;
  const auto want = [&](std::size_t index) {
    if (wanted[index]) return;
    wanted[index] = true;
    found.push_back(index);
  };
  for (std::size_t index = 0; index < nodes_.size(); ++index) {
    if (nodes_[index].configured) want(index);
  }
  for (std::size_t next = 0; next < found.size(); ++next) {
    for (const std::size_t peer : nodes_[found[next]].peers) want(peer);
  }
  for (std::size_t index = 0; index < wanted.size(); ++index) {
    if (wanted[index] && !nodes_[index].present) add(index, change);
    if (!wanted[index] && nodes_[index].present) remove(index, now, change);
  }
}

std::vector<std::string> ClusterState::addresses() const {
  std::vector<std::string> present;
  for (const Node& node : nodes_) {
    if (node.present) present.push_back(node.view.address);
  }
  return present;
}

// --- replies to requests ---

ClusterState::Change ClusterState::on_leader_answer(std::uint32_t shard, std::size_t node, TimePoint asked,
                                                    TimePoint now, Evidence evidence) {
  Change change;
  // A request that was sent before the last change may reflect the older state.
  const bool was_only_slow =
      shards_[shard].timed_out == static_cast<std::int32_t>(node) && asked >= nodes_[node].possible_restart;
  if (asked < shards_[shard].changed && !was_only_slow) return change;
  if (!nodes_[node].present || health(node) == NodeHealth::down) return change;
  if (leader(shard) == static_cast<std::int32_t>(node)) {
    const bool was_confirmed = leader_is_confirmed(shard);
    if (!was_confirmed || evidence == Evidence::proven) shards_[shard].evidence = evidence;
    shards_[shard].changed = asked;  // refusals of earlier requests are now outdated
    const LeaderSource source = std::exchange(shards_[shard].view.source, LeaderSource::answer);
    if (source != LeaderSource::answer) published_views_.set_shard(shard, shards_[shard].view);
    if (!was_confirmed) change.confirmed.push_back(shard);
    return change;
  }
  change.cause = "answer of " + address(node);
  set_leader(shard, static_cast<std::int32_t>(node), LeaderSource::answer, now, change);
  shards_[shard].evidence = evidence;
  return change;
}

ClusterState::Change ClusterState::on_hint(std::uint32_t shard, std::size_t leader_hint, TimePoint asked,
                                           TimePoint now) {
  Change change;
  if (leader(shard) == static_cast<std::int32_t>(leader_hint) || asked < shards_[shard].changed) return change;
  if (!nodes_[leader_hint].present || health(leader_hint) == NodeHealth::down) return change;
  change.cause = "hint to " + address(leader_hint);
  set_leader(shard, static_cast<std::int32_t>(leader_hint), LeaderSource::hint, now, change);
  return change;
}

ClusterState::Change ClusterState::forget_leader(std::uint32_t shard, std::size_t node, std::string cause,
                                                 TimePoint asked, TimePoint now) {
  Change change;
  if (likely_leader(shard) != node || asked < shards_[shard].changed) return change;
  change.cause = std::move(cause);
  set_leader(shard, -1, LeaderSource::refusal, now, change);
  return change;
}

ClusterState::Change ClusterState::on_no_answer(std::uint32_t shard, std::size_t node, TimePoint asked, TimePoint now) {
  Change change = forget_leader(shard, node, "no answer of " + address(node), asked, now);
  if (!change.leaders.empty()) shards_[shard].timed_out = static_cast<std::int32_t>(node);
  return change;
}

ClusterState::Change ClusterState::on_health(std::size_t index, NodeHealth health, std::string cause, TimePoint now) {
  Change change;
  NodeView& node = nodes_[index].view;
  if (node.health == health || !nodes_[index].present || nodes_[index].health_before_outage) return change;
  node.health = health;
  nodes_[index].only_silent = false;
  published_views_.set_node(index, node);
  change.cause = std::move(cause);
  change.nodes.push_back(index);
  if (health != NodeHealth::down) return change;
  members_.on_lost(node.address, Members::Loss::down, now);
  for (std::uint32_t shard = 0; shard < shards_.size(); ++shard) {
    if (known_leader(shard) != index) continue;
    set_leader(shard, -1, LeaderSource::none, now, change);
    shards_[shard].went_down = static_cast<std::int32_t>(index);
  }
  // Forget which shards the node has claimed for itself. Only a changed claim sets a leader, so the node would
  // otherwise not get its shards back when its silent stream continues with the same view.
  std::ranges::replace(nodes_[index].claims, static_cast<std::int32_t>(index), nobody);
  return change;
}

ClusterState::Change ClusterState::on_outage(std::size_t node, std::string cause, TimePoint now) {
  const NodeHealth before = health(node);
  Change change = on_health(node, NodeHealth::down, std::move(cause), now);
  nodes_[node].health_before_outage = before;
  if (has_pending_slices(node)) nodes_[node].pending->successor.reset();  // that view would make it healthy
  return change;
}

NodeHealth ClusterState::on_outage_end(std::size_t node) {
  nodes_[node].only_silent = true;
  return std::exchange(nodes_[node].health_before_outage, std::nullopt).value_or(health(node));
}

void ClusterState::on_possible_restart(std::size_t node, TimePoint now) {
  nodes_[node].possible_restart = now;
  shard_knowledge_.on_possible_restart(node, now);
}

std::size_t ClusterState::count_nodes(NodeHealth health) const {
  const auto has_health = [health](const Node& node) { return node.present && node.view.health == health; };
  return static_cast<std::size_t>(std::ranges::count_if(nodes_, has_health));
}

std::int32_t ClusterState::find(std::string_view address_or_id) const {
  if (const auto index = indices_.find(std::string{address_or_id});
      index != indices_.end() && nodes_[index->second].present)
    return static_cast<std::int32_t>(index->second);
  // Raft ids carry the shard as a suffix: "node0-shard17".
  const std::size_t suffix = address_or_id.rfind("-shard");
  const std::string id{suffix == std::string_view::npos ? address_or_id : address_or_id.substr(0, suffix)};
  const auto known = ids_.find(id);
  return known == ids_.end() ? -1 : static_cast<std::int32_t>(known->second);
}

// Clears the shard's `listed` flag if no node lists it any more.
void ClusterState::forget_unlisted(std::uint32_t shard) {
  bool& listed = shards_[shard].view.listed;
  if (!listed || std::ranges::any_of(nodes_, [shard](const Node& node) { return node.claims[shard] != unlisted; }))
    return;
  listed = false;
  published_views_.set_shard(shard, shards_[shard].view);
}

void ClusterState::set_leader(std::uint32_t shard, std::int32_t leader, LeaderSource source, TimePoint now,
                              Change& change) {
  Shard& entry = shards_[shard];
  const bool was_confirmed = leader_is_confirmed(shard);
  entry.changed = now;
  entry.went_down = -1;
  entry.timed_out = -1;
  entry.evidence = Evidence::proven;
  const std::int32_t before = std::exchange(entry.view.leader, leader);
  entry.view.source = source;
  // Admission counts operations for the last known leader until there is a new one.
  if (leader >= 0) table_.set(shard, leader);
  published_views_.set_shard(shard, entry.view);
  if (before == leader) {
    if (!was_confirmed && leader_is_confirmed(shard)) change.confirmed.push_back(shard);
    return;
  }
  const auto name = [this](std::int32_t node) {
    return node < 0 ? std::string{} : address(static_cast<std::size_t>(node));
  };
  change.leaders.push_back({shard, name(before), name(leader), source});
}

void ClusterState::publish(const Change& change) {
  const bool membership = !change.added.empty() || !change.removed.empty();
  if (membership) published_views_.rebuild(nodes_, shards_);
  if (members_.take_changed()) published_views_.set_members(members_.list());
  published_views_.publish(membership || !change.nodes.empty() || !change.leaders.empty() || change.has_new_shard_count,
                           shard_knowledge_);
}

}  // namespace norikv::core
