#include "transport/grpc/texts.hpp"

#include <algorithm>

namespace norikv::transport {
namespace {

enum class Where : std::uint8_t { start, anywhere };

struct KnownText {
  Says what;
  Where where;
  std::string_view words;
};

constexpr std::string_view stream_removed = "Stream removed";
constexpr std::string_view goaway_then_closed = "Stream removed (Transport closed (Socket closed (GOAWAY received";

// The versions are those whose Python packages, which contain the same core, have the text. Sampled: 1.51, 1.59, 1.70,
// 1.80, 1.81, 1.83 and 1.86. gRPC passes on the texts of the system and of its TLS library.
// In tests/transport, sent_test, incident_test, proxy_answer_test and security_test provoke them.
// clang-format off
constexpr KnownText known_texts[] = {
  {Says::no_address,             Where::start,    "DNS resolution failed"},               // 1.51 to 1.86
  {Says::no_address,             Where::start,    "errors resolving "},                   // 1.59 to 1.86
  {Says::connect_failed,         Where::start,    "failed to connect to all addresses"},  // 1.51 to 1.86
  {Says::options_rejected,       Where::start,    "empty address list"},                  // 1.51 to 1.86

  {Says::connection_refused,     Where::anywhere, "Connection refused"},                  // the system
  {Says::connection_closed,      Where::anywhere, "Connection reset by peer"},            // the system
  {Says::connection_closed,      Where::anywhere, "Broken pipe"},                         // the system
  {Says::connection_closed,      Where::anywhere, "Socket closed"},                       // 1.51 to 1.86
  {Says::connection_closed,      Where::anywhere, "Endpoint read failed"},                // 1.51 to 1.86
  {Says::no_http2_frames,        Where::anywhere, "http1.x server"},                      // 1.51 to 1.86
  {Says::no_http2_frames,        Where::anywhere, "Failed parsing HTTP/2"},               // 1.51 to 1.86
  {Says::wrong_name,             Where::anywhere, "is not in peer certificate"},          // 1.51 to 1.86
  {Says::wrong_name,             Where::anywhere, "Hostname Verification"},               // 1.51 to 1.86
  {Says::unverified_certificate, Where::anywhere, "certificate verify failed"},           // OpenSSL
  {Says::unverified_certificate, Where::anywhere, "CERTIFICATE_VERIFY_FAILED"},           // BoringSSL
  {Says::no_tls,                 Where::anywhere, "wrong version number"},                // OpenSSL
  {Says::no_tls,                 Where::anywhere, "WRONG_VERSION_NUMBER"},                // BoringSSL
  {Says::no_tls,                 Where::anywhere, "packet length too long"},              // OpenSSL
  {Says::no_tls,                 Where::anywhere, "http request"},                        // OpenSSL
  {Says::certificate_refused,    Where::anywhere, "certificate required"},                // OpenSSL
  {Says::certificate_refused,    Where::anywhere, "alert bad certificate"},               // OpenSSL
  {Says::certificate_refused,    Where::anywhere, "alert certificate"},                   // OpenSSL
  {Says::certificate_refused,    Where::anywhere, "alert unknown ca"},                    // OpenSSL
  {Says::certificate_refused,    Where::anywhere, "alert unsupported certificate"},       // OpenSSL
  {Says::decrypt_error,          Where::anywhere, "alert decrypt error"},                 // OpenSSL
  {Says::handshake_refused,      Where::anywhere, "alert handshake failure"},             // OpenSSL
  {Says::old_tls,                Where::anywhere, "alert protocol version"},              // OpenSSL
  {Says::old_tls,                Where::anywhere, "unsupported protocol"},                // OpenSSL
  {Says::no_alpn,                Where::anywhere, "no application protocol"},             // OpenSSL
  {Says::no_alpn,                Where::anywhere, "selected ALPN"},                       // 1.51 to 1.86
  {Says::name_unknown,           Where::anywhere, "unrecognized name"},                   // OpenSSL
  {Says::alert_hidden,           Where::anywhere, "Unwrap failed"},                       // 1.51 to 1.86
  {Says::handshake_failed,       Where::anywhere, "handshake failed"},                    // 1.51 to 1.86
  {Says::handshake_failed,       Where::anywhere, "SSL_ERROR"},                           // 1.51 to 1.86

  {Says::goaway,                 Where::start,    "GOAWAY received"},                     // 1.51 to 1.80
  {Says::goaway,                 Where::start,    goaway_then_closed},                    // 1.83
  // For a call that was taken, these versions name the failure of the connection before the GOAWAY.
  {Says::goaway_excludes,        Where::start,    "Stream removed (GOAWAY received"},     // 1.81 to 1.86
  {Says::stream_reset,           Where::anywhere, "Received RST_STREAM"},                 // 1.51 to 1.86
  {Says::too_large,              Where::anywhere, "larger than"},                         // 1.51 to 1.86
  {Says::not_decompressed,       Where::anywhere, "error decompressing data"},            // 1.51 to 1.71
  {Says::not_decompressed,       Where::anywhere, "Decompression failed"},                // 1.83
  {Says::http_status,            Where::start,    "Received http2 header with status: "}, // 1.51 to 1.86
  {Says::no_grpc_status,         Where::start,    "No status received"},                  // 1.51 to 1.86
  {Says::no_grpc_status,         Where::start,    stream_removed},                        // 1.51 to 1.86
};
// clang-format on

}  // namespace

bool says(std::string_view text, Says what) noexcept {
  return std::ranges::any_of(known_texts, [&](const KnownText& known) {
    if (known.what != what) return false;
    return known.where == Where::start ? text.starts_with(known.words) : text.contains(known.words);
  });
}

bool hides_http_status(std::string_view text, int minor_version) noexcept {
  return text == stream_removed && minor_version >= 56 && minor_version <= 60;
}

// "failed to connect to all addresses; last error: UNKNOWN: ipv4:1.2.3.4:7447: Socket closed" -> "Socket closed"
std::string_view last_error(std::string_view text) noexcept {
  constexpr std::string_view intro = "last error: ";  // 1.51 to 1.86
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

// "Ssl handshake failed: SSL_ERROR_SSL: error:0A000418:SSL routines::tlsv1 alert unknown ca" -> "alert unknown ca"
std::string_view tls_alert(std::string_view text) noexcept {
  const std::size_t at = text.rfind("alert ");
  if (at == std::string_view::npos) return last_error(text);
  text.remove_prefix(at);
  return text.substr(0, text.find_first_of(":;)"));
}

}  // namespace norikv::transport
