#include "client/connections/tls.hpp"

#include <string>
#include <string_view>
#include <utility>

#include "client/requests/validation.hpp"
#include "transport/tls/certificates.hpp"
#include "transport/tls/lifetime.hpp"
#include "transport/tls/roots.hpp"
#include "util/address.hpp"
#include "util/file_name.hpp"
#include "util/make_error.hpp"

namespace norikv::client {
namespace {

tl::unexpected<Error> refused(std::string_view option, std::string_view why) {
  return tl::unexpected(invalid_option(option, why));
}

/// The text of one field; empty = it is not set. An error calls its file `name`.
transport::Checked<std::string> text_of(const Pem& pem, const std::string& name) {
  if (!pem.text.empty() && !pem.file.empty()) return tl::unexpected<std::string>("has a text and a file; give one");
  return pem.file.empty() ? pem.text : transport::read_pem_file(pem.file, name);
}

bool is_set(const Pem& pem) { return !pem.text.empty() || !pem.file.empty(); }

}  // namespace

Result<core::TlsMaterial> load(const TlsOptions& options) {
  Result<core::TlsMaterial> material = load_given(options);
  if (!material || !material->ca.empty()) return material;
  const std::optional<std::string> roots = transport::roots_of_environment();
  if (roots && roots->empty())
    return tl::unexpected(
        invalid("no CA certificate is configured, and GRPC_DEFAULT_SSL_ROOTS_FILE_PATH, SSL_CERT_FILE or SSL_CERT_DIR "
                "selects no certificate"));
  material->default_ca = roots.value_or("");
  return material;
}

Result<core::TlsMaterial> load_given(const TlsOptions& options) {
  const transport::OpensslUse openssl;
  if (!openssl) return tl::unexpected(util::make_error(ErrorCode::unavailable, transport::openssl_has_ended));
  core::TlsMaterial material;
  if (!options.server_name.empty() && !util::is_host(options.server_name))
    return refused("TlsOptions::server_name", "is not the name or address of a host, without a port");
  material.server_name = options.server_name;

  if (is_set(options.ca)) {
    auto ca = text_of(options.ca, util::certificate_file_name(options.ca.file));
    if (!ca) return refused("TlsOptions::ca", ca.error());
    if (auto good = transport::check_authorities(*ca); !good) return refused("TlsOptions::ca", good.error());
    material.ca = std::move(*ca);
  }
  if (is_set(options.certificate) != is_set(options.key)) {
    return is_set(options.key) ? refused("TlsOptions::key", "is set without a client certificate")
                               : refused("TlsOptions::certificate", "is set without its private key");
  }
  if (!is_set(options.certificate)) return material;

  auto certificate = text_of(options.certificate, util::certificate_file_name(options.certificate.file));
  if (!certificate) return refused("TlsOptions::certificate", certificate.error());
  const auto facts = transport::check_certificate(*certificate);
  if (!facts) return refused("TlsOptions::certificate", facts.error());
  auto key = text_of(options.key, "the file");
  if (!key) return refused("TlsOptions::key", key.error());
  if (auto good = transport::check_pair(*certificate, *key); !good) return refused("TlsOptions::key", good.error());
  material.certificate = std::move(*certificate);
  material.key = std::move(*key);
  material.certificate_ends = facts->ends;
  return material;
}

}  // namespace norikv::client
