#include "transport/grpc/connect_failure.hpp"

#include <charconv>

#include "core/grpc_status.hpp"
#include "transport/grpc/texts.hpp"

namespace norikv::transport {
namespace {

// gRPC reports only the TLS alert, and this alert has several possible causes.
constexpr std::string_view refused_handshake =
    "the server refuses the TLS handshake: it may ask for another client certificate, or the two sides may have no "
    "cipher, curve or signature in common";

bool refuses_certificate(std::string_view text, const SecurityFacts& facts) {
  if (says(text, Says::decrypt_error)) return facts.certificate != SecurityFacts::Certificate::none;
  return says(text, Says::certificate_refused);
}

std::string cause(std::string_view text, const SecurityFacts& facts) {
  if (facts.tls) {
    if (says(text, Says::wrong_name)) return name_mismatch(facts);
    if (says(text, Says::unverified_certificate)) return bad_server_certificate(facts);
    if (says(text, Says::no_tls)) return std::string(speaks_no_tls);
    if (says(text, Says::handshake_refused)) return std::string(refused_handshake);
    if (says(text, Says::old_tls)) return std::string(speaks_old_tls);
    if (says(text, Says::no_alpn)) return std::string(speaks_no_http2);
    if (says(text, Says::name_unknown)) return unknown_name(facts);
    if (says(text, Says::options_rejected))
      return facts.own_ca ? "gRPC rejects the TLS options"
                          : "gRPC rejects the TLS options, or finds no authorities in the system (no CA is configured)";
    // With TLS 1.3 the alert about a client's certificate follows the handshake. Newer versions do not pass it on.
    if (says(text, Says::alert_hidden)) return silent_end(facts);
    if (says(text, Says::handshake_failed)) return "the TLS handshake failed";
  }
  if (says(text, Says::connection_closed)) return silent_end(facts);
  if (!facts.tls && says(text, Says::no_http2_frames)) return silent_end(facts);
  return {};
}

}  // namespace

bool found_no_connection(std::string_view text) noexcept {
  return says(text, Says::connect_failed) || found_no_address(text) || says(text, Says::options_rejected);
}

bool found_no_address(std::string_view text) noexcept { return says(text, Says::no_address); }

core::Incident incident_in(int status, std::string_view text) noexcept {
  using core::Incident;
  if (status == core::grpc_status::unavailable) {
    if (says(text, Says::goaway) || says(text, Says::goaway_excludes)) return Incident::goaway;
    if (found_no_connection(text) && !found_no_address(text) && says(text, Says::connection_refused))
      return Incident::connection_refused;
  }
  if (status == core::grpc_status::resource_exhausted && says(text, Says::too_large)) return Incident::too_large;
  return says(text, Says::stream_reset) ? Incident::stream_reset : Incident::none;
}

int http_status_in(int status, std::string_view text) noexcept {
  if (status == core::grpc_status::ok) return 0;
  if (says(text, Says::http_status)) {
    int http_status = 0;
    std::from_chars(text.data() + text.find(": ") + 2, text.data() + text.size(), http_status);
    return http_status;
  }
  return status == core::grpc_status::unknown && says(text, Says::no_grpc_status) ? 200 : 0;
}

std::string explain_proxy_answer(int http_status, std::string_view text, int minor_version) {
  if (!hides_http_status(text, minor_version)) return proxy_answer(http_status);
  return "A proxy answered with a page, whose HTTP status gRPC 1." + std::to_string(minor_version) +
         " does not report: after a 401 the token is not renewed. Use the transport h2, or gRPC 1.61 or later";
}

std::string explain_connect_failure(std::string_view text, const SecurityFacts& facts) {
  if (facts.tls && refuses_certificate(text, facts)) return refused_certificate(facts, tls_alert(text));
  std::string explained = cause(text, facts);
  if (explained.empty()) return std::string(text);
  return explained.append(" (").append(last_error(text)).append(")");
}

}  // namespace norikv::transport
