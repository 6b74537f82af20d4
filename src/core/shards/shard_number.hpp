#pragma once

#include <algorithm>
#include <cstddef>
#include <cstdint>
#include <optional>
#include <string>
#include <vector>

#include <norikv/options.hpp>

#include "core/shards/node_evidence.hpp"
#include "core/shards/shard_search.hpp"

namespace norikv::core {

/// Decides which number of shards the client works with, from the `NodeEvidence` of all nodes. Pure.
///
/// The number is either trusted or in doubt. It comes into doubt when the evidence rules it out; 1,024 and
/// `ShardCount::unknown` begin in doubt. The doubt ends when the evidence leaves one number, which is then adopted.
/// Before that the number only rises to cover the shards that views list, because their keys would otherwise go to the
/// leaders of other shards. So it never changes on a guess, and a restart alone raises no doubt.
class ShardNumber {
 public:
  ShardNumber(std::uint32_t configured, ShardCount mode);

  // Inputs. Nodes are given by their index, and keys by their hash.
  /// `is_one_node`: the view lists no peer that the client does not dial, so the address is not that of a balancer.
  void on_view(std::size_t node, const wire::LeaderView& view, bool is_one_node, TimePoint now);
  void on_answer(std::size_t node, std::uint64_t key, TimePoint asked);
  void on_served(std::size_t node, std::uint64_t key, TimePoint asked, TimePoint now);
  /// Without a topology stream, a timeout may be the only sign of a restart.
  void on_timeout(std::size_t node) { evidence_of(node).forget_answers(); }
  void on_possible_restart(std::size_t node, TimePoint now);
  /// The key to read now, if the client's own requests have not proven the number. Call it after a view.
  [[nodiscard]] std::optional<std::string> take_search_key(TimePoint now);

  [[nodiscard]] std::uint32_t total() const { return total_; }
  [[nodiscard]] ShardCount mode() const { return mode_; }
  [[nodiscard]] bool in_doubt() const { return in_doubt_; }
  /// The numbers that the client reckons with.
  [[nodiscard]] ShardRange possible() const { return in_doubt_ ? proven_ : ShardRange{total_, total_}; }
  /// The same, extended to `total`. Only a key that has one shard in this range is certainly in the right lane.
  [[nodiscard]] ShardRange possible_or_assumed() const { return {possible().least, std::max(possible().most, total_)}; }
  [[nodiscard]] bool is_disproved() const { return !proven_.contains(total_); }
  /// Whether views list only lower shards. The keys of this shard may then be in several shards of the server.
  [[nodiscard]] bool may_not_exist(std::uint32_t shard) const {
    return shard >= proven_.least &&
           std::ranges::any_of(nodes_, [](const NodeEvidence& each) { return each.highest().has_value(); });
  }
  /// Whether a number that is proven now would be adopted.
  [[nodiscard]] bool may_change() const;
  /// The number never exceeds this.
  [[nodiscard]] std::uint32_t limit() const { return limit_; }
  /// Changes whenever `total`, `possible` or `may_open` may have changed for another reason than an answer.
  [[nodiscard]] std::uint64_t revision() const { return revision_; }
  [[nodiscard]] bool has_view(std::size_t node) const { return node < nodes_.size() && nodes_[node].highest(); }
  /// See `NodeEvidence::may_open`.
  [[nodiscard]] std::vector<std::uint32_t> may_open(std::size_t node, std::uint64_t key) const;

 private:
  struct Search {
    ShardSearch keys;
    std::uint64_t key = 0;  // the hash of `keys.key()`
    bool is_proven = false;
    TimePoint read_at{};  // when it may be read, or read again after a failure
  };

  [[nodiscard]] NodeEvidence& evidence_of(std::size_t node);
  void combine_evidence();
  [[nodiscard]] bool needs_search() const;

  const ShardCount mode_;
  const std::uint32_t limit_;
  std::uint32_t total_;
  bool in_doubt_;
  ShardRange proven_;
  std::uint64_t revision_ = 0;
  std::vector<NodeEvidence> nodes_;  // by index
  std::optional<Search> search_;
};

}  // namespace norikv::core
