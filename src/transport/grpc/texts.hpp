#pragma once

#include <cstdint>
#include <string_view>

// gRPC reports most causes of a failure only in its texts. texts.cpp has the table of all that the client recognises.
namespace norikv::transport {

/// What a status text of gRPC says. One text can say several of these.
enum class Says : std::uint8_t {
  // The call has found no connection.
  no_address,
  connect_failed,
  options_rejected,
  // Why a connection attempt has failed.
  connection_refused,
  connection_closed,
  no_http2_frames,
  wrong_name,
  unverified_certificate,
  no_tls,
  certificate_refused,
  decrypt_error,  ///< OpenSSL's alert for a wrong signature, as in a certificate from another CA of the same name.
  handshake_refused,
  old_tls,
  no_alpn,
  name_unknown,
  alert_hidden,
  handshake_failed,
  // How a call on a connection has ended.
  goaway,           ///< The call was probably not taken, but the text does not prove it.
  goaway_excludes,  ///< A GOAWAY names the call as not taken.
  stream_reset,
  too_large,
  not_decompressed,
  http_status,  ///< The status follows the first colon.
  no_grpc_status,
};

/// A server can send any text, so none proves where it comes from.
[[nodiscard]] bool says(std::string_view text, Says what) noexcept;

/// Whether the text stands for a page with any HTTP status in gRPC 1.`minor_version`, not only for one with 200.
[[nodiscard]] bool hides_http_status(std::string_view text, int minor_version) noexcept;

/// The cause at the end of a text about a failed connection, without the status and the address before it.
[[nodiscard]] std::string_view last_error(std::string_view text) noexcept;

/// The TLS alert in a text about a failed connection, or `last_error` if it has none.
[[nodiscard]] std::string_view tls_alert(std::string_view text) noexcept;

}  // namespace norikv::transport
