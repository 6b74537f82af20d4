#pragma once

#include <cstdint>
#include <map>
#include <memory>
#include <optional>
#include <string>
#include <vector>

#include <norikv/cluster.hpp>

#include "cli/arguments/invocation.hpp"
#include "cli/output/failure.hpp"

// Derives the health of a cluster from the reports of its nodes. Pure functions.
namespace norikv::cli {

/// The result of checking one node.
struct NodeReport {
  std::string address;
  /// The view of a client that knows only this node, so any leader in it is the node itself. Never null.
  std::shared_ptr<const ClusterView> view;
  std::optional<Duration> round_trip{};  ///< Duration of the latest read; nullopt if it was not answered.
  std::optional<Error> error{};          ///< Why the latest read failed.
  bool has_more_shards = false;          ///< The server has more shards than `Target::shards`.
};

struct ClusterStatus {
  struct Node {
    std::string address;
    NodeHealth health = NodeHealth::unknown;
    std::optional<Duration> round_trip{};
    std::optional<std::vector<std::uint32_t>> leads{};  ///< The shards it leads, ascending; nullopt if unknown.
    friend bool operator==(const Node&, const Node&) = default;
  };
  std::vector<Node> nodes;
  std::vector<std::uint32_t> without_leader;  ///< Ascending; only shards that exist.
  std::uint32_t unused = 0;                   ///< Shards that no node has open.
  std::vector<std::string> problems;          ///< Each says what is wrong and what to do.
  /// The shards that exist, ascending, by the number of nodes that have them. Only nodes that send views count.
  std::map<std::uint32_t, std::vector<std::uint32_t>> copies;
  std::vector<MemberView> members;  ///< Sorted by id.
  /// The given number of shards, if no node has the last one open. To confirm it could create shards.
  std::optional<std::uint32_t> unconfirmed_shards{};
  /// Set if the number of shards is neither given nor proven. The other fields then cover only so many shards.
  std::optional<std::uint32_t> least_shards{};

  [[nodiscard]] bool healthy() const { return problems.empty(); }
  friend bool operator==(const ClusterStatus&, const ClusterStatus&) = default;
};

[[nodiscard]] ClusterStatus judge(const std::vector<NodeReport>& nodes, const Target& target);

/// The error to report if no node answers; nullopt if at least one does.
[[nodiscard]] std::optional<Failure> no_answer(const std::vector<NodeReport>& nodes, const Target& target);

}  // namespace norikv::cli
