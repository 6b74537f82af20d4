#pragma once

#include <cstddef>
#include <map>
#include <string>

#include "core/cluster/cluster_state.hpp"
#include "core/environment.hpp"

namespace norikv::core {

/// The nodes whose topology stream is refused or has no token. If such a lockout lasts while the node is not down, it
/// raises `WarningKind::no_topology_stream`, once until the node sends a view.
class Lockouts {
 public:
  Lockouts(Environment& environment, const ClusterState& cluster) : env_(environment), cluster_(cluster) {}

  /// The node or its proxy has refused the stream, or the token source has failed. `cause` must not contain a token.
  void on_refusal(std::size_t node, std::string cause, TimePoint now);
  /// The stream can't be opened until there is a token.
  void on_token_wait(std::size_t node, TimePoint now);
  /// The stream has its token. That ends a lockout unless there was a refusal, which only a view disproves.
  void on_stream_opened(std::size_t node);
  /// The stream has broken or is silent. The node's health reports that, so the lockout ends.
  void on_other_failure(std::size_t node);
  /// The node has sent a view, or was removed.
  void forget(std::size_t node);
  void on_timer(std::size_t node, TimePoint now);
  void close();

 private:
  struct Lockout {
    std::string refusal;  // the latest one; empty if the stream has only waited for a token
    int checks = 0;
    TimerId timer;
    bool is_reported = false;
  };

  Lockout& start(std::size_t node, TimePoint now);

  Environment& env_;
  const ClusterState& cluster_;
  std::map<std::size_t, Lockout> lockouts_;  // by node
};

}  // namespace norikv::core
