#pragma once

namespace norikv::transport {

/// Call it within an `OpensslUse`, before a TLS channel connects. [any thread]
void stop_tls_at_exit();

/// Records a socket that gRPC has opened for TLS. gRPC's threads can't be stopped, so before OpenSSL's clean-up (see
/// transport/tls/lifetime.hpp) these sockets are shut down, which ends their work with OpenSSL. Returns false once that
/// has begun: then it waits, and the socket must not be connected. [any thread]
[[nodiscard]] bool try_add_tls_socket(int descriptor);

}  // namespace norikv::transport
