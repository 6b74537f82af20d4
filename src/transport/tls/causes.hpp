#pragma once

#include <cstdint>
#include <string>
#include <string_view>

// Error texts for failures that probably come from TLS or a proxy. Pure.
namespace norikv::transport {

/// The parts of the configuration that narrow down the causes of a connection failure.
struct SecurityFacts {
  enum class Certificate : std::uint8_t { none, valid, ended };

  bool tls = false;
  bool own_ca = false;  ///< If false, the system's certificate authorities are used.
  Certificate certificate = Certificate::none;
  std::string server_name{};  ///< Empty = the dialled host.
};

/// The server's certificate is for another name.
[[nodiscard]] std::string name_mismatch(const SecurityFacts& facts);

/// The server sent a TLS alert that it does not recognize the requested name (SNI).
[[nodiscard]] std::string unknown_name(const SecurityFacts& facts);

/// Verification of the server's certificate failed, and it is unknown whether because of its issuer or its validity
/// dates.
[[nodiscard]] std::string bad_server_certificate(const SecurityFacts& facts);

/// The server sent this TLS alert, which rejects the client's certificate, or the lack of one.
[[nodiscard]] std::string refused_certificate(const SecurityFacts& facts, std::string_view alert);

/// The connection closed without an alert. With TLS 1.3 the client completes its handshake before the server verifies
/// the client's certificate. A server without TLS also often just closes the connection, and so does a
/// forwarder of TCP that can't reach its server.
[[nodiscard]] std::string silent_end(const SecurityFacts& facts);

/// An answer had this HTTP status and no `grpc-status`. Short enough to be quoted whole in an error.
[[nodiscard]] std::string proxy_answer(int http_status);

/// The received data is not TLS.
inline constexpr std::string_view speaks_no_tls = "the server speaks no TLS on this port, and the client has TLS on";

/// ALPN did not select HTTP/2.
inline constexpr std::string_view speaks_no_http2 = "the server does not agree to speak HTTP/2 (ALPN)";

/// The server supports none of the client's TLS versions.
inline constexpr std::string_view speaks_old_tls = "the server does not support TLS 1.2 or later";

/// The server aborted the handshake before a cipher was chosen.
inline constexpr std::string_view nothing_in_common =
    "the server refuses the TLS handshake: the two sides may have no cipher, curve or signature in common";

}  // namespace norikv::transport
