#pragma once

#include <chrono>
#include <optional>
#include <string>

#include <tl/expected.hpp>

// Validates PEM texts before anything is connected. Errors never quote the input.
namespace norikv::transport {

/// The error is the rest of a sentence; the caller puts the name of the checked option in front.
template <class T>
using Checked = tl::expected<T, std::string>;

/// The error calls the file `name`. By default that is not its path, because users put a key there by mistake.
[[nodiscard]] Checked<std::string> read_pem_file(const std::string& path, const std::string& name = "the file");

/// Checks that there is at least one certificate, and that none is malformed.
[[nodiscard]] Checked<void> check_authorities(const std::string& pem);

/// Properties of the client's certificate.
struct CertificateFacts {
  std::chrono::system_clock::time_point ends;
};
/// Checks for a certificate that is usable for TLS, optionally followed by its intermediate certificates.
[[nodiscard]] Checked<CertificateFacts> check_certificate(const std::string& pem);

/// Checks for a private key without a passphrase.
[[nodiscard]] Checked<void> check_key(const std::string& pem);

/// Like `check_key`, and checks that the key matches the certificate, which must have passed its own check.
[[nodiscard]] Checked<void> check_pair(const std::string& certificate, const std::string& key);

}  // namespace norikv::transport
