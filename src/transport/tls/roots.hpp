#pragma once

#include <optional>
#include <string>

namespace norikv::transport {

/// The authorities that GRPC_DEFAULT_SSL_ROOTS_FILE_PATH selects, or else SSL_CERT_FILE and SSL_CERT_DIR, as PEM, so
/// that both transports trust the same ones. None if the system's apply. Reads files.
[[nodiscard]] std::optional<std::string> roots_of_environment();

}  // namespace norikv::transport
