#include "core/confirm/shard_offset.hpp"

#include <algorithm>

#include "core/server_assumptions.hpp"

namespace norikv::core {

void ShardOffset::learn(const Sample& sample) {
  // A stream that was opened since may lead to a new process, and versions go back only in a restart.
  const bool same_process = sample.stream == stream_ && (stream_ || sample.sent - seen_ <= server::shortest_restart);
  const bool went_back = sample.of_first_read && sample.offset <= *sample.of_first_read;
  if (!same_process || went_back) *this = {};
  stream_ = sample.stream;
  seen_ = std::max(seen_, sample.acknowledged);
  waits_for_commits_ = sample.acknowledged - sample.sent >= server::fastest_commit;
  if (sample.of_first_read && !went_back) lower_bound_ = std::max(lower_bound_, *sample.of_first_read + 1);
  if (sample.offset != value_) in_a_row_ = 0;
  if (sample.offset < lower_bound_) return;

  counts_.erase(counts_.begin(), counts_.lower_bound(lower_bound_));
  ++counts_[sample.offset];
  const auto less_often = [](const auto& a, const auto& b) { return a.second < b.second; };
  if (counts_.size() > max_offsets) counts_.erase(std::ranges::min_element(counts_, less_often));
  const std::uint32_t not_rare = std::ranges::max_element(counts_, less_often)->second / 4;
  const auto smallest = std::ranges::find_if(counts_, [&](const auto& each) { return each.second >= not_rare; });
  if (value_ != smallest->first) in_a_row_ = 0;
  value_ = smallest->first;
  support_ = smallest->second;
  if (sample.offset == value_) ++in_a_row_;
  if (sample.offset > value_) contested_until_ = sample.acknowledged + contest_lifetime;
}

/// With few samples, an estimate that equals the lower bound is only likely: it can't be too large, but lost writes may
/// have made it too small. If that estimate is 0, the offset before any restart, it counts as certain.
ShardOffset::Certainty ShardOffset::certainty() const {
  if (support_ >= enough) return Certainty::certain;
  if (value_ != lower_bound_) return Certainty::unknown;
  return value_ == 0 ? Certainty::certain : Certainty::likely;
}

std::optional<ShardOffset::Steady> ShardOffset::steady() const {
  if (in_a_row_ < enough_in_a_row || !stream_) return std::nullopt;
  return Steady{value_, *stream_};
}

ShardOffset::Owner ShardOffset::owner_of(const Sample& sample) const {
  if (sample.offset < lower_bound_) return Owner::other;
  if (sample.offset <= value_ || certainty() == Certainty::unknown) return Owner::self;
  return certainty() == Certainty::certain ? Owner::other : Owner::unknown;
}

std::uint32_t ShardOffset::commits_against_lockstep(TimePoint now) const {
  if (now - seen_ > server::longest_lockstep_gap) return 0;
  // Competitors that do not know the offset yet learn it from the commits that this client skips.
  if (now < contested_until_) return 3;
  if (certainty() == Certainty::unknown) return 2;
  // The estimate is too large if another client has stored the same value just after each of our writes, in the same
  // commit. A random delay changes that order. It is needed only if the server collects writes into commits.
  return waits_for_commits_ && value_ > lower_bound_ && support_ < enough_in_any_order ? 1 : 0;
}

}  // namespace norikv::core
