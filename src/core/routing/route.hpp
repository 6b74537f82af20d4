#pragma once

#include <algorithm>
#include <cstddef>
#include <cstdint>
#include <optional>
#include <vector>

#include "core/routing/rounds.hpp"

namespace norikv::core {

/// The routing state of one operation: which node it needs, and what nodes have replied to it. `Router` chooses the
/// next node from it.
class Route {
 public:
  enum class Goal : std::uint8_t {
    leader,
    any_replica,
    each_node,  ///< Administration tries the nodes itself: a leader search reads a key, which would create the shard.
  };
  explicit Route(Goal goal) : goal_(goal) {}

  [[nodiscard]] bool wants_leader() const { return goal_ == Goal::leader; }
  [[nodiscard]] bool tries_each_node() const { return goal_ == Goal::each_node; }

  /// Whether the operation searches for its shard's leader on behalf of all that wait for it.
  [[nodiscard]] bool searching() const { return searching_; }
  void start_search(const Rotation& progress) {
    searching_ = true;
    rotation_ = progress;
  }
  void stop_search() { searching_ = false; }
  [[nodiscard]] Rotation& rotation() { return rotation_; }

  /// The node to try again after an ambiguous failure, because it may know the idempotency key.
  [[nodiscard]] const std::optional<std::size_t>& preferred() const { return preferred_; }
  void prefer(std::optional<std::size_t> node) { preferred_ = node; }

  /// The leader that the last failure named, until the next request is sent. Only this operation follows the hint, so a
  /// wrong one costs one request.
  [[nodiscard]] const std::optional<std::size_t>& hinted() const { return hinted_; }
  void forget_hint() { hinted_.reset(); }
  [[nodiscard]] std::uint32_t hint_hops() const { return hint_hops_; }
  void on_failure(std::optional<std::size_t> hint) {
    hinted_ = hint;
    if (hint) ++hint_hops_;
  }
  [[nodiscard]] const std::optional<std::size_t>& last_node() const { return last_node_; }
  void on_sent(std::size_t node) {
    last_node_ = node;
    hinted_.reset();
  }

  /// The nodes that have refused the operation since its last pause.
  [[nodiscard]] const std::vector<std::size_t>& refusals() const { return refusals_; }
  [[nodiscard]] bool refused_by(std::size_t node) const { return std::ranges::contains(refusals_, node); }
  /// A read that a replica has refused needs the leader from then on.
  void on_refusal(std::size_t node) {
    if (goal_ == Goal::any_replica) goal_ = Goal::leader;
    refusals_.push_back(node);
  }
  /// Leaders may have changed during the pause, so all nodes are worth another try.
  void on_pause_end() {
    refusals_.clear();
    hint_hops_ = 0;
  }

  /// The end of the node's pushback time.
  [[nodiscard]] TimePoint not_before(std::size_t node) const {
    return node < pushbacks_.size() ? pushbacks_[node] : TimePoint{};
  }
  void on_pushback(std::size_t node, TimePoint until) {
    if (node >= pushbacks_.size()) pushbacks_.resize(node + 1);
    pushbacks_[node] = std::max(pushbacks_[node], until);
  }

  /// Marks the node indices that are stored here, which must not be reused.
  void mark_nodes(std::vector<bool>& marks) const {
    for (const std::optional<std::size_t>& node : {preferred_, hinted_, last_node_}) {
      if (node) marks[*node] = true;
    }
    for (const std::size_t node : refusals_) marks[node] = true;
    for (std::size_t node = 0; node < pushbacks_.size(); ++node) {
      if (pushbacks_[node] != TimePoint{}) marks[node] = true;
    }
  }

 private:
  Goal goal_;
  bool searching_ = false;
  std::uint32_t hint_hops_ = 0;  // since the last pause
  std::optional<std::size_t> preferred_;
  std::optional<std::size_t> hinted_;
  std::optional<std::size_t> last_node_;
  Rotation rotation_;
  std::vector<std::size_t> refusals_;
  std::vector<TimePoint> pushbacks_;  // by node
};

}  // namespace norikv::core
