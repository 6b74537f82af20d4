#include "testing/model/openings.hpp"

#include <algorithm>

#include <norikv/routing.hpp>

namespace norikv::testing {

std::optional<Opening> Openings::try_begin(NodeIndex node, std::string_view key, TimePoint now) {
  if (are_instant()) return std::nullopt;
  const std::uint32_t shard = shard_of(key, total_shards_);
  if (model_.is_open(node, shard)) return std::nullopt;
  ++begun_;
  if (std::ranges::any_of(under_way_, [&](const Opening& each) { return each.node == node && each.shard == shard; }))
    ++overlapping_;
  under_way_.push_back({node, shard, now + takes_});
  return under_way_.back();
}

void Openings::finish(const Opening& opening, TimePoint now) {
  model_.open(opening.node, opening.shard, now);
  abort(opening);
}

void Openings::cancel(const Opening& opening) {
  ++cancelled_;
  abort(opening);
}

void Openings::abort(const Opening& opening) { under_way_.erase(std::ranges::find(under_way_, opening)); }

}  // namespace norikv::testing
