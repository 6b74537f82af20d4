#include "transport/grpc/connect_failure.hpp"

#include <string>
#include <vector>

#include "core/operations/error_report.hpp"
#include "support/catch.hpp"
#include "transport/grpc/texts.hpp"

// Pure: gRPC's texts in, explanations out. That gRPC says these texts is shown by security_test.cpp.
namespace norikv::transport::connect_failure_test {
namespace {

using Certificate = SecurityFacts::Certificate;

const SecurityFacts plaintext{};
const SecurityFacts tls{.tls = true};
const SecurityFacts own_ca{.tls = true, .own_ca = true};
const SecurityFacts with_name{.tls = true, .own_ca = true, .server_name = "node.test"};
const SecurityFacts with_certificate{.tls = true, .own_ca = true, .certificate = Certificate::valid};
const SecurityFacts with_ended{.tls = true, .own_ca = true, .certificate = Certificate::ended};

std::string failed(const std::string& why) {
  return "failed to connect to all addresses; last error: UNKNOWN: ipv6:%5B::1%5D:7447: " + why;
}
const std::string verify =
    "Ssl handshake failed: SSL_ERROR_SSL: error:0A000086:SSL routines::certificate verify failed";
const std::string version = "Ssl handshake failed: SSL_ERROR_SSL: error:0A00010B:SSL routines::wrong version number";
const std::string refused =
    "Ssl handshake failed: SSL_ERROR_SSL: error:0A000410:SSL routines::sslv3 alert handshake failure";
const std::string old_version =
    "Ssl handshake failed: SSL_ERROR_SSL: error:0A00042E:SSL routines::tlsv1 alert protocol version";
const std::string no_http2 =
    "Ssl handshake failed: SSL_ERROR_SSL: error:0A000460:SSL routines::tlsv1 alert no application protocol";
const std::string no_alpn = "Cannot check peer: missing selected ALPN property.";
const std::string no_such_name =
    "Ssl handshake failed: SSL_ERROR_SSL: error:0A000458:SSL routines::tlsv1 unrecognized name";
const std::string other_handshake =
    "Ssl handshake failed: SSL_ERROR_SSL: error:0A000432:SSL routines::tlsv1 alert decode error";
const std::string decrypt_error =
    "Ssl handshake failed: SSL_ERROR_SSL: error:0A00041B:SSL routines::tlsv1 alert decrypt error";
const std::string name = "Peer name node.test is not in peer certificate";

struct Case {
  SecurityFacts facts;
  std::string why;
  std::vector<std::string> named;      // causes the text has to name
  std::vector<std::string> not_named;  // causes that the configuration rules out
};

const std::vector<Case>& cases() {
  static const std::vector<Case> table = {
      // The server's certificate: an unknown issuer and invalid dates produce the same text.
      {own_ca,
       verify,
       {"not signed by any of the client's CA certificates", "expired", "not valid yet"},
       {"of the system", "client certificate"}},
      {tls, verify, {"an authority of the system", "no CA is configured", "expired"}, {"client"}},
      {own_ca,
       name,
       {"does not match the node's host name or address", "no server name is configured"},
       {"expired", "signed"}},
      {with_name, name, {"the configured server name \"node.test\""}, {"host name", "expired"}},
      // A server without TLS.
      {own_ca, version, {"speaks no TLS"}, {"certificate"}},
      {with_certificate, version, {"speaks no TLS"}, {"certificate"}},
      // A client's certificate: the server closes without an alert.
      {own_ca, "Socket closed", {"may ask for a client certificate", "speaks no TLS"}, {"expired"}},
      {with_certificate, "Socket closed", {"CA, revocation, clientAuth", "speaks no TLS"}, {"expired", "has none"}},
      {with_ended, "Socket closed", {"the client certificate, which has expired", "speaks no TLS"}, {"has none"}},
      {with_certificate, "recvmsg:Connection reset by peer", {"may refuse the client certificate"}, {}},
      {own_ca, "Endpoint read failed", {"may ask for a client certificate", "speaks no TLS"}, {"expired"}},
      {own_ca, "Unwrap failed", {"may ask for a client certificate"}, {"expired"}},
      // Failed negotiation of cipher, version, protocol or name.
      {own_ca, refused, {"another client certificate", "no cipher"}, {"asks for a client", "no TLS"}},
      {own_ca, old_version, {"does not support TLS 1.2"}, {"certificate"}},
      {own_ca, no_http2, {"does not agree to speak HTTP/2 (ALPN)"}, {"certificate"}},
      {own_ca, no_alpn, {"does not agree to speak HTTP/2 (ALPN)"}, {"certificate"}},
      {with_name, no_such_name, {"does not recognize the configured server name \"node.test\""}, {"certificate"}},
      {own_ca, no_such_name, {"does not recognize the node's host name"}, {"certificate"}},
      // A client without TLS.
      {plaintext, "Socket closed", {"may want TLS", "the client has TLS off"}, {"certificate"}},
      {plaintext, "recvmsg:Connection reset by peer", {"may want TLS"}, {"certificate"}},
      // Other handshake errors.
      {own_ca, other_handshake, {"the TLS handshake failed"}, {"expired", "certificate"}},
      {own_ca, decrypt_error, {"the TLS handshake failed"}, {"certificate"}},
  };
  return table;
}

bool holds(const std::string& text, const std::string& words) { return text.find(words) != std::string::npos; }

TEST_CASE("A connection that failed is explained by the causes that the configuration leaves open") {
  for (const Case& one : cases()) {
    const std::string explained = explain_connect_failure(failed(one.why), one.facts);
    INFO(one.why << "\n -> " << explained);
    const std::string cause = explained.substr(0, explained.find(" ("));
    for (const std::string& words : one.named) CHECK(holds(explained, words));
    for (const std::string& words : one.not_named)
      CHECK_FALSE(holds(explained.substr(0, explained.rfind(" (")), words));
    CHECK(explained.ends_with(" (" + one.why + ")"));
    CHECK(cause.size() < 180);  // it must survive the truncation of error details
  }
}

TEST_CASE("A refused client certificate is explained with the server's alert") {
  const auto explained = [](const std::string& alert, const SecurityFacts& facts) {
    const std::string why = "Ssl handshake failed: SSL_ERROR_SSL: error:0A000418:SSL routines::" + alert;
    return explain_connect_failure(failed(why), facts);
  };
  CHECK(explained("tlsv13 alert certificate required", own_ca) ==
        "the server asks for a client certificate, and none is configured (alert certificate required)");
  CHECK(explained("tlsv1 alert unknown ca", with_ended) ==
        "the server does not accept the client certificate, which has expired (alert unknown ca)");
  CHECK(explained("sslv3 alert certificate revoked", with_certificate) ==
        "the server does not accept the client certificate (alert certificate revoked): check its authority, dates, "
        "revocation and key usage (clientAuth)");
  CHECK(explained("tlsv1 alert decrypt error", with_certificate)
            .starts_with("the server does not accept the client certificate (alert decrypt error): check its"));
}

TEST_CASE("An error has room for the alert about a client certificate, and with a short address for all causes") {
  const std::string alert = "ssl/tls alert unsupported certificate";  // the longest one
  const auto quoted = [&](const std::string& address) {
    const std::string message = "No connection to " + address + ": " + refused_certificate(with_certificate, alert);
    return message.substr(0, core::max_detail);
  };
  CHECK(quoted("192.168.100.100:7447").ends_with("(clientAuth)"));
  CHECK(holds(quoted("norikv-0.norikv.production.svc.cluster.local:7447"), "(" + alert + ")"));
}

TEST_CASE("A connection that ends in silence may have met a proxy, and an error has room for all of its causes") {
  for (const SecurityFacts& facts : {plaintext, tls, with_certificate, with_ended}) {
    const std::string message = "No connection to 192.168.100.100:7447: " + silent_end(facts);
    INFO(message);
    CHECK(holds(message, "a proxy whose server is down"));
    CHECK(message.size() <= core::max_detail);
  }
}

TEST_CASE("A connection that failed for another reason keeps gRPC's text") {
  for (const SecurityFacts& facts : {plaintext, tls, with_certificate}) {
    for (const std::string why : {"Connection refused", "No route to host", "connect timed out"})
      CHECK(explain_connect_failure(failed(why), facts) == failed(why));
    CHECK(explain_connect_failure("DNS resolution failed for x", facts) == "DNS resolution failed for x");
    CHECK(explain_connect_failure("", facts).empty());
  }
  // Without TLS there is no handshake to fail.
  CHECK(explain_connect_failure(failed(verify), plaintext) == failed(verify));
}

TEST_CASE("Options that gRPC does not take are explained") {
  CHECK(holds(explain_connect_failure("empty address list: ", tls), "finds no authorities in the system"));
  CHECK(holds(explain_connect_failure("empty address list: ", own_ca), "rejects the TLS options"));
  CHECK(explain_connect_failure("empty address list: ", plaintext) == "empty address list: ");
}

TEST_CASE("Only gRPC's texts about connections say that there was none") {
  CHECK(found_no_connection(failed("Connection refused")));
  CHECK(found_no_connection("failed to connect to all addresses"));
  CHECK(found_no_connection("DNS resolution failed for x"));
  CHECK(found_no_connection("errors resolving x:7447: [field:hostname lookup error:address lookup failed]"));
  CHECK(found_no_connection("empty address list: "));
  CHECK_FALSE(found_no_connection("Socket closed"));
  CHECK_FALSE(found_no_connection(""));
  CHECK_FALSE(found_no_connection("the node failed to connect to all addresses"));
}

TEST_CASE("A GOAWAY counts only at the start of the text, in the forms of all versions") {
  const auto incident = [](const char* text) { return incident_in(core::grpc_status::unavailable, text); };
  CHECK(incident("GOAWAY received") == core::Incident::goaway);
  CHECK(incident("Stream removed (GOAWAY received; Error code: 0; Debug Text: )") == core::Incident::goaway);
  CHECK(incident("Stream removed (Socket closed (GOAWAY received; Error code: 0))") == core::Incident::none);
}

TEST_CASE("A GOAWAY after which the transport has closed is one, and does not exclude the call") {
  const char* const text = "Stream removed (Transport closed (Socket closed (GOAWAY received; Error code: 0)))";
  CHECK(incident_in(core::grpc_status::unavailable, text) == core::Incident::goaway);
  CHECK_FALSE(says(text, Says::goaway_excludes));
}

TEST_CASE("A version of gRPC that hides the status of a page is not said to have seen 200") {
  CHECK(holds(explain_proxy_answer(200, "Stream removed", 59), "gRPC 1.59 does not report"));
  CHECK(explain_proxy_answer(200, "Stream removed", 59).size() <= 200);  // what an error quotes
  CHECK(holds(explain_proxy_answer(200, "Stream removed", 51), "HTTP status 200"));
  CHECK(holds(explain_proxy_answer(200, "No status received", 59), "HTTP status 200"));
}

}  // namespace
}  // namespace norikv::transport::connect_failure_test
