#pragma once

#include <functional>

#include <norikv/client.hpp>

namespace norikv::node {

/// Keeps an exiting process alive while the server opens shards for a client, because closing the connection would
/// cancel those openings. The exit can begin inside a callback of that client, which therefore can't run any more. So a
/// temporary client on its own thread watches until the views list the shards. [the client's thread]
class ExitWait {
 public:
  /// `options` are those of `client`, which must outlive this object.
  ExitWait(const Client& client, const ClientOptions& options);
  ExitWait(const ExitWait&) = delete;
  ExitWait& operator=(const ExitWait&) = delete;
  ~ExitWait();

  /// Blocks for the openings of all clients of this thread. If that takes long, it calls `on_slow` once.
  static void wait_for_all(std::function<void()> on_slow);

 private:
  const Client& client_;
  ClientOptions options_;  // for the temporary client
};

}  // namespace norikv::node
