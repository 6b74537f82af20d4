#pragma once

#include <string>
#include <string_view>

#include "core/transport.hpp"
#include "transport/tls/causes.hpp"

// gRPC reports most causes of a failure only in its texts. This is the one place that reads them.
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

/// Returns gRPC's text for a connection failure, preceded by an explanation if TLS is the likely cause. Where gRPC has
/// one text for several causes, lists those that are possible with the configuration.
[[nodiscard]] std::string explain_connect_failure(std::string_view text, const SecurityFacts& facts);

}  // namespace norikv::transport
