#pragma once

#include <memory>
#include <string>
#include <string_view>
#include <vector>

#include <norikv/client.hpp>

#include "cli/arguments/invocation.hpp"
#include "cli/commands/cluster_status.hpp"
#include "cli/commands/connect.hpp"
#include "cli/output/failure.hpp"

namespace norikv::cli {

/// A key in shard 0 for any number of shards. Every node has shard 0 from startup; reading another shard could create
/// it.
inline constexpr std::string_view key_of_shard_0 = "norikv status 684716";

/// Checks one node with a client that knows no other, so that its view is what this node reports. Reads of
/// `key_of_shard_0` measure the round trip.
class NodeCheck {
 public:
  /// `target` has one node.
  [[nodiscard]] static Outcome<NodeCheck> start(const Target& target);

  /// Starts a read unless one is in flight.
  void read();
  /// Whether the node has sent all of its shards, and answered a read that did not wait for the connection.
  [[nodiscard]] bool complete() const;
  [[nodiscard]] NodeReport report() const;

 private:
  class Reads;
  NodeCheck(std::string address, Duration timeout, std::shared_ptr<Reads> reads, Client client);

  std::string address_;
  Duration timeout_;
  std::shared_ptr<Reads> reads_;
  Client client_;
};

using Checks = std::vector<NodeCheck>;

/// Starts one check for each node of the target.
[[nodiscard]] Outcome<Checks> start_checks(const Target& target);
[[nodiscard]] std::vector<NodeReport> reports_of(const Checks& checks);

}  // namespace norikv::cli
