#pragma once

#include <cstddef>
#include <cstdint>
#include <optional>
#include <unordered_map>
#include <vector>

#include <norikv/types.hpp>

#include "core/shards/shard_search.hpp"
#include "wire/view.hpp"

namespace norikv::core {

/// The numbers of shards from `least` to `most`.
struct ShardRange {
  std::uint32_t least = 1;
  std::uint32_t most = ShardSearch::max_shards;

  [[nodiscard]] bool contains(std::uint32_t shards) const { return least <= shards && shards <= most; }
  friend bool operator==(const ShardRange&, const ShardRange&) = default;
};

/// What one server process has shown of its number of shards, and of the shards that it has opened. Pure.
///
/// A key is in the last shard of its jump sequence that exists. So a view that lists shard h rules out every number up
/// to h. And if the process has served a key, and h is the highest shard of a later view, then the next element of the
/// key's sequence after h does not exist. Keys are given by their hash.
class NodeEvidence {
 public:
  /// `since`: answers to earlier requests may be from another process.
  explicit NodeEvidence(TimePoint since = {}) : since_(since) {}

  /// The key's shard has answered, with any status, so it is open.
  void on_answer(std::uint64_t key, ShardRange possible, TimePoint asked);
  /// Forgets those answers.
  void forget_answers() { open_until_.clear(); }
  /// The request was served. A refusal does not count, because a node that can't create the shard refuses too.
  void on_served(std::uint64_t key, TimePoint asked, TimePoint now);
  /// Returns the served keys for which this view is proof. Without `is_one_node` it proves no upper bound, because
  /// another node may have served them.
  std::vector<std::uint64_t> on_view(const wire::LeaderView& view, bool is_one_node, TimePoint now);

  /// None until a view has listed a shard.
  [[nodiscard]] std::optional<std::uint32_t> highest() const { return highest_; }
  /// The upper bound on the number of shards, once a served key has given one.
  [[nodiscard]] std::optional<std::uint32_t> most() const { return most_; }
  /// Of the latest view; true before the first one.
  [[nodiscard]] bool is_one_node() const { return is_one_node_; }
  /// Whether the key was served, and no view is proof of it yet.
  [[nodiscard]] bool awaits_proof(std::uint64_t key) const { return served_.contains(key); }
  [[nodiscard]] bool is_full() const { return served_.size() >= most_served; }
  /// The shards that a request for the key opens under any of the `possible` numbers. Two requests can open the same
  /// shard exactly if these lists have a shard in common.
  [[nodiscard]] std::vector<std::uint32_t> may_open(std::uint64_t key, ShardRange possible) const;

 private:
  // One key in n + 1 proves the number n, so these keys usually prove a number of up to a few hundred without a search.
  static constexpr std::size_t most_served = 1024;
  // Limits the memory of a doubt that never ends. To forget an answer only makes some requests wait for each other.
  static constexpr std::size_t most_answered = 65'536;

  struct Served {
    TimePoint asked{};
    TimePoint answered{};
    std::uint32_t later_views = 0;
  };

  void begin(TimePoint now);
  [[nodiscard]] bool try_prove(std::uint64_t key);
  [[nodiscard]] bool lists(std::uint32_t shard) const { return shard < listed_.size() && listed_[shard]; }

  TimePoint since_;
  std::uint64_t epoch_ = 0;
  bool is_one_node_ = true;
  std::optional<std::uint32_t> highest_;
  std::optional<std::uint32_t> most_;
  std::vector<bool> listed_;
  std::unordered_map<std::uint32_t, std::uint32_t> open_until_;  // by shard: it is open unless there are more shards
  std::unordered_map<std::uint64_t, Served> served_;             // by key
};

}  // namespace norikv::core
