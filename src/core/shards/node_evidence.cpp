#include "core/shards/node_evidence.hpp"

#include <algorithm>
#include <utility>

#include <norikv/routing.hpp>

#include "core/server_assumptions.hpp"

namespace norikv::core {

// --- open shards ---

void NodeEvidence::on_answer(std::uint32_t shard, std::uint32_t number, TimePoint asked) {
  if (asked < since_ || lists(shard)) return;
  has_shown_anything_ = true;
  if (open_with_up_to_.size() >= max_answered) forget_answers();
  std::uint32_t& largest = open_with_up_to_[shard];
  largest = std::max(largest, number);
}

bool NodeEvidence::is_open(std::uint32_t shard, std::uint32_t number) const {
  if (lists(shard) || !server::opens_on_request(shard)) return true;
  const auto largest = open_with_up_to_.find(shard);
  return largest != open_with_up_to_.end() && number <= largest->second;
}

// --- the number of shards ---

void NodeEvidence::on_served(std::uint64_t key, TimePoint asked, TimePoint now) {
  if (asked < since_) return;
  has_shown_anything_ = true;
  served_.try_emplace(key, Served{asked, now});
}

std::vector<std::uint64_t> NodeEvidence::on_view(const wire::LeaderView& view, bool is_one_node, TimePoint now) {
  if (view.shards.empty()) return {};
  has_shown_anything_ = true;
  const bool is_later = !highest_ || view.epoch > epoch_;
  if (!highest_) begin(now);
  epoch_ = view.epoch;
  for (const wire::LeaderView::Shard& shard : view.shards) {
    const std::uint32_t id = std::min(shard.id, ShardSearch::max_shards - 1);
    if (id >= listed_.size()) listed_.resize(id + 1);
    if (!listed_[id]) ++listed_count_;
    listed_[id] = true;
  }
  highest_ = static_cast<std::uint32_t>(listed_.size() - 1);
  const bool may_have_been_balancer = !std::exchange(is_one_node_, is_one_node) && is_one_node;
  if (may_have_been_balancer) served_.clear();
  if (may_have_been_balancer || most_ <= highest_) most_.reset();
  if (!is_later) return {};

  std::vector<std::uint64_t> proven;
  for (auto next = served_.begin(); next != served_.end();) {
    auto& [key, served] = *next;
    if (++served.later_views < server::views_for_proof || now < served.answered + server::time_for_proof) {
      ++next;
      continue;
    }
    if (try_prove(key)) proven.push_back(key);
    next = served_.erase(next);
  }
  return proven;
}

/// The first view has come. The node may have been restarted unnoticed before it, so older answers are discarded.
void NodeEvidence::begin(TimePoint now) {
  since_ = std::max(since_, now - server::shortest_restart);
  std::erase_if(served_, [this](const auto& each) { return each.second.asked < since_; });
  forget_answers();
}

/// Lowers the upper bound with a served key. Returns false if the views list no shard that the key can be in, which
/// happens with an outdated view.
bool NodeEvidence::try_prove(std::uint64_t key) {
  if (!lists(jump_hash(key, *highest_ + 1))) return false;
  most_ = most_shards_for(key, *highest_ + 1, most_.value_or(ShardSearch::max_shards));
  return true;
}

}  // namespace norikv::core
