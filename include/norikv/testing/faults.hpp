#pragma once

#include <chrono>
#include <cstdint>
#include <memory>
#include <optional>
#include <string>
#include <utility>
#include <vector>

#include <norikv/export.hpp>
#include <norikv/types.hpp>

// Fault injection for the ephemeral cluster. A method of Cluster starts each fault, and destroying the returned object
// heals it.
namespace norikv::testing {

/// The RPC method of a request.
enum class Method : std::uint8_t { put, get, remove, watch, snapshot_shard, transfer_shard, vector };

/// Which requests a fault hits. By default all but topology streams, on every node, until the fault is healed.
/// With `skip` or `times`, it ignores the reads with which a client finds or checks the number of shards.
/// Requests for the keys that a client writes for itself match only if `key` names them.
struct Requests {
  std::optional<std::uint32_t> node{};   ///< None = every node.
  std::optional<Method> method{};        ///< None = all except `watch`. `vector` matches the whole service.
  std::optional<std::string> key{};      ///< Only requests for this key; none = all.
  std::uint64_t skip = 0;                ///< Number of matching requests to let through first.
  std::optional<std::uint64_t> times{};  ///< Number of requests to hit; none = all until healed.
};

/// Before or after the server executes the request.
enum class Moment : std::uint8_t { before_applied, after_applied };

/// Names and values as they are sent.
using Metadata = std::vector<std::pair<std::string, std::string>>;

/// An answer that is sent instead of the server's own. `replies` below has the usual ones.
struct ScriptedReply {
  int status = 0;  ///< gRPC status code; 0 = OK.
  std::string message{};
  /// Raw bytes of the reply message. Unset = no message, which is a protocol error with status OK. For `Method::watch`
  /// it is a view that is sent before the stream ends.
  std::optional<std::string> body{};
  Metadata initial_metadata{};
  Metadata trailing_metadata{};
  Moment moment = Moment::before_applied;  ///< `after_applied`: the request is carried out and its answer is lost.
};

namespace replies {

[[nodiscard]] inline ScriptedReply unavailable(std::string message = "The service is not ready") {
  return {14, std::move(message)};
}

/// NOT_LEADER, with a hint in the trailing metadata unless it is empty: an address, or a replica such as
/// "node1-shard3". The server's other key is `x-norikv-leader`.
[[nodiscard]] inline ScriptedReply not_leader(std::string hint = {}, std::string key = "leader-hint") {
  ScriptedReply reply{14, "NOT_LEADER"};
  if (!hint.empty()) reply.trailing_metadata.emplace_back(std::move(key), std::move(hint));
  return reply;
}

/// RESOURCE_EXHAUSTED that asks the client to wait.
[[nodiscard]] inline ScriptedReply throttled(std::chrono::milliseconds pushback) {
  ScriptedReply reply{8, "Too many requests"};
  reply.trailing_metadata.emplace_back("grpc-retry-pushback-ms", std::to_string(pushback.count()));
  return reply;
}

/// The write is applied, but the server reports a commit timeout.
[[nodiscard]] inline ScriptedReply commit_timeout() {
  return {13, "Put failed: CommitTimeout { elapsed_ms: 5000 }", {}, {}, {}, Moment::after_applied};
}

/// The server's reply when the request's deadline has expired.
[[nodiscard]] inline ScriptedReply timeout_expired(Moment moment = Moment::after_applied) {
  return {1, "Timeout expired", {}, {}, {}, moment};
}

/// OK, and no message.
[[nodiscard]] inline ScriptedReply without_message(Moment moment = Moment::after_applied) {
  return {0, {}, {}, {}, {}, moment};
}

/// OK, with a message that is not valid protobuf.
[[nodiscard]] inline ScriptedReply unparsable(Moment moment = Moment::after_applied) {
  return {0, {}, "\xff\xff\xff\xff", {}, {}, moment};
}

}  // namespace replies

/// How a node that is isolated looks to its clients.
enum class Isolation : std::uint8_t {
  /// Packets are dropped: open connections carry nothing, and connection attempts get no answer. After healing TCP
  /// retransmits with its own backoff, so a longer isolation takes longer to recover from. This needs no privilege.
  /// On macOS, and on Linux if `net.ipv4.ip_default_ttl` is 255, no packet is dropped. Connections are then accepted
  /// and pings are answered, and only requests and replies are held.
  silent,
  refused,  ///< Connections are reset and new ones refused.
};

/// A fault in effect. [any thread] Heals when it is destroyed; it may outlive its cluster.
class [[nodiscard]] Fault {
 public:
  NORIKV_EXPORT Fault(Fault&&) noexcept;
  /// Heals the current fault before taking over the other one.
  NORIKV_EXPORT Fault& operator=(Fault&&) noexcept;
  NORIKV_EXPORT ~Fault();

  /// Ends the fault. Requests that it already hit remain affected: a delayed request stays delayed.
  NORIKV_EXPORT void heal() noexcept;
  /// Requests that it has hit; 0 for faults that hit no requests.
  [[nodiscard]] NORIKV_EXPORT std::uint64_t hits() const noexcept;

 private:
  friend class Cluster;
  friend class Proxy;
  struct State;
  explicit Fault(std::unique_ptr<State> state) noexcept;
  std::unique_ptr<State> state_;
};

}  // namespace norikv::testing
