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
  [[nodiscard]] bool is_only(std::uint32_t shards) const { return least == shards && most == shards; }
  friend bool operator==(const ShardRange&, const ShardRange&) = default;
};

/// What one server process has shown of its number of shards, and of the shards that it has opened. Pure.
///
/// As the number of shards grows, jump hash moves a key through an ascending sequence of shards, and the key is in the
/// last one that exists. So a view that lists shard h rules out every number up to h. And if the process has served a
/// key, and h is the highest shard of a later view, then the next element of the key's sequence after h does not exist.
/// Keys are given by their hash.
class NodeEvidence {
 public:
  NodeEvidence() = default;
  /// Answers to requests that were sent before `since` are ignored, because they may come from an earlier process.
  explicit NodeEvidence(TimePoint since) : since_(since) {}

  /// Whether the process has shown anything, even if that has been forgotten since.
  [[nodiscard]] bool has_shown_anything() const { return has_shown_anything_; }

  // Open shards.
  /// A key has been answered, with any status. It is in `shard` if the server has from `shard + 1` to `number` shards.
  void on_answer(std::uint32_t shard, std::uint32_t number, TimePoint asked);
  void forget_answer(std::uint32_t shard) { open_with_up_to_.erase(shard); }
  void forget_answers() { open_with_up_to_.clear(); }
  /// Whether the shard is known to be open, provided that the server has it and at most `number` shards.
  [[nodiscard]] bool is_open(std::uint32_t shard, std::uint32_t number) const;
  [[nodiscard]] bool lists(std::uint32_t shard) const { return shard < listed_.size() && listed_[shard]; }
  /// Whether views have listed the shards from 0 to `shards - 1`, and no other.
  [[nodiscard]] bool lists_exactly(std::uint32_t shards) const {
    return listed_.size() == shards && listed_count_ == shards;
  }

  // The number of shards.
  /// The process has served the key, so the key's shard exists. Later views then bound the number of shards.
  void on_served(std::uint64_t key, TimePoint asked, TimePoint now);
  /// Returns the served keys that give an upper bound with this view, which is certain to list their shards.
  /// `is_one_node` says that the node's address is not that of a load balancer.
  std::vector<std::uint64_t> on_view(const wire::LeaderView& view, bool is_one_node, TimePoint now);
  /// None until a view has listed a shard.
  [[nodiscard]] std::optional<std::uint32_t> highest() const { return highest_; }
  /// The upper bound on the number of shards, once a served key has given one. It can be wrong without `is_one_node`,
  /// because another node may have served the key.
  [[nodiscard]] std::optional<std::uint32_t> most() const { return most_; }
  /// The number of shards, if only one is possible.
  [[nodiscard]] std::optional<std::uint32_t> proof() const {
    return is_one_node_ && most_ && *most_ - 1 == highest_ ? most_ : std::nullopt;
  }
  /// False if the latest view that has listed a shard may have come through a load balancer. See `on_view`.
  [[nodiscard]] bool is_one_node() const { return is_one_node_; }
  /// Whether the key was served, and no view has come yet that is certain to list its shard.
  [[nodiscard]] bool awaits_proof(std::uint64_t key) const { return served_.contains(key); }
  [[nodiscard]] bool awaits_any_proof() const { return highest_ && !served_.empty(); }
  [[nodiscard]] bool is_full() const { return served_.size() >= max_served; }

 private:
  // On a server with n shards, one key in n + 1 proves that number. So this many keys usually prove a number of up to a
  // few hundred without a search.
  static constexpr std::size_t max_served = 1024;
  // Limits memory if the shard count is never found. To forget an answer only makes some requests wait for each other.
  static constexpr std::size_t max_answered = 65'536;

  struct Served {
    TimePoint asked{};
    TimePoint answered{};
    std::uint32_t later_views = 0;
  };

  void begin(TimePoint now);
  [[nodiscard]] bool try_prove(std::uint64_t key);

  TimePoint since_{};
  std::uint64_t epoch_ = 0;
  bool has_shown_anything_ = false;
  bool is_one_node_ = true;
  std::optional<std::uint32_t> highest_;
  std::optional<std::uint32_t> most_;
  std::vector<bool> listed_;
  std::uint32_t listed_count_ = 0;
  // For each shard that no view lists: the largest number of shards under which an answered key is in that shard.
  std::unordered_map<std::uint32_t, std::uint32_t> open_with_up_to_;
  std::unordered_map<std::uint64_t, Served> served_;  // by key
};

}  // namespace norikv::core
