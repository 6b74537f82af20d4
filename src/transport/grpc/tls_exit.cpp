#include "transport/grpc/tls_exit.hpp"

#include <fcntl.h>
#include <sys/socket.h>
#include <unistd.h>

#include <chrono>
#include <cstdint>
#include <map>
#include <mutex>
#include <thread>

#include "platform/posix/socket_identity.hpp"
#include "transport/tls/lifetime.hpp"
#include "util/fork.hpp"

namespace norikv::transport {
namespace {

struct TlsSockets {
  const util::ProcessMark process{};
  std::mutex mutex;
  std::map<int, std::uint64_t> identities;  // by descriptor, whose reuse bounds the size
};

TlsSockets& tls_sockets() {
  static auto* const sockets = new TlsSockets;  // leaked: it is needed after static destructors
  return *sockets;
}

/// Returns false if gRPC has closed the socket.
bool try_shut_down(int descriptor, std::uint64_t identity) {
  const int duplicate = fcntl(descriptor, F_DUPFD_CLOEXEC, 0);  // the number may be reused at any time
  if (duplicate < 0) return false;
  const bool same = platform::identity_of(duplicate) == identity;
  if (same) shutdown(duplicate, SHUT_RDWR);
  close(duplicate);
  return same;
}

void end_tls_sockets() {
  TlsSockets& sockets = tls_sockets();
  if (sockets.process.forked()) return;  // the connections are the parent's
  const std::lock_guard lock(sockets.mutex);
  // Five rounds outlast the default first pause before the next attempt, which `try_add_tls_socket` then holds back.
  // Bounded, because gRPC keeps the socket of a stream that a stopped loop has not released.
  for (int round = 0; round < 5 || (round < 10 && !sockets.identities.empty()); ++round) {
    std::erase_if(sockets.identities, [](const auto& socket) { return !try_shut_down(socket.first, socket.second); });
    // Also after the last round: gRPC frees the TLS objects after it has closed their socket, and does not report it.
    std::this_thread::sleep_for(std::chrono::milliseconds{50});
  }
}

bool try_record(int descriptor) {
  const OpensslUse openssl;
  if (!openssl.allows_others()) return false;
  TlsSockets& sockets = tls_sockets();
  const std::lock_guard lock(sockets.mutex);
  if (const std::uint64_t identity = platform::identity_of(descriptor); identity != 0)
    sockets.identities[descriptor] = identity;
  return true;
}

}  // namespace

void stop_tls_at_exit() {
  tls_sockets();  // first, so that the handler of a forked child never finds it half constructed
  before_openssl_ends(end_tls_sockets);
}

bool try_add_tls_socket(int descriptor) {
  if (try_record(descriptor)) return true;
  // After a failed attempt gRPC would soon make the next one, which uses OpenSSL even before it has a socket.
  std::this_thread::sleep_for(std::chrono::seconds{2});
  return false;
}

}  // namespace norikv::transport
