#include "core/shards/shard_search.hpp"

#include <algorithm>
#include <bit>
#include <string_view>

#include <norikv/routing.hpp>

#include "util/own_keys.hpp"

namespace norikv::core {
namespace {

// This key is in a different shard for each of the shard counts 1, 2, 4, ..., 2^17, so one read tells those counts
// apart. With the common counts 2, 4 and 1,024 it is in the last shard. Its number is the smallest one with these
// properties.
constexpr std::string_view survey_key = "norikv-shards/98294950";

// So many keys are tried to find one that creates no needless shard. That takes about a millisecond.
constexpr std::uint32_t keys_to_try = 20'000;

/// The largest shard count with which the key stays in the shard that it has with `shards`.
std::uint32_t stays_until(std::string_view key, std::uint32_t shards) {
  const std::uint32_t shard = shard_of(key, shards);
  std::uint32_t most = ShardSearch::max_shards;
  while (shard_of(key, most) != shard) most = shard_of(key, most);
  return most;
}

/// The number in a range that a person would most likely choose: a power of two, else the roundest near the middle.
std::uint32_t likeliest(std::uint32_t least, std::uint32_t most) {
  if (std::bit_ceil(least) <= most) return std::bit_ceil(least);
  for (std::uint32_t step = 1'000'000;; step /= 10) {
    const std::uint32_t first = (least + step - 1) / step;
    const std::uint32_t last = most / step;
    if (first <= last) return (first + last) / 2 * step;
  }
}

}  // namespace

std::uint32_t most_shards_for(std::uint64_t key, std::uint32_t listed, std::uint32_t most) {
  while (jump_hash(key, most) >= listed) most = jump_hash(key, most);
  return most;
}

ShardSearch::ShardSearch(std::uint32_t highest, std::uint32_t most, std::uint32_t hint)
    : at_least_(highest + 1), hint_(hint) {
  existing_.insert(highest);
  if (most < 2 * at_least_) at_most_ = most;  // A read of `survey_key` would not narrow this range.
  if (hint_ >= at_least_)
    key_ = key_through(std::max(at_least_, hint_ - 1));
  else  // a server in use probably has its highest shard already
    key_ = highest == 0 ? std::string{survey_key} : key_through(at_least_);
}

bool ShardSearch::is_progress(std::uint32_t highest) const {
  return highest >= at_least_ && shard_of(key_, highest + 1) == highest;
}

std::optional<std::uint32_t> ShardSearch::on_read(std::uint32_t highest) {
  if (highest < at_least_ && shard_of(key_, at_least_ + 1) == at_least_) return at_least_;
  at_least_ = std::max(at_least_, highest + 1);
  existing_.insert({highest, shard_of(key_, at_least_)});
  if (hint_ == at_least_) {
    key_ = key_through(at_least_);
    return std::nullopt;
  }
  if (!at_most_ && key_ != survey_key) {
    key_ = survey_key;
    return std::nullopt;
  }
  const std::uint32_t bound = stays_until(key_, at_least_);
  if (!at_most_ || *at_most_ < at_least_ || bound < *at_most_) at_most_ = bound;
  key_ = key_through(std::max(at_least_, likeliest(at_least_, *at_most_) - 1));
  return std::nullopt;
}

/// A key that is in `shard` under some shard count. If the server has too few shards for that, the key should fall into
/// a shard that is already open, so that reading it creates none.
std::string ShardSearch::key_through(std::uint32_t shard) const {
  std::string found;
  for (std::uint32_t number = 0; found.empty() || number < keys_to_try; ++number) {
    const std::string key = std::string{util::search_key_prefix} + std::to_string(number);
    if (shard_of(key, shard + 1) != shard) continue;
    found = key;
    if (existing_.contains(shard_of(key, shard))) break;
  }
  return found;
}

}  // namespace norikv::core
