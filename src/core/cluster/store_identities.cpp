#include "core/cluster/store_identities.hpp"

#include <algorithm>
#include <chrono>
#include <cmath>

#include <norikv/routing.hpp>

#include "core/cluster/members.hpp"
#include "core/server_assumptions.hpp"

namespace norikv::core {

std::string describe_rivals(std::string_view one, std::string_view other, std::uint32_t shard) {
  return std::string{one} + " and " + std::string{other} + " both claim to lead shard " + std::to_string(shard) +
         ": if they are separate stores, reads miss confirmed writes; name the nodes of one cluster, each once";
}

void StoreIdentities::on_view(std::size_t node, const wire::Node& self, std::uint64_t epoch, bool first_of_stream,
                              TimePoint now) {
  Node& seen = nodes_[node];
  seen.id = self.id;
  seen.address = self.address;
  seen.epoch = epoch;
  seen.last_view = now;
  if (first_of_stream) seen.first_view = now;
  // One match is enough, because the views on either connection can fall behind at any time.
  for (auto& [index, other] : nodes_) {
    if (index != node && look_alike(seen, other)) {
      seen.aliases.insert(index);
      other.aliases.insert(node);
    } else if (first_of_stream) {
      seen.aliases.erase(index);
      other.aliases.erase(node);
    }
  }
}

/// Servers with the same configuration differ only in their epochs, which count the views since their start.
bool StoreIdentities::look_alike(const Node& one, const Node& other) {
  if (one.id != other.id || one.address != other.address) return false;
  const double views_between = std::chrono::duration<double>{one.last_view - other.last_view} / server::view_interval;
  return std::abs(static_cast<double>(one.epoch) - static_cast<double>(other.epoch) - views_between) <= 1;
}

void StoreIdentities::on_listed(std::size_t node, const std::string& id) {
  std::set<std::uint64_t>& peers = nodes_[node].peers;
  // This bounds the memory. Each view adds the present members again.
  if (peers.size() > 2 * Members::max_per_view) peers.clear();
  peers.insert(key_hash(id));
}

void StoreIdentities::forget(std::size_t node) {
  nodes_.erase(node);
  for (auto& [index, other] : nodes_) other.aliases.erase(node);
}

bool StoreIdentities::share_data(std::size_t one, std::size_t other) const {
  const Node& first = nodes_.at(one);
  const Node& second = nodes_.at(other);
  return first.aliases.contains(other) || first.peers.contains(key_hash(second.id)) ||
         second.peers.contains(key_hash(first.id));
}

bool StoreIdentities::are_strangers(std::size_t one, std::size_t other) const {
  if (!nodes_.contains(one) || !nodes_.contains(other) || share_data(one, other)) return false;
  const Node& first = nodes_.at(one);
  const Node& second = nodes_.at(other);
  return std::min(first.last_view, second.last_view) >=
         std::max(first.first_view, second.first_view) + server::lasting_rivalry;
}

}  // namespace norikv::core
