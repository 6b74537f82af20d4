#include "transport/tls/certificates.hpp"

#include <openssl/err.h>
#include <openssl/ssl.h>
#include <openssl/x509.h>

#include <array>
#include <chrono>
#include <ctime>
#include <memory>
#include <utility>
#include <vector>

#include "platform/errors.hpp"
#include "platform/files.hpp"
#include "transport/tls/pem.hpp"

namespace norikv::transport {
namespace {

// A bundle of all public CAs is 200 KiB. The limit guards against a wrong file, including an endless one.
constexpr std::size_t largest_pem = 4 * 1024 * 1024;

using Context = std::unique_ptr<SSL_CTX, pem::Free<SSL_CTX_free>>;

tl::unexpected<std::string> refused(std::string why) {
  ERR_clear_error();  // the thread's error queue is shared with other users of OpenSSL
  return tl::unexpected(std::move(why));
}

Checked<std::vector<pem::Certificate>> read_certificates(const std::string& text,
                                                         pem::PublicKeys keys = pem::PublicKeys::decode) {
  pem::Certificates certificates = pem::read_certificates(text, keys);
  if (!certificates.error.empty())
    return refused("holds a certificate that can't be read (" + certificates.error + ")");
  if (certificates.read.empty()) return refused("holds no certificate in the PEM format");
  return std::move(certificates.read);
}

Checked<std::chrono::system_clock::time_point> end_of(X509* certificate) {
  std::tm parts{};
  if (ASN1_TIME_to_tm(X509_get0_notAfter(certificate), &parts) != 1) return refused("has an invalid expiry date");
  // "Never" is written as the year 9999 (RFC 5280, section 4.1.2.5), and the clock ends in 2262.
  using Clock = std::chrono::system_clock;
  using namespace std::chrono;
  if (1900 + parts.tm_year > 2261) return Clock::time_point::max();
  const sys_days day = year{1900 + parts.tm_year} / (parts.tm_mon + 1) / parts.tm_mday;
  return Clock::time_point{day + hours{parts.tm_hour} + minutes{parts.tm_min} + seconds{parts.tm_sec}};
}

}  // namespace

Checked<std::string> read_pem_file(const std::string& path, const std::string& name) {
  if (path.contains("-----BEGIN")) return tl::unexpected<std::string>("takes the path of a file, not its content");
  const platform::InputFile file{path, platform::InputFile::Opening::waits};
  std::string bytes;
  std::array<char, 4096> block{};
  while (bytes.size() <= largest_pem) {
    const std::ptrdiff_t got = file.read(block).value_or(0);
    if (got == 0) break;
    if (got < 0) return tl::unexpected("can't read " + name + ": " + platform::error_text(static_cast<int>(got)));
    bytes.append(block.data(), static_cast<std::size_t>(got));
  }
  if (bytes.size() > largest_pem) return tl::unexpected<std::string>("takes a file of at most 4 MiB");
  return bytes;
}

Checked<void> check_authorities(const std::string& pem) {
  return read_certificates(pem, pem::PublicKeys::skip).map([](const auto&) {});
}

Checked<CertificateFacts> check_certificate(const std::string& pem) {
  const auto certificates = read_certificates(pem);
  if (!certificates) return tl::unexpected(certificates.error());
  X509* const own = certificates->front().get();
  // Detects a certificate that is too weak for the system's policy, which would make every connection fail.
  const Context context(SSL_CTX_new(TLS_method()));
  if (context == nullptr)
    return refused("can't be checked: OpenSSL failed to create a context (" + pem::take_reason() + ")");
  if (SSL_CTX_use_certificate(context.get(), own) != 1)
    return refused("can't be used for TLS (" + pem::take_reason() + ")");
  return end_of(own).map([](auto ends) { return CertificateFacts{ends}; });
}

Checked<void> check_key(const std::string& pem) {
  if (pem::read_key(pem) != nullptr) return {};
  if (pem.contains("ENCRYPTED")) return refused("is encrypted with a passphrase; provide an unencrypted key");
  if (!pem.contains("PRIVATE KEY-----")) return refused("holds no private key in the PEM format");
  return refused("holds a private key that can't be read (" + pem::take_reason() + ")");
}

Checked<void> check_pair(const std::string& certificate, const std::string& key) {
  const pem::Key read = pem::read_key(key);
  if (read == nullptr) return check_key(key);
  const auto certificates = read_certificates(certificate);
  if (!certificates) return tl::unexpected(certificates.error());
  if (X509_check_private_key(certificates->front().get(), read.get()) == 1) return {};
  return refused("does not belong to the certificate");
}

}  // namespace norikv::transport
