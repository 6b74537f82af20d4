#include "transport/tls/causes.hpp"

namespace norikv::transport {
namespace {

std::string_view likely_cause(int http_status) {
  switch (http_status) {
    case 400:  // nginx completes the handshake with any certificate, and then refuses each request
      return "it may want a client certificate, or not accept this one";
    case 401:
      return "it wants a valid token";
    case 403:
      return "it does not allow this client or this request";
    case 404:
      return "it has no route to the node, or no page for another error; or this is not the gRPC port (rpc_addr)";
    case 408:
    case 504:
      return "its timeout passed before the node answered";
    case 413:
      return "the request exceeds its size limit";
    case 429:
      return "its rate limit is reached";
    case 500:
    case 502:
      return "the node behind it is probably down";
    case 503:
      return "the node behind it is down, or a limit of the proxy is reached";
    default:
      return "it may have lost the node, or not forward gRPC";
  }
}

}  // namespace

std::string proxy_answer(int http_status) {
  return "A proxy answered with HTTP status " + std::to_string(http_status) +
         (http_status == 200 ? " and no gRPC status: " : ": ") + std::string(likely_cause(http_status));
}

std::string name_mismatch(const SecurityFacts& facts) {
  if (facts.server_name.empty())
    return "the server's certificate does not match the node's host name or address, and "
           "no server name is configured";
  return "the server's certificate does not match the configured server name \"" + facts.server_name + "\"";
}

std::string unknown_name(const SecurityFacts& facts) {
  if (facts.server_name.empty())
    return "the server does not recognize the node's host name, and no server name is configured";
  return "the server does not recognize the configured server name \"" + facts.server_name + "\"";
}

std::string bad_server_certificate(const SecurityFacts& facts) {
  return std::string("the server's certificate is not signed by ") +
         (facts.own_ca ? "any of the client's CA certificates" : "an authority of the system (no CA is configured)") +
         ", has expired or is not valid yet";
}

std::string refused_certificate(const SecurityFacts& facts, std::string_view alert) {
  const std::string reason = " (" + std::string(alert) + ")";
  switch (facts.certificate) {
    case SecurityFacts::Certificate::none:
      return "the server asks for a client certificate, and none is configured" + reason;
    case SecurityFacts::Certificate::ended:
      return "the server does not accept the client certificate, which has expired" + reason;
    case SecurityFacts::Certificate::valid:
      // An error quotes 200 bytes. The alert comes before the possible causes, so that a long address cuts off those.
      return "the server does not accept the client certificate" + reason +
             ": check its authority, dates, revocation and key usage (clientAuth)";
  }
  return {};
}

std::string silent_end(const SecurityFacts& facts) {
  // An error quotes 200 bytes, which include the node's address. The proxy comes first, so that a long address never
  // cuts off the only cause that explains an outage of a node which has worked before.
  const std::string start = "the server closed the new connection: it may be a proxy whose server is down, ";
  if (!facts.tls) return start + "may want TLS (the client has TLS off), or this is not its gRPC port";
  switch (facts.certificate) {
    case SecurityFacts::Certificate::none:
      return start + "may ask for a client certificate, or speaks no TLS";
    case SecurityFacts::Certificate::ended:
      return start + "may refuse the client certificate, which has expired, or speaks no TLS";
    case SecurityFacts::Certificate::valid:
      return start + "may refuse the client certificate (CA, revocation, clientAuth), or speaks no TLS";
  }
  return {};
}

}  // namespace norikv::transport
