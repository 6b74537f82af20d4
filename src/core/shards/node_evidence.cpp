#include "core/shards/node_evidence.hpp"

#include <algorithm>

#include <norikv/routing.hpp>

#include "core/server_assumptions.hpp"

namespace norikv::core {
namespace {

/// Visits each shard that the key has under a possible number, with the largest such number.
template <class Visit>
void for_possible_shards(std::uint64_t key, ShardRange possible, Visit visit) {
  for (std::uint32_t shards = possible.most; shards >= possible.least;) {
    const std::uint32_t shard = jump_hash(key, shards);
    visit(shard, shards);
    shards = shard;
  }
}

}  // namespace

// --- open shards ---

void NodeEvidence::on_answer(std::uint64_t key, ShardRange possible, TimePoint asked) {
  if (asked < since_) return;
  if (open_until_.size() >= most_answered) forget_answers();
  for_possible_shards(key, possible, [this](std::uint32_t shard, std::uint32_t shards) {
    if (lists(shard)) return;
    std::uint32_t& until = open_until_[shard];
    until = std::max(until, shards);
  });
}

std::vector<std::uint32_t> NodeEvidence::may_open(std::uint64_t key, ShardRange possible) const {
  std::vector<std::uint32_t> closed;
  for_possible_shards(key, possible, [&](std::uint32_t shard, std::uint32_t shards) {
    if (!server::opens_on_request(shard) || lists(shard)) return;
    const auto until = open_until_.find(shard);
    if (until == open_until_.end() || until->second < shards) closed.push_back(shard);
  });
  return closed;
}

// --- the number of shards ---

void NodeEvidence::on_served(std::uint64_t key, TimePoint asked, TimePoint now) {
  if (asked >= since_ && is_one_node_) served_.try_emplace(key, Served{asked, now});
}

std::vector<std::uint64_t> NodeEvidence::on_view(const wire::LeaderView& view, bool is_one_node, TimePoint now) {
  if (view.shards.empty() || (highest_ && view.epoch <= epoch_)) return {};
  if (!highest_) begin(now);
  epoch_ = view.epoch;
  for (const wire::LeaderView::Shard& shard : view.shards) {
    const std::uint32_t id = std::min(shard.id, ShardSearch::max_shards - 1);
    if (id >= listed_.size()) listed_.resize(id + 1);
    listed_[id] = true;
  }
  highest_ = static_cast<std::uint32_t>(listed_.size() - 1);
  is_one_node_ = is_one_node;
  if (!is_one_node) served_.clear();
  if (!is_one_node || most_ <= highest_) most_.reset();

  std::vector<std::uint64_t> proven;
  for (auto next = served_.begin(); next != served_.end();) {
    auto& [key, served] = *next;
    if (++served.later_views < views_for_proof || now < served.answered + time_for_proof) {
      ++next;
      continue;
    }
    if (try_prove(key)) proven.push_back(key);
    next = served_.erase(next);
  }
  return proven;
}

/// The node may have been restarted unseen before its first view.
void NodeEvidence::begin(TimePoint now) {
  since_ = std::max(since_, now - server::shortest_restart);
  std::erase_if(served_, [this](const auto& each) { return each.second.asked < since_; });
  forget_answers();
}

/// False if the views lack the key's shard under every number, as an outdated view may.
bool NodeEvidence::try_prove(std::uint64_t key) {
  if (!lists(jump_hash(key, *highest_ + 1))) return false;
  std::uint32_t most = most_.value_or(ShardSearch::max_shards);
  while (jump_hash(key, most) > *highest_) most = jump_hash(key, most);
  most_ = most;
  return true;
}

}  // namespace norikv::core
