#pragma once

#include <sys/types.h>

#include <string>
#include <thread>
#include <vector>

#include "support/certificates.hpp"
#include "support/folder.hpp"
#include "transport/raw_peer.hpp"

namespace norikv::test {

/// Runs `openssl s_server`, for TLS behaviour that the test server can't produce. The process ends with this object, or
/// after a minute. As with `RawPeer`, a script handles the plaintext of the first connection that completes its
/// handshake.
class OpensslServer {
 public:
  /// Whether there is a command `openssl`.
  [[nodiscard]] static bool available();

  /// Listens on loopback. Options may name `ca.pem`, `cert.pem` and `key.pem`.
  OpensslServer(const Identity& identity, const std::vector<std::string>& options, RawPeer::Script script);
  ~OpensslServer();
  OpensslServer(const OpensslServer&) = delete;
  OpensslServer& operator=(const OpensslServer&) = delete;

  [[nodiscard]] const std::string& address() const noexcept { return address_; }

 private:
  void start(const std::vector<std::string>& options);
  void serve(const RawPeer::Script& script);
  /// Reads the server's output and returns the first line that contains `words`; empty at EOF.
  [[nodiscard]] std::string line_with(std::string_view words) const;

  Folder folder_;
  pid_t process_ = -1;
  int talk_ = -1;  // connected to the server's stdin and stdout
  std::string address_;
  std::thread thread_;
};

}  // namespace norikv::test
