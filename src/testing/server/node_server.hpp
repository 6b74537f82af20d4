#pragma once

#include <atomic>
#include <cstdint>
#include <memory>
#include <mutex>
#include <vector>

#include <grpcpp/channel.h>

#include "testing/faults/fault_book.hpp"
#include "testing/server/access.hpp"
#include "testing/server/listener.hpp"
#include "testing/server/rpc_server.hpp"
#include "testing/server/services.hpp"

namespace norikv::testing {

/// The objects that all nodes share. Owned by the cluster.
struct NodeParts {
  const AnswerShapes& shapes;
  Engine& engine;
  FaultBook& faults;
  TimerThread& timer;
  const Access& access;
};

/// One node on 127.0.0.1: accepts connections, passes calls to the services, and applies faults to requests and
/// responses. Owned by the cluster. `start` and `kill` may be called from any thread, but not concurrently.
class NodeServer final : private RpcServer::Handler {
 public:
  NodeServer(NodeParts parts, NodeIndex node, std::uint16_t port);
  ~NodeServer() { kill(); }
  NodeServer(const NodeServer&) = delete;
  NodeServer& operator=(const NodeServer&) = delete;

  /// False if the port is taken.
  [[nodiscard]] bool start();
  [[nodiscard]] bool running() const noexcept { return running_; }
  /// Resets all connections. Stop the node in the engine first, so that no more requests are answered.
  void kill();

  /// Sends GOAWAY on all open connections. New connections are served normally.
  void go_away();
  /// Isolations may overlap; `refused` takes precedence over `silent`.
  void isolate(Isolation how);
  void reconnect(Isolation how);

 private:
  class FaultyExchange;

  void on_call(std::shared_ptr<Exchange> call, UniqueFunction<void()> read) override;
  void on_request(std::shared_ptr<Exchange> call) override;
  void take_request(std::shared_ptr<Exchange> call);
  void carry_out(Method method, Arrival arrival, const std::shared_ptr<Exchange>& call, Treatment treatment);
  void cut(const Exchange& call);
  /// Runs `task` now, or when the node's isolation ends.
  void when_reachable(UniqueFunction<void()> task);

  void take_connection(int socket);

  std::shared_ptr<grpc::Channel> keeper_;
  const NodeParts parts_;
  const NodeIndex node_;
  Services services_;
  std::atomic<bool> running_{false};

  std::mutex mutex_;
  std::unique_ptr<RpcServer> server_;
  std::vector<std::unique_ptr<RpcServer>> retired_;
  int silent_ = 0;  ///< Number of active isolations of each kind.
  int refused_ = 0;
  std::atomic<bool> isolated_{false};         ///< Whether any is active; written under the mutex.
  std::vector<UniqueFunction<void()>> held_;  ///< Tasks deferred until the isolation ends.
  Listener listener_;                         ///< Declared last: its thread uses the other members.
};

}  // namespace norikv::testing
