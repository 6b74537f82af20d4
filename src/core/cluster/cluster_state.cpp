#include "core/cluster/cluster_state.hpp"

#include <algorithm>
#include <utility>

namespace norikv::core {

ClusterState::ClusterState(const std::vector<std::string>& addresses, std::uint32_t total_shards, Translator translator)
    : translator_(std::move(translator)), shards_(total_shards), table_(total_shards) {
  Change first;
  for (const std::string& address : addresses) {
    const std::size_t slot = slot_of(address);
    nodes_[slot].configured = true;
    add(slot, first);
  }
  publish(first);
}

// --- which nodes there are ---

ClusterState::Change ClusterState::set_nodes(const std::vector<std::string>& addresses, TimePoint now) {
  Change change;
  change.cause = "set_nodes";
  for (Node& node : nodes_) node.configured = false;
  for (const std::string& address : addresses) nodes_[slot_of(address)].configured = true;
  settle_membership(now, change);
  return change;
}

std::size_t ClusterState::slot_of(const std::string& address) {
  const auto [known, is_new] = slots_.try_emplace(address, nodes_.size());
  if (!is_new) return known->second;
  if (!free_slots_.empty()) {
    known->second = free_slots_.front();
    free_slots_.pop_front();
    nodes_[known->second].view.address = address;
    return known->second;
  }
  Node& node = nodes_.emplace_back();
  node.view.address = address;
  node.claims.assign(shards_.size(), unlisted);
  return known->second;
}

std::vector<std::size_t> ClusterState::long_gone() const {
  std::vector<std::size_t> gone;
  if (nodes_.size() - present_count_ <= remembered) return gone;
  for (std::size_t slot = 0; slot < nodes_.size(); ++slot) {
    if (!nodes_[slot].present && !nodes_[slot].view.address.empty()) gone.push_back(slot);
  }
  std::ranges::sort(gone, {}, [this](std::size_t slot) { return nodes_[slot].removal; });
  gone.resize(gone.size() - std::min(gone.size(), remembered));
  return gone;
}

void ClusterState::give_up(const std::vector<std::size_t>& slots) {
  std::vector<bool> given_up(nodes_.size());
  for (const std::size_t slot : slots) {
    given_up[slot] = true;
    slots_.erase(nodes_[slot].view.address);
    free_slots_.push_back(slot);
    nodes_[slot].view = NodeView{};
  }
  // A claim for whoever has the slot next has to be news.
  for (Node& node : nodes_) {
    if (!node.present) continue;
    for (std::int32_t& claim : node.claims) {
      if (claim >= 0 && given_up[static_cast<std::size_t>(claim)]) claim = nobody;
    }
    if (node.reading == nullptr) continue;
    for (std::int32_t& claim : node.reading->claims) {
      if (claim >= 0 && given_up[static_cast<std::size_t>(claim)]) claim = not_looked_up;
    }
  }
}

void ClusterState::add(std::size_t slot, Change& change) {
  nodes_[slot].present = true;
  nodes_[slot].fresh_stream = true;
  ++present_count_;
  change.added.push_back(slot);
}

void ClusterState::remove(std::size_t slot, TimePoint now, Change& change) {
  Node& node = nodes_[slot];
  node.present = false;
  node.removal = ++removals_;
  --present_count_;
  change.removed.push_back(slot);
  for (std::uint32_t shard = 0; shard < shards_.size(); ++shard) {
    if (leader(shard) == static_cast<std::int32_t>(slot)) set_leader(shard, -1, LeaderSource::none, now, change);
    if (table_.leader(shard) == static_cast<std::int32_t>(slot)) table_.set(shard, -1);
  }
  std::erase_if(ids_, [slot](const auto& entry) { return entry.second == slot; });
  const std::uint64_t incarnation = node.view.incarnation;
  node.view = NodeView{std::move(node.view.address), {}, {}, NodeHealth::unknown, incarnation, 0, {}};
  node.told.clear();
  node.reading.reset();
  node.unlisted_writes.clear();
  std::fill(node.claims.begin(), node.claims.end(), unlisted);
  for (std::uint32_t shard = 0; shard < shards_.size(); ++shard) forget_unlisted(shard);
}

void ClusterState::settle_membership(TimePoint now, Change& change) {
  // From those that the user names on: nodes that only name each other do not keep each other.
  std::vector<bool> wanted(nodes_.size());
  std::vector<std::size_t> found;
  const auto want = [&](std::size_t slot) {
    if (wanted[slot]) return;
    wanted[slot] = true;
    found.push_back(slot);
  };
  for (std::size_t slot = 0; slot < nodes_.size(); ++slot) {
    if (nodes_[slot].configured) want(slot);
  }
  for (std::size_t next = 0; next < found.size(); ++next) {
    for (const std::size_t told : nodes_[found[next]].told) want(told);
  }
  for (std::size_t slot = 0; slot < wanted.size(); ++slot) {
    if (wanted[slot] && !nodes_[slot].present) add(slot, change);
    if (!wanted[slot] && nodes_[slot].present) remove(slot, now, change);
  }
}

std::vector<std::string> ClusterState::addresses() const {
  std::vector<std::string> present;
  for (const Node& node : nodes_) {
    if (node.present) present.push_back(node.view.address);
  }
  return present;
}

// --- what answers tell ---

ClusterState::Change ClusterState::on_leader_answer(std::uint32_t shard, std::size_t node, TimePoint asked,
                                                    TimePoint now) {
  Change change;
  // What was asked before the last change may be answered from the time before it.
  if (asked < shards_[shard].changed) return change;
  if (!nodes_[node].present) return change;
  if (leader(shard) == static_cast<std::int32_t>(node)) {
    shards_[shard].changed = asked;  // a refusal of what was asked earlier is old news from here on
    const LeaderSource source = std::exchange(shards_[shard].view.source, LeaderSource::answer);
    if (source != LeaderSource::answer) snapshots_.set_shard(shard, shards_[shard].view);
    if (source == LeaderSource::hint) change.confirmed.push_back(shard);
    return change;
  }
  change.cause = "answer of " + address(node);
  set_leader(shard, static_cast<std::int32_t>(node), LeaderSource::answer, now, change);
  return change;
}

ClusterState::Change ClusterState::on_hint(std::uint32_t shard, std::size_t leader_hint, TimePoint asked,
                                           TimePoint now) {
  Change change;
  if (leader(shard) == static_cast<std::int32_t>(leader_hint) || asked < shards_[shard].changed) return change;
  if (!nodes_[leader_hint].present) return change;
  change.cause = "hint to " + address(leader_hint);
  set_leader(shard, static_cast<std::int32_t>(leader_hint), LeaderSource::hint, now, change);
  return change;
}

ClusterState::Change ClusterState::on_refusal(std::uint32_t shard, std::size_t node, std::string cause, TimePoint asked,
                                              TimePoint now) {
  Change change;
  if (leader(shard) != static_cast<std::int32_t>(node) || asked < shards_[shard].changed) return change;
  change.cause = std::move(cause);
  set_leader(shard, -1, LeaderSource::refusal, now, change);
  return change;
}

ClusterState::Change ClusterState::on_health(std::size_t index, NodeHealth health, std::string cause) {
  Change change;
  NodeView& node = nodes_[index].view;
  if (node.health == health || !nodes_[index].present) return change;
  node.health = health;
  snapshots_.set_node(index, node);
  change.cause = std::move(cause);
  change.nodes.push_back(index);
  return change;
}

void ClusterState::on_written(std::uint32_t shard, std::size_t node, TimePoint now) {
  if (lists(node, shard) || nodes_[node].view.incarnation == 0) return;
  nodes_[node].unlisted_writes.try_emplace(shard, now);  // the first: views are compared with it while writes go on
}

std::size_t ClusterState::nodes_heard_of() const {
  return static_cast<std::size_t>(std::count_if(nodes_.begin(), nodes_.end(), [](const Node& node) {
    return node.present && node.view.health == NodeHealth::up;
  }));
}

std::int32_t ClusterState::find(std::string_view address_or_id) const {
  if (const auto slot = slots_.find(std::string{address_or_id}); slot != slots_.end() && nodes_[slot->second].present)
    return static_cast<std::int32_t>(slot->second);
  // Raft ids carry the shard as a suffix: "node0-shard17".
  const std::size_t suffix = address_or_id.rfind("-shard");
  const std::string id{suffix == std::string_view::npos ? address_or_id : address_or_id.substr(0, suffix)};
  const auto known = ids_.find(id);
  return known == ids_.end() ? -1 : static_cast<std::int32_t>(known->second);
}

// A node does not list the shard any more: maybe none does.
void ClusterState::forget_unlisted(std::uint32_t shard) {
  bool& listed = shards_[shard].view.listed;
  if (!listed || std::ranges::any_of(nodes_, [shard](const Node& node) { return node.claims[shard] != unlisted; }))
    return;
  listed = false;
  snapshots_.set_shard(shard, shards_[shard].view);
}

void ClusterState::set_leader(std::uint32_t shard, std::int32_t leader, LeaderSource source, TimePoint now,
                              Change& change) {
  Shard& entry = shards_[shard];
  entry.changed = now;
  const std::int32_t before = std::exchange(entry.view.leader, leader);
  const LeaderSource source_before = std::exchange(entry.view.source, source);
  // Who led the shard last still has what is submitted for it, as long as nobody else does.
  if (leader >= 0) table_.set(shard, leader);
  snapshots_.set_shard(shard, entry.view);
  if (before == leader) {
    if (source_before == LeaderSource::hint && source != source_before) change.confirmed.push_back(shard);
    return;
  }
  const auto name = [this](std::int32_t node) {
    return node < 0 ? std::string{} : address(static_cast<std::size_t>(node));
  };
  change.leaders.push_back({shard, name(before), name(leader), source});
}

void ClusterState::publish(const Change& change) {
  const bool membership = !change.added.empty() || !change.removed.empty();
  if (membership) snapshots_.rebuild(nodes_, shards_);
  snapshots_.publish(membership || !change.nodes.empty() || !change.leaders.empty());
}

}  // namespace norikv::core
