#include <algorithm>
#include <utility>

#include "core/cluster/cluster_state.hpp"
#include "util/address.hpp"

// How the views of topology streams change the state of the cluster.
namespace norikv::core {
namespace {

// Further nodes in one view are ignored.
constexpr std::size_t max_peers = 1024;

std::optional<std::uint32_t> highest_shard(const wire::LeaderView& view) {
  if (view.shards.empty()) return std::nullopt;
  return std::ranges::max(view.shards, {}, &wire::LeaderView::Shard::id).id;
}

}  // namespace

void ClusterState::on_stream_opened(std::size_t node, TimePoint now) {
  nodes_[node].fresh_stream = true;
  nodes_[node].stream_opened = now;
  nodes_[node].pending.reset();
}

ClusterState::Change ClusterState::on_view(std::size_t index, wire::LeaderView view, TimePoint now) {
  Change change;
  if (const auto& pending = nodes_[index].pending) {
    pending->successor = {std::move(view), now};
    return change;
  }
  change.cause = "view of " + nodes_[index].view.address;
  begin_view(index, std::move(view), now, change);
  if (has_pending_slices(index)) process_slice(index, change);
  return change;
}

ClusterState::Change ClusterState::on_next_slice(std::size_t index) {
  Change change;
  if (!has_pending_slices(index)) return change;
  change.cause = "view of " + nodes_[index].view.address;
  process_slice(index, change);
  return change;
}

void ClusterState::begin_view(std::size_t index, wire::LeaderView view, TimePoint arrived, Change& change) {
  const bool first = std::exchange(nodes_[index].fresh_stream, false);
  if (first) {
    ++nodes_[index].view.incarnation;
    nodes_[index].view.shards_complete = false;
    std::ranges::fill(nodes_[index].claims, unlisted);
    // A stream that replaces a healthy one, as for new certificates, can lead to another process too.
    if (shard_knowledge_.has_view(index)) shard_knowledge_.on_possible_restart(index, nodes_[index].stream_opened);
    members_.on_new_stream(address(index), arrived);
    change.nodes.push_back(index);
  } else if (view.epoch < nodes_[index].view.epoch) {
    // Within one stream epochs only grow, so this view is outdated.
    return;
  }
  nodes_[index].view.epoch = view.epoch;
  const TimePoint previous_view = std::exchange(nodes_[index].view.last_view, arrived);
  const Translations addresses = translate(view);
  const wire::Node* self = self_entry(nodes_[index], view, addresses, first);
  learn_self(index, self, change);
  if (self != nullptr) learn_store(index, view, *self, first, arrived);
  members_.on_view(address(index), view.nodes, self, arrived);
  if (translator_) learn_others(index, view, self, addresses, first, arrived, change);
  learn_shard_count(index, view, arrived, change);
  Node& node = nodes_[index];  // only now: adding nodes reallocates. A node's own view can't remove it
  if (node.view.health != NodeHealth::up) {
    node.view.health = NodeHealth::up;
    if (change.nodes.empty()) change.nodes.push_back(index);
  }
  node.view.highest_shard = highest_shard(view);
  published_views_.set_node(index, node.view);
  node.pending = std::make_unique<PendingView>();
  node.pending->claims.assign(view.leaders.size(), not_looked_up);
  node.pending->listed.resize(shards_.size());
  node.pending->view = std::move(view);
  node.pending->arrived = arrived;
  node.pending->previous_view = previous_view;
  node.pending->first_of_stream = first;
}

ClusterState::Translations ClusterState::translate(const wire::LeaderView& view) const {
  Translations addresses(view.nodes.size());
  if (!translator_) return addresses;
  for (std::size_t i = 0; i < view.nodes.size(); ++i) {
    std::optional<std::string> address = translator_(view.nodes[i].id, view.nodes[i].address);
    if (address && util::parse_address(*address)) addresses[i] = std::move(address);
  }
  return addresses;
}

// The entry of the node that answers: its address is the one we dialled, or it alone has the role that the 0.1.0
// server gives itself until it is first suspected, or it is the first one.
const wire::Node* ClusterState::self_entry(const Node& node, const wire::LeaderView& view,
                                           const Translations& addresses, bool first_of_stream) const {
  for (std::size_t i = 0; i < view.nodes.size(); ++i) {
    if (view.nodes[i].address == node.view.address || addresses[i] == node.view.address) return &view.nodes[i];
  }
  if (std::ranges::count(view.nodes, "unknown", &wire::Node::role) == 1)
    return &*std::ranges::find(view.nodes, "unknown", &wire::Node::role);
  // A node that leaves the cluster removes its own entry, and must not take the next one's id.
  const bool has_id = !first_of_stream && !node.view.id.empty();
  const auto self = has_id ? std::ranges::find(view.nodes, node.view.id, &wire::Node::id) : view.nodes.begin();
  return self == view.nodes.end() ? nullptr : &*self;
}

void ClusterState::learn_self(std::size_t index, const wire::Node* self, Change& change) {
  NodeView& node = nodes_[index].view;
  if (self == nullptr || (self->id == node.id && self->role == node.role)) return;
  if (self->id != node.id) {
    const auto old = ids_.find(node.id);
    if (old != ids_.end() && old->second == index) ids_.erase(old);
    if (!self->id.empty()) ids_.insert_or_assign(self->id, index);
  }
  node.id = self->id;
  node.role = self->role;
  if (change.nodes.empty()) change.nodes.push_back(index);
}

void ClusterState::learn_store(std::size_t index, const wire::LeaderView& view, const wire::Node& self,
                               bool first_of_stream, TimePoint now) {
  stores_.on_view(index, self, view.epoch, first_of_stream, now);
  for (const wire::Node& entry : view.nodes) {
    if (&entry != &self) stores_.on_listed(index, entry.id);
  }
  if (separate_stores_ && stores_.share_data(separate_stores_->one, separate_stores_->other)) separate_stores_.reset();
}

void ClusterState::learn_others(std::size_t index, const wire::LeaderView& view, const wire::Node* self,
                                const Translations& addresses, bool first_of_stream, TimePoint now, Change& change) {
  std::vector<std::size_t> peers;
  for (std::size_t i = 0; i < view.nodes.size() && peers.size() < max_peers; ++i) {
    if (&view.nodes[i] != self && addresses[i]) peers.push_back(index_of(*addresses[i]));
  }
  // A server that has just started knows no peers yet, which must not remove them. (The same holds for leaders.)
  bool& no_peers_yet = nodes_[index].no_peers_yet;
  no_peers_yet = peers.empty() && (first_of_stream || no_peers_yet);
  if (no_peers_yet || peers == nodes_[index].peers) return;
  nodes_[index].peers = std::move(peers);
  update_membership(now, change);
  for (std::size_t i = 0; i < view.nodes.size(); ++i) {
    // The id that a node reports for itself takes precedence.
    if (&view.nodes[i] == self || !addresses[i] || view.nodes[i].id.empty()) continue;
    if (const std::int32_t peer = find(*addresses[i]); peer >= 0)
      ids_.try_emplace(view.nodes[i].id, static_cast<std::size_t>(peer));
  }
}

/// Whether the client dials every node of the view. If not, its address may be that of a load balancer. Failed nodes
/// are ignored, because they serve no keys. A dialled node whose id is not known yet may be any node of the view.
bool ClusterState::dials_all_of(const wire::LeaderView& view) const {
  const auto is_stranger = [this](const wire::Node& node) {
    return state_of_role(node.role) != MemberState::failed && !ids_.contains(node.id);
  };
  const auto has_no_id = [](const Node& node) { return node.present && node.view.id.empty(); };
  return std::ranges::count_if(view.nodes, is_stranger) <= std::ranges::count_if(nodes_, has_no_id);
}

void ClusterState::learn_shard_count(std::size_t index, const wire::LeaderView& view, TimePoint now, Change& change) {
  const std::uint32_t before = shard_knowledge_.total();
  if (!shard_knowledge_.has_view(index)) shard_knowledge_.set_round_trip(index, now - nodes_[index].stream_opened);
  shard_knowledge_.on_view(index, view, dials_all_of(view), now);
  follow_shard_count(before, now, change);
}

ClusterState::Change ClusterState::on_lock(std::size_t index, std::optional<std::uint32_t> shards, bool is_free,
                                           TimePoint now) {
  Change change;
  const std::uint32_t before = shard_knowledge_.total();
  shard_knowledge_.on_lock(index, shards, is_free);
  follow_shard_count(before, now, change);
  if (!change.empty()) change.cause = "record of " + address(index);
  return change;
}

void ClusterState::follow_shard_count(std::uint32_t before, TimePoint now, Change& change) {
  const std::uint32_t total = shard_knowledge_.total();
  if (total == before) return;
  change.has_new_shard_count = true;
  const std::size_t size = std::max<std::size_t>(shards_.size(), total);  // the tables never shrink
  const bool grows = size > shards_.size();
  shards_.resize(size);
  table_.set_total_shards(total);
  for (Node& node : nodes_) {
    node.claims.resize(size, unlisted);
    std::fill(node.claims.begin() + total, node.claims.end(), unlisted);
    if (node.pending != nullptr) node.pending->listed.resize(size);
  }
  if (grows) published_views_.rebuild(nodes_, shards_);
  for (std::uint32_t shard = total; shard < size; ++shard) {
    if (likely_leader(shard)) set_leader(shard, -1, LeaderSource::none, now, change);
    forget_unlisted(shard);
  }
}

void ClusterState::process_slice(std::size_t index, Change& change) {
  Node& node = nodes_[index];
  PendingView& pending = *node.pending;
  std::size_t left = shards_per_slice;
  process_shards(index, pending, left, change);
  const bool listed_all = pending.next == pending.view.shards.size();
  if (listed_all && pending.first_of_stream) forget_unconfirmed(index, pending, left, change);
  std::ranges::stable_sort(change.leaders, {}, &LeaderChange::shard);
  if (!listed_all || (pending.first_of_stream && pending.next_to_confirm < shards_.size())) return;
  check_rival(index, change);
  if (!std::exchange(node.view.shards_complete, true)) published_views_.set_node(index, node.view);
  const std::unique_ptr<PendingView> finished = std::move(node.pending);
  if (finished->successor)
    begin_view(index, std::move(finished->successor->view), finished->successor->arrived, change);
}

void ClusterState::process_shards(std::size_t index, PendingView& pending, std::size_t& left, Change& change) {
  const std::vector<wire::LeaderView::Shard>& shards = pending.view.shards;
  for (; left > 0 && pending.next < shards.size() && change.leaders.size() < changes_per_slice; --left) {
    const std::uint32_t id = shards[pending.next].id;
    std::int32_t claim = nobody;  // of several leaders, the first known one
    bool led = true;
    for (; pending.next < shards.size() && shards[pending.next].id == id; ++pending.next) {
      const std::uint32_t leader = shards[pending.next].leader;
      led = led && leader != wire::LeaderView::nobody;  // ignore duplicates after an entry without a leader
      if (led && claim == nobody) claim = claim_of(index, pending, leader);
    }
    if (id < shard_knowledge_.total() && !pending.listed[id]) {
      pending.listed[id] = true;
      const std::optional<std::size_t> other =
          claim == static_cast<std::int32_t>(index) ? known_leader(id) : std::nullopt;
      if (other && other != index && !nodes_[index].rival && claims_to_lead(*other, id))
        nodes_[index].rival = Rival{*other, id, pending.arrived};
      apply_claim(index, id, claim, pending.arrived, change);
    }
  }
}

std::int32_t ClusterState::claim_of(std::size_t index, PendingView& pending, std::uint32_t leader) const {
  std::int32_t& claim = pending.claims[leader];
  if (claim == not_looked_up) {
    const std::string& id = pending.view.leaders[leader];
    const auto known = ids_.find(id);
    claim = known == ids_.end() ? nobody : static_cast<std::int32_t>(known->second);
    // A node's own id refers to itself, even if another node uses the same id.
    if (id == nodes_[index].view.id) claim = static_cast<std::int32_t>(index);
  }
  // The node may have been removed since its id was looked up.
  const auto claimed = static_cast<std::size_t>(claim);
  return claim >= 0 && present(claimed) && health(claimed) != NodeHealth::down ? claim : nobody;
}

void ClusterState::apply_claim(std::size_t node, std::uint32_t shard, std::int32_t claim, TimePoint arrived,
                               Change& change) {
  std::int32_t& last = nodes_[node].claims[shard];
  const std::int32_t before = std::exchange(last, claim);
  const bool is_deposed = claim == nobody && has_stopped_leading(node, shard);
  if (before == claim && !is_deposed && (claim != static_cast<std::int32_t>(node) || !has_returned_to(node, shard)))
    return;
  if (!std::exchange(shards_[shard].view.listed, true)) published_views_.set_shard(shard, shards_[shard].view);
  if (shards_[shard].changed > arrived) return;  // newer information came while this slice was pending
  if (claim >= 0) {
    set_leader(shard, claim, LeaderSource::view, arrived, change);
  } else if (is_deposed || (before >= 0 && before == leader(shard))) {
    // The node has withdrawn its claim. A first view without a leader withdraws nothing.
    set_leader(shard, -1, LeaderSource::view, arrived, change);
  }
}

/// A leadership that begins and ends between two views changes no claim. It has ended if the node has sent a view since
/// its last answer as the leader, and the next one still does not claim the shard.
bool ClusterState::has_stopped_leading(std::size_t node, std::uint32_t shard) const {
  return node_count() > 1 && has_led(node, shard) && shards_[shard].changed < nodes_[node].pending->previous_view;
}

/// A leadership that moves away and back between two views changes no claim. The believed leader is then outdated if
/// it does not claim the shard, and both nodes have sent a view since.
bool ClusterState::has_returned_to(std::size_t node, std::uint32_t shard) const {
  const std::optional<std::size_t> believed = known_leader(shard);
  if (!believed || believed == node) return false;
  const TimePoint since = nodes_[node].pending->previous_view;  // the current one may have been in transit
  return shards_[shard].changed < since && since < nodes_[*believed].view.last_view && lists(*believed, shard) &&
         !claims_to_lead(*believed, shard);
}

void ClusterState::forget_unconfirmed(std::size_t node, PendingView& pending, std::size_t& left, Change& change) {
  // A new stream may mean a restarted server. Forget the node's leaderships from before the stream was opened, unless
  // its first view repeats them.
  const auto index = static_cast<std::int32_t>(node);
  for (std::uint32_t& shard = pending.next_to_confirm; shard < shards_.size(); ++shard, --left) {
    if (left == 0 || change.leaders.size() >= changes_per_slice) return;
    if (!lists(node, shard)) forget_unlisted(shard);
    if (leader(shard) != index || nodes_[node].claims[shard] == index) continue;
    if (shards_[shard].changed < nodes_[node].stream_opened)
      set_leader(shard, -1, LeaderSource::view, pending.arrived, change);
  }
}

bool ClusterState::claims_to_lead(std::size_t node, std::uint32_t shard) const {
  return health(node) == NodeHealth::up && nodes_[node].claims[shard] == static_cast<std::int32_t>(node);
}

void ClusterState::check_rival(std::size_t index, Change& change) {
  std::optional<Rival>& rival = nodes_[index].rival;
  if (!rival) return;
  if (!claims_to_lead(index, rival->shard) || !claims_to_lead(rival->node, rival->shard)) return rival.reset();
  const TimePoint both_heard = std::min(nodes_[index].view.last_view, nodes_[rival->node].view.last_view);
  if (both_heard < rival->since + server::lasting_rivalry) return;
  if (!separate_stores_ && stores_.are_strangers(index, rival->node))
    separate_stores_ = SeparateStores{index, rival->node, rival->shard};
  if (std::exchange(rival->reported, true)) return;
  const std::optional<Rival>& reverse = nodes_[rival->node].rival;
  if (!reverse || reverse->node != index || !reverse->reported) change.rival = rival;
}

}  // namespace norikv::core
