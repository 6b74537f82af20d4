#include "transport/grpc/connect_failure.hpp"

#include <charconv>
#include <initializer_list>

#include "core/grpc_status.hpp"

namespace norikv::transport {
namespace {

bool says(std::string_view text, std::initializer_list<std::string_view> any_of) {
  for (const std::string_view words : any_of) {
    if (text.find(words) != std::string_view::npos) return true;
  }
  return false;
}

// gRPC reports only the TLS alert, and this alert has several possible causes.
constexpr std::string_view refused_handshake =
    "the server refuses the TLS handshake: it may ask for another client certificate, or the two sides may have no "
    "cipher, curve or signature in common";

// Matches error texts of gRPC and OpenSSL; tests/transport/security_test.cpp provokes them.
std::string cause(std::string_view text, const SecurityFacts& facts) {
  if (facts.tls) {
    if (says(text, {"is not in peer certificate", "Hostname Verification"})) return name_mismatch(facts);
    if (says(text, {"certificate verify failed", "CERTIFICATE_VERIFY_FAILED"})) return bad_server_certificate(facts);
    if (says(text, {"wrong version number", "WRONG_VERSION_NUMBER", "packet length too long", "http request"}))
      return std::string(speaks_no_tls);
    if (says(text, {"certificate required", "alert bad certificate", "alert certificate", "alert unknown ca",
                    "alert unsupported certificate"}))
      return refused_certificate(facts);
    if (says(text, {"alert handshake failure"})) return std::string(refused_handshake);
    if (says(text, {"alert protocol version", "unsupported protocol"})) return std::string(speaks_old_tls);
    if (says(text, {"no application protocol", "selected ALPN"})) return std::string(speaks_no_http2);
    if (says(text, {"unrecognized name"})) return unknown_name(facts);
    if (says(text, {"empty address list"}))
      return facts.own_ca ? "gRPC rejects the TLS options"
                          : "gRPC rejects the TLS options, or finds no authorities in the system (TlsOptions::ca "
                            "is not set)";
    // With TLS 1.3 the alert about a client's certificate follows the handshake. Newer versions do not pass it on.
    if (says(text, {"Unwrap failed"})) return silent_end(facts);
    if (says(text, {"Ssl handshake failed", "handshake failed", "SSL_ERROR"})) return "the TLS handshake failed";
  }
  if (says(text, {"Socket closed", "Connection reset by peer", "Broken pipe", "Endpoint read failed"}))
    return silent_end(facts);
  if (!facts.tls && says(text, {"http1.x server", "Failed parsing HTTP/2"})) return silent_end(facts);
  return {};
}

// "failed to connect to all addresses; last error: UNKNOWN: ipv4:1.2.3.4:7447: Socket closed" -> "Socket closed"
std::string_view last_error(std::string_view text) {
  constexpr std::string_view intro = "last error: ";
  const std::size_t at = text.find(intro);
  if (at == std::string_view::npos) return text;
  text.remove_prefix(at + intro.size());
  // Skips the status and the address. The address contains colons, but none followed by a space.
  for (int parts = 0; parts < 2; ++parts) {
    const std::size_t end = text.find(": ");
    if (end != std::string_view::npos) text.remove_prefix(end + 2);
  }
  return text;
}

}  // namespace

bool found_no_connection(std::string_view text) noexcept {
  return text.starts_with("failed to connect to all addresses") || found_no_address(text) ||
         text.starts_with("empty address list");
}

bool found_no_address(std::string_view text) noexcept {
  return text.starts_with("DNS resolution failed") || text.starts_with("errors resolving ");
}

// tests/transport/incident_test.cpp provokes these texts.
core::Incident incident_in(int status, std::string_view text) noexcept {
  using core::Incident;
  if (status == core::grpc_status::unavailable) {
    if (text.starts_with("GOAWAY received")) return Incident::goaway;
    if (found_no_connection(text) && !found_no_address(text) && says(text, {"Connection refused"}))
      return Incident::connection_refused;
  }
  if (status == core::grpc_status::resource_exhausted && says(text, {"larger than"})) return Incident::too_large;
  return says(text, {"Received RST_STREAM"}) ? Incident::stream_reset : Incident::none;
}

// tests/transport/proxy_answer_test.cpp provokes these texts.
int http_status_in(int status, std::string_view text) noexcept {
  if (status == core::grpc_status::ok) return 0;
  if (constexpr std::string_view intro = "Received http2 header with status: "; text.starts_with(intro)) {
    int http_status = 0;
    std::from_chars(text.data() + intro.size(), text.data() + text.size(), http_status);
    return http_status;
  }
  const bool ended_early = text.starts_with("Stream removed") || text.starts_with("No status received");
  return status == core::grpc_status::unknown && ended_early ? 200 : 0;
}

std::string explain_connect_failure(std::string_view text, const SecurityFacts& facts) {
  std::string explained = cause(text, facts);
  if (explained.empty()) return std::string(text);
  return explained.append(" (").append(last_error(text)).append(")");
}

}  // namespace norikv::transport
