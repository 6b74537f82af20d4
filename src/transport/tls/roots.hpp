#pragma once

#include <string>

namespace norikv::transport {

/// The authorities that the environment selects instead of the system's, as PEM; empty if it selects none. OpenSSL
/// reads only SSL_CERT_FILE and SSL_CERT_DIR, and gRPC only GRPC_DEFAULT_SSL_ROOTS_FILE_PATH, so left to themselves
/// the transports would differ. Reads files.
[[nodiscard]] std::string roots_of_environment();

}  // namespace norikv::transport
