#pragma once

#include <algorithm>
#include <cstddef>
#include <cstdint>
#include <map>
#include <memory_resource>
#include <optional>
#include <ranges>
#include <set>
#include <unordered_map>
#include <utility>
#include <vector>

#include "core/environment.hpp"
#include "core/ids.hpp"
#include "core/server_assumptions.hpp"
#include "core/shards/shard_knowledge.hpp"

namespace norikv::core {

/// The requests in flight that may be opening a shard on their node: at most one per node and shard, because two
/// openings that overlap lose data. While the shard count is unknown, a request can stand for several shards.
/// A node also has a limit on all of its openings.
///
/// Each request has a timer, at which the session checks whether the request is still needed.
class Openings {
 public:
  using Shards = std::vector<std::uint32_t>;

  Openings(Environment& environment, const ShardKnowledge& knowledge)
      : env_(environment), shard_knowledge_(knowledge) {}

  /// Registers the opening request, or replaces its shards.
  void set_shards(CallId call, std::size_t node, TimePoint sent, Shards shards) {
    const auto [entry, is_new] = openings_.try_emplace(call);
    if (is_new) nodes_[node].openings.emplace(call, sent);
    Opening& opening = entry->second;
    for (const std::uint32_t shard : opening.shards) {
      const auto place = places_.find(place_of(shard, opening.node));
      if (--place->second == 0) places_.erase(place);
    }
    opening.node = node;
    opening.shards = std::move(shards);
    for (const std::uint32_t shard : opening.shards) ++places_[place_of(shard, node)];
  }
  void set_timer(CallId call, TimePoint now) {
    const TimerToken token{TimerKind::opening, static_cast<std::uint64_t>(call)};
    openings_.at(call).timer = env_.timers.schedule(now + env_.options.retry.attempt_timeout, token);
  }
  /// Notes an operation that waits for an opening of one of these shards.
  void wait(OpId operation, std::size_t node, const Shards& shards) {
    if (const auto shard = first_being_opened(node, shards); shard != shards.end()) waiters_[*shard].insert(operation);
  }
  /// The opening request has completed. Returns the operations that wait for its shards. Some may have ended.
  [[nodiscard]] std::set<OpId> end(CallId call) {
    Opening& opening = openings_.at(call);
    std::set<OpId> waiters;
    for (const std::uint32_t shard : opening.shards) {
      if (auto of_shard = waiters_.extract(shard)) waiters.merge(of_shard.mapped());
    }
    env_.timers.cancel(opening.timer);
    set_shards(call, opening.node, {}, {});
    nodes_[opening.node].openings.erase(call);
    openings_.erase(call);
    return waiters;
  }
  /// Notes an operation that waits until the node is below its limit on openings.
  void wait_for_room(OpId operation, TimePoint submitted, std::size_t node) {
    nodes_[node].waiters.emplace(submitted, operation);
  }
  /// Takes the oldest operation that waits for a node which is now below that limit. The operation may have ended.
  [[nodiscard]] std::optional<OpId> take_admitted() {
    for (auto& [index, node] : nodes_) {
      if (!node.waiters.empty() && !is_full(index)) return node.waiters.extract(node.waiters.begin()).value().second;
    }
    return std::nullopt;
  }
  void forget_waiters() { waiters_.clear(); }

  /// Whether a request for the key may open its shard on the node, and must wait for other openings. It must if the
  /// same shard is being opened, or if the node `is_full`.
  [[nodiscard]] bool precede(std::size_t node, std::uint32_t shard, std::uint64_t key) const {
    if (openings_.empty()) return false;
    const Shards shards = shard_knowledge_.may_open(node, shard, key);
    return !shards.empty() && (is_full(node) || first_being_opened(node, shards) != shards.end());
  }
  /// Whether the node has reached its limit on openings. A node that sends no views has no limit, because the first
  /// request for each of its shards counts as an opening, even if that shard is open.
  [[nodiscard]] bool is_full(std::size_t index) const {
    if (count(index) < server::max_openings) return false;
    return shard_knowledge_.has_view(index) || !shard_knowledge_.lacks_stream(index);
  }
  [[nodiscard]] bool empty() const { return openings_.empty(); }
  [[nodiscard]] std::size_t count(std::size_t index) const {
    return nodes_.contains(index) ? nodes_.at(index).openings.size() : 0;
  }
  /// When the node's oldest opening was sent.
  [[nodiscard]] std::optional<TimePoint> oldest(std::size_t index) const {
    return count(index) > 0 ? std::optional{nodes_.at(index).openings.begin()->second} : std::nullopt;
  }
  /// How long a read that may open a shard is left running.
  [[nodiscard]] Duration time_limit() const {
    return std::max(server::opening_timeout, env_.options.retry.attempt_timeout);
  }
  [[nodiscard]] const Shards& shards(CallId call) const { return openings_.at(call).shards; }
  [[nodiscard]] auto calls() const { return std::views::keys(openings_); }

 private:
  struct Opening {
    std::size_t node = 0;
    Shards shards;
    TimerId timer;
  };

  struct Node {
    std::map<CallId, TimePoint> openings;  // when each was sent
    std::set<std::pair<TimePoint, OpId>> waiters;
  };

  [[nodiscard]] static std::uint64_t place_of(std::uint32_t shard, std::size_t node) {
    return static_cast<std::uint64_t>(node) << 32U | shard;
  }
  [[nodiscard]] Shards::const_iterator first_being_opened(std::size_t node, const Shards& shards) const {
    return std::ranges::find_if(shards, [&](std::uint32_t shard) { return places_.contains(place_of(shard, node)); });
  }

  Environment& env_;
  const ShardKnowledge& shard_knowledge_;
  std::map<CallId, Opening> openings_;
  std::map<std::size_t, Node> nodes_;                                         // by index
  std::pmr::unordered_map<std::uint64_t, std::size_t> places_{&env_.memory};  // the number of openings, by `place_of`
  std::map<std::uint32_t, std::set<OpId>> waiters_;                           // by shard
};

}  // namespace norikv::core
