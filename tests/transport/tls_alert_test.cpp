#include <chrono>
#include <string>
#include <string_view>
#include <vector>

#include "support/catch.hpp"
#include "support/certificates.hpp"
#include "transport/openssl_server.hpp"
#include "transport/raw_peer.hpp"
#include "transport/test_client.hpp"

// Servers that reject the handshake with a TLS alert, which a gRPC server seldom does. The error names and explains the
// alert. Both transports report `not_sent`; the explanations of gRPC's texts are tested in connect_failure_test.cpp.
namespace norikv::test::tls_alert_test {
namespace {

using namespace std::literals;
using core::Sent;
using core::TlsMaterial;
using Options = std::vector<std::string>;

constexpr int unavailable = 14;

bool holds(const std::string& text, std::string_view words) { return text.find(words) != std::string::npos; }

TlsMaterial without_certificate() { return {.ca = certificates().ca}; }
TlsMaterial known_as(const Identity& identity) {
  return {.ca = certificates().ca, .certificate = identity.certificate, .key = identity.key};
}

const Options with_h2{"-alpn", "h2"};
const Options with_client_auth{"-alpn", "h2", "-Verify", "1", "-verify_return_error", "-CAfile", "ca.pem"};

Options both(Options options, const Options& more) {
  options.insert(options.end(), more.begin(), more.end());
  return options;
}

/// Checks that the call fails unsent, with an explanation. With h2 the error also names the alert.
void check_refusal(const Options& options, const TlsMaterial& material, std::string_view alert,
                   std::string_view explanation) {
  const TransportKind kind = each_kind();
  OpensslServer server(certificates().server, options, [](RawConnection&) {});
  TestClient client(kind, {server.address()}, {}, material);
  const core::Reply reply = client.call(server.address());
  INFO(kind.name << ": " << reply.message);
  CHECK(reply.status == unavailable);
  CHECK(reply.sent == Sent::not_sent);
  CHECK_FALSE(reply.message.starts_with("failed to connect"));
  if (is_grpc(kind)) return;
  CHECK(holds(reply.message, alert));
  CHECK(holds(reply.message, explanation));
}

/// The positive control for `check_refusal`.
void check_success(const Options& options, const TlsMaterial& material) {
  const TransportKind kind = each_kind();
  OpensslServer server(certificates().server, options, answer_all);
  TestClient client(kind, {server.address()}, {}, material);
  const core::Reply reply = client.call(server.address());
  INFO(kind.name << ": " << reply.message);
  CHECK(reply.status == 0);
}

TEST_CASE("tls: a server that wants a certificate says so in an alert of its own, with TLS 1.3") {
  if (!OpensslServer::available()) return skip("the command openssl is missing");
  check_refusal(both(with_client_auth, {"-tls1_3"}), without_certificate(), "alert certificate required",
                "asks for a client certificate, and none is configured");
}

TEST_CASE("tls: a server that wants a certificate refuses the handshake, with TLS 1.2") {
  if (!OpensslServer::available()) return skip("the command openssl is missing");
  check_refusal(both(with_client_auth, {"-tls1_2"}), without_certificate(), "alert handshake failure",
                "asks for a client certificate, and none is configured");
}

TEST_CASE("tls: a server that wants a certificate takes a good one, with either version") {
  if (!OpensslServer::available()) return skip("the command openssl is missing");
  const char* const version = GENERATE("-tls1_2", "-tls1_3");
  check_success(both(with_client_auth, {version}), known_as(certificates().client));
}

TEST_CASE("tls: an alert about the client's certificate is explained by its possible causes, or as expiry") {
  if (!OpensslServer::available()) return skip("the command openssl is missing");
  const char* const version = GENERATE("-tls1_2", "-tls1_3");
  check_refusal(both(with_client_auth, {version}), known_as(certificates().foreign_client), "alert unknown ca",
                "check its authority, dates, revocation and key usage (clientAuth)");
  TlsMaterial expired = known_as(certificates().expired_client);
  expired.certificate_ends = std::chrono::system_clock::now() - 24h;
  check_refusal(both(with_client_auth, {version}), expired, "alert certificate expired", "which has expired");
}

TEST_CASE("tls: a certificate from a former authority of the same name is explained as refused") {
  if (!OpensslServer::available()) return skip("the command openssl is missing");
  const char* const version = GENERATE("-tls1_2", "-tls1_3");
  check_refusal(both(with_client_auth, {version}), known_as(certificates().former_client), "alert decrypt error",
                "the server does not accept the client certificate");
}

TEST_CASE("tls: the alert decrypt error is not about a certificate if the client has none") {
  const TransportKind kind = each_kind();
  const RawPeer peer(Form::ipv4, [](RawConnection& connection) {
    connection.write("\x15\x03\x03\x00\x02\x02\x33"sv);  // a TLS record with the fatal alert 51
    connection.read_to_end();
  });
  TestClient client(kind, {peer.address()}, {}, without_certificate());
  const core::Reply reply = client.call(peer.address());
  INFO(kind.name << ": " << reply.message);
  CHECK(reply.sent == Sent::not_sent);
  CHECK_FALSE(holds(reply.message, "certificate"));
  if (!is_grpc(kind)) CHECK(holds(reply.message, "the TLS handshake failed (tlsv1 alert decrypt error)"));
}

TEST_CASE("tls: a server that only has old versions of TLS") {
  if (!OpensslServer::available()) return skip("the command openssl is missing");
  check_refusal({"-tls1_1", "-cipher", "ALL:@SECLEVEL=0"}, without_certificate(), "alert protocol version",
                "the server does not support TLS 1.2 or later");
}

TEST_CASE("tls: a server with one of the versions that are spoken is reached") {
  if (!OpensslServer::available()) return skip("the command openssl is missing");
  const char* const version = GENERATE("-tls1_2", "-tls1_3");
  check_success(both(with_h2, {version}), without_certificate());
}

TEST_CASE("tls: a server without a cipher in common is not taken for one that wants a certificate") {
  if (!OpensslServer::available()) return skip("the command openssl is missing");
  // The first cipher needs RSA, but the certificates have EC keys. No client offers the second one.
  const Options options = GENERATE(Options{"-tls1_2", "-cipher", "AES128-SHA"},
                                   Options{"-tls1_3", "-ciphersuites", "TLS_AES_128_CCM_8_SHA256"});
  check_refusal(both(with_h2, options), without_certificate(), "alert handshake failure",
                "may have no cipher, curve or signature in common");
}

TEST_CASE("tls: a server with one cipher in common is reached") {
  if (!OpensslServer::available()) return skip("the command openssl is missing");
  const Options options = GENERATE(Options{"-tls1_2", "-cipher", "ECDHE-ECDSA-AES128-GCM-SHA256"},
                                   Options{"-tls1_3", "-ciphersuites", "TLS_CHACHA20_POLY1305_SHA256"});
  check_success(both(with_h2, options), without_certificate());
}

TEST_CASE("tls: a server that speaks another protocol refuses HTTP/2 in an alert") {
  if (!OpensslServer::available()) return skip("the command openssl is missing");
  check_refusal({"-alpn", "http/1.1"}, without_certificate(), "alert no application protocol",
                "the server does not agree to speak HTTP/2 (ALPN)");
}

TEST_CASE("tls: a server without ALPN is rejected") {
  if (!OpensslServer::available()) return skip("the command openssl is missing");
  check_refusal({}, without_certificate(), "(ALPN)", "the server does not agree to speak HTTP/2 (ALPN)");
}

TEST_CASE("tls: a server that does not recognize the server name") {
  if (!OpensslServer::available()) return skip("the command openssl is missing");
  TlsMaterial material = without_certificate();
  material.server_name = "node.norikv.test";
  check_refusal({"-servername", "other.test", "-servername_fatal", "-cert2", "cert.pem", "-key2", "key.pem"}, material,
                "unrecognized name", "the server does not recognize the configured server name \"node.norikv.test\"");
}

}  // namespace
}  // namespace norikv::test::tls_alert_test
