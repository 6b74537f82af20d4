#pragma once

namespace norikv::transport {

/// Records a socket that gRPC has opened for TLS. gRPC's threads can't be stopped, so before OpenSSL's clean-up (see
/// transport/tls/lifetime.hpp) these sockets are shut down, which ends their work with OpenSSL. Returns false once that
/// has begun: then the socket must not be connected. [any thread]
[[nodiscard]] bool try_add_tls_socket(int descriptor);

}  // namespace norikv::transport
