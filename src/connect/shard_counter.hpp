#pragma once

#include <cstdint>
#include <optional>
#include <string>
#include <variant>

#include <norikv/cluster.hpp>

#include "core/shards/shard_search.hpp"

namespace norikv::connecting {

/// Decides when `ShardSearch` may believe a view: it must be from the process that answered the read, and later than
/// the answer. Pure; the caller polls `next` with the cluster as its client knows it.
class ShardCounter {
 public:
  struct Wait {};
  /// Replaces the previous read.
  struct Read {
    std::string key;
  };
  struct Found {
    std::uint32_t shards = 0;
  };
  struct TooMany {};
  using Step = std::variant<Wait, Read, Found, TooMany>;

  [[nodiscard]] Step next(const ClusterView& cluster);
  /// The node has answered the latest read, so it has the shard.
  void on_answer(const NodeView& node, TimePoint now);
  /// It has answered NOT_LEADER, as it also does if it can't create the shard. So this counts only in a cluster that
  /// elects no leaders, where there is no other answer.
  void on_refusal(const NodeView& node, TimePoint now) {
    if (has_peers_ && !has_leaders_) on_answer(node, now);
  }

  /// Whether any view has listed a shard.
  [[nodiscard]] bool has_begun() const { return search_.has_value(); }
  [[nodiscard]] bool has_answer() const { return answer_.has_value(); }

 private:
  struct Answer {
    NodeView node;  // with its latest view that was counted
    TimePoint at{};
    std::uint32_t later_views = 0;
  };
  [[nodiscard]] Step begin(std::uint32_t highest);

  std::optional<core::ShardSearch> search_;
  std::optional<Answer> answer_;
  bool has_peers_ = false;
  bool has_leaders_ = false;
};

}  // namespace norikv::connecting
