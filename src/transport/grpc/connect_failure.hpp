#pragma once

#include <string>
#include <string_view>

#include "core/transport.hpp"
#include "transport/tls/causes.hpp"

// What follows from gRPC's status texts (texts.hpp) for the core and for error messages.
namespace norikv::transport {

/// Whether gRPC's text says that a call found no connection. Not enough to know that nothing was sent: a server may
/// have sent that text.
[[nodiscard]] bool found_no_connection(std::string_view text) noexcept;
/// Whether there was no address to connect to.
[[nodiscard]] bool found_no_address(std::string_view text) noexcept;

/// The incident that gRPC's status and text report, if any.
[[nodiscard]] core::Incident incident_in(int status, std::string_view text) noexcept;

/// The HTTP status of an answer without `grpc-status`, from the status and text that gRPC makes of it; otherwise 0.
[[nodiscard]] int http_status_in(int status, std::string_view text) noexcept;

/// The message for such an answer, from the result of `http_status_in` and the text of gRPC 1.`minor_version`.
[[nodiscard]] std::string explain_proxy_answer(int http_status, std::string_view text, int minor_version);

/// Returns gRPC's text for a connection failure, preceded by an explanation if TLS is the likely cause. Where gRPC has
/// one text for several causes, lists those that are possible with the configuration. If the client's certificate was
/// refused, only the TLS alert remains of gRPC's text.
[[nodiscard]] std::string explain_connect_failure(std::string_view text, const SecurityFacts& facts);

}  // namespace norikv::transport
