#pragma once

#include <atomic>
#include <memory>
#include <optional>
#include <string>
#include <thread>

#include <grpcpp/security/server_credentials.h>

#include <norikv/types.hpp>

#include "testing/server/exchange.hpp"

namespace grpc {
class ServerBuilder;
}

namespace norikv::testing {

/// A generic gRPC server that passes serialised messages to a handler.
///
/// Driven by a completion queue and one thread, so that a waiting request needs no thread. (Up to gRPC 1.70, a callback
/// server answers up to 100 ms late after a second of idleness.) Owned by a NodeServer. Callable from any thread, but
/// not concurrently unless noted.
class RpcServer {
 public:
  /// [server's thread, or the timer's]
  class Handler {
   public:
    /// The headers of a call have arrived. `read` makes the server read the message; it may be called later.
    virtual void on_call(std::shared_ptr<Exchange> call, UniqueFunction<void()> read) = 0;
    /// The message has arrived too.
    virtual void on_request(std::shared_ptr<Exchange> call) = 0;

   protected:
    ~Handler() = default;
  };

  /// `handler` must outlive the server.
  explicit RpcServer(Handler& handler);
  ~RpcServer();
  RpcServer(const RpcServer&) = delete;
  RpcServer& operator=(const RpcServer&) = delete;

  /// Starts without listening; pass connections to `serve`.
  [[nodiscard]] bool start(const std::shared_ptr<grpc::ServerCredentials>& credentials);
  /// Starts and listens on a gRPC address such as "127.0.0.1:0". Returns the port, or nullopt on failure.
  [[nodiscard]] std::optional<int> listen(const std::shared_ptr<grpc::ServerCredentials>& credentials,
                                          const std::string& address);
  /// Takes ownership of an accepted, non-blocking socket and serves it. Requires `start`.
  void serve(int socket);
  /// Sends GOAWAY on all connections and serves them until their calls have ended.
  void retire();
  /// The server was retired and has nothing left to do.
  [[nodiscard]] bool drained() const noexcept { return drained_; }
  /// Shuts down and cancels pending calls. Connections passed to `serve` must be cut first.
  void kill();

 private:
  class Call;
  struct Core;

  bool run(grpc::ServerBuilder& builder);

  std::shared_ptr<Core> core_;
  std::thread drain_;
  std::atomic<bool> drained_{false};
};

}  // namespace norikv::testing
