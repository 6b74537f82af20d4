#include <algorithm>
#include <utility>

#include "core/cluster/cluster_state.hpp"
#include "util/address.hpp"

// How the views of topology streams change the state of the cluster.
namespace norikv::core {
namespace {

// Of one view; a server that tells more is not believed.
constexpr std::size_t max_told = 1024;

}  // namespace

void ClusterState::on_stream_opened(std::size_t node, TimePoint now) {
  nodes_[node].fresh_stream = true;
  nodes_[node].stream_opened = now;
  nodes_[node].reading.reset();
}

ClusterState::Change ClusterState::on_view(std::size_t index, wire::LeaderView view, TimePoint now) {
  Change change;
  if (const auto& reading = nodes_[index].reading) {
    reading->successor = {std::move(view), now};
    return change;
  }
  change.cause = "view of " + nodes_[index].view.address;
  begin_view(index, std::move(view), now, change);
  if (amid_view(index)) take_slice(index, change);
  return change;
}

ClusterState::Change ClusterState::on_next_slice(std::size_t index) {
  Change change;
  if (!amid_view(index)) return change;
  change.cause = "view of " + nodes_[index].view.address;
  take_slice(index, change);
  return change;
}

void ClusterState::begin_view(std::size_t index, wire::LeaderView view, TimePoint arrived, Change& change) {
  const bool first = std::exchange(nodes_[index].fresh_stream, false);
  if (first) {
    begin_incarnation(nodes_[index]);
    change.nodes.push_back(index);
  } else if (view.epoch < nodes_[index].view.epoch) {
    // Within one stream epochs only grow; an older view that was overtaken is no news.
    return;
  }
  nodes_[index].view.epoch = view.epoch;
  const TimePoint previous_view = std::exchange(nodes_[index].view.last_view, arrived);
  const Translations addresses = translate(view);
  const wire::Node* self = self_entry(nodes_[index], view, addresses);
  learn_self(index, self, change);
  if (translator_) learn_others(index, view, self, addresses, first, arrived, change);
  Node& node = nodes_[index];  // not earlier: new nodes move the others. Its own word can't remove it
  if (node.view.health != NodeHealth::up) {
    node.view.health = NodeHealth::up;
    if (change.nodes.empty()) change.nodes.push_back(index);
  }
  snapshots_.set_node(index, node.view);
  node.reading = std::make_unique<Reading>();
  node.reading->claims.assign(view.leaders.size(), not_looked_up);
  node.reading->listed.resize(shards_.size());
  node.reading->view = std::move(view);
  node.reading->arrived = arrived;
  node.reading->previous_view = previous_view;
  node.reading->first_of_stream = first;
}

void ClusterState::begin_incarnation(Node& node) {
  ++node.view.incarnation;
  node.view.shards_complete = false;
  node.range_reported = false;
  node.absence_reported = false;
  node.unlisted_writes.clear();  // a new process creates its shards anew
  std::fill(node.claims.begin(), node.claims.end(), unlisted);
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

// The entry of the node that answers: its address is the one we dialled, or it is the only entry, or the only one with
// the role that the 0.1.0 server gives itself.
const wire::Node* ClusterState::self_entry(const Node& node, const wire::LeaderView& view,
                                           const Translations& addresses) const {
  for (std::size_t i = 0; i < view.nodes.size(); ++i) {
    if (view.nodes[i].address == node.view.address || addresses[i] == node.view.address) return &view.nodes[i];
  }
  if (view.nodes.size() == 1) return &view.nodes.front();
  const wire::Node* self = nullptr;
  for (const wire::Node& entry : view.nodes) {
    if (entry.role != "unknown") continue;
    if (self != nullptr) return nullptr;
    self = &entry;
  }
  return self;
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

void ClusterState::learn_others(std::size_t index, const wire::LeaderView& view, const wire::Node* self,
                                const Translations& addresses, bool first_of_stream, TimePoint now, Change& change) {
  std::vector<std::size_t> told;
  for (std::size_t i = 0; i < view.nodes.size() && told.size() < max_told; ++i) {
    if (&view.nodes[i] != self && addresses[i]) told.push_back(slot_of(*addresses[i]));
  }
  // A process that has just started has met nobody yet, which takes nothing back. (The same holds for leaders.)
  bool& met_nobody = nodes_[index].met_nobody;
  met_nobody = told.empty() && (first_of_stream || met_nobody);
  if (met_nobody || told == nodes_[index].told) return;
  nodes_[index].told = std::move(told);
  settle_membership(now, change);
  for (std::size_t i = 0; i < view.nodes.size(); ++i) {
    // What a node says of itself counts more.
    if (&view.nodes[i] == self || !addresses[i] || view.nodes[i].id.empty()) continue;
    if (const std::int32_t slot = find(*addresses[i]); slot >= 0)
      ids_.try_emplace(view.nodes[i].id, static_cast<std::size_t>(slot));
  }
}

void ClusterState::take_slice(std::size_t index, Change& change) {
  Node& node = nodes_[index];
  Reading& reading = *node.reading;
  std::size_t left = shards_per_slice;
  take_shards(index, reading, left, change);
  const bool listed_all = reading.next == reading.view.shards.size();
  if (listed_all && reading.first_of_stream) forget_unconfirmed(index, reading, left, change);
  std::stable_sort(change.leaders.begin(), change.leaders.end(),
                   [](const LeaderChange& a, const LeaderChange& b) { return a.shard < b.shard; });
  if (!listed_all || (reading.first_of_stream && reading.next_to_confirm < shards_.size())) return;
  if (!reading.first_of_stream && !reading.view.shards.empty()) check_writes(node, reading.previous_view, change);
  if (!std::exchange(node.view.shards_complete, true)) snapshots_.set_node(index, node.view);
  const std::unique_ptr<Reading> over = std::move(node.reading);
  if (over->successor) begin_view(index, std::move(over->successor->view), over->successor->arrived, change);
}

void ClusterState::take_shards(std::size_t index, Reading& reading, std::size_t& left, Change& change) {
  const std::vector<wire::LeaderView::Shard>& shards = reading.view.shards;
  for (; left > 0 && reading.next < shards.size() && change.leaders.size() < changes_per_slice; --left) {
    const std::uint32_t id = shards[reading.next].id;
    std::int32_t claim = nobody;  // of several that are said to lead the first one that is known
    bool led = true;
    for (; reading.next < shards.size() && shards[reading.next].id == id; ++reading.next) {
      const std::uint32_t leader = shards[reading.next].leader;
      led = led && leader != wire::LeaderView::nobody;  // else it is listed again, and that does not count
      if (led && claim == nobody) claim = claim_of(index, reading, leader);
    }
    if (id >= shards_.size()) {
      if (!std::exchange(nodes_[index].range_reported, true)) change.shard_out_of_range = id;
    } else if (!reading.listed[id]) {
      reading.listed[id] = true;
      apply_claim(index, id, claim, reading.arrived, change);
    }
  }
}

std::int32_t ClusterState::claim_of(std::size_t index, Reading& reading, std::uint32_t leader) const {
  std::int32_t& claim = reading.claims[leader];
  if (claim == not_looked_up) {
    const std::string& id = reading.view.leaders[leader];
    const auto known = ids_.find(id);
    claim = known == ids_.end() ? nobody : static_cast<std::int32_t>(known->second);
    // A node that speaks of itself means itself, whoever else has taken the same id.
    if (id == nodes_[index].view.id) claim = static_cast<std::int32_t>(index);
  }
  // A node may have gone since its id was looked up.
  return claim >= 0 && nodes_[static_cast<std::size_t>(claim)].present ? claim : nobody;
}

void ClusterState::apply_claim(std::size_t node, std::uint32_t shard, std::int32_t claim, TimePoint arrived,
                               Change& change) {
  std::int32_t& last = nodes_[node].claims[shard];
  const std::int32_t before = std::exchange(last, claim);
  if (before == claim) return;
  if (!std::exchange(shards_[shard].view.listed, true)) snapshots_.set_shard(shard, shards_[shard].view);
  if (shards_[shard].changed > arrived) return;  // something newer was learned before this slice had its turn
  if (claim >= 0) {
    set_leader(shard, claim, LeaderSource::view, arrived, change);
  } else if (before >= 0 && before == leader(shard)) {
    // The node stopped saying so. A node that starts with "nobody" takes nothing back.
    set_leader(shard, -1, LeaderSource::view, arrived, change);
  }
}

void ClusterState::forget_unconfirmed(std::size_t node, Reading& reading, std::size_t& left, Change& change) {
  // A new stream may mean a new process: what was believed of the node before the stream was opened, and what its first
  // view does not say again, is void.
  const auto index = static_cast<std::int32_t>(node);
  for (std::uint32_t& shard = reading.next_to_confirm; shard < shards_.size(); ++shard, --left) {
    if (left == 0 || change.leaders.size() >= changes_per_slice) return;
    if (!lists(node, shard)) forget_unlisted(shard);
    if (leader(shard) != index || nodes_[node].claims[shard] == index) continue;
    if (shards_[shard].changed < nodes_[node].stream_opened)
      set_leader(shard, -1, LeaderSource::view, reading.arrived, change);
  }
}

// A view that was on its way when the write was acknowledged may lack the shard; the one after it may not.
void ClusterState::check_writes(Node& node, TimePoint previous_view, Change& change) {
  for (auto write = node.unlisted_writes.begin(); write != node.unlisted_writes.end();) {
    const auto [shard, acknowledged] = *write;
    const bool listed = node.claims[shard] != unlisted;
    if (!listed && acknowledged >= previous_view) {
      ++write;
      continue;
    }
    if (!listed && !std::exchange(node.absence_reported, true)) change.shard_not_listed = shard;
    write = node.unlisted_writes.erase(write);
  }
}

}  // namespace norikv::core
