#pragma once

#include <optional>
#include <string>
#include <string_view>

#include <tl/expected.hpp>

#include "util/address.hpp"

// Selects the HTTP proxy for a node from environment variables, by gRPC's documented rules.
namespace norikv::transport::tcp {

struct Proxy {
  util::Address address;
  std::string credentials{};  ///< "user:password", still percent-encoded; empty = none.
};

/// The proxy for a node, nullopt for a direct connection, or an error text if the setting is invalid.
using ProxyChoice = tl::expected<std::optional<Proxy>, std::string>;

/// Parses a proxy URI such as "http://user:password@proxy:3128" (default port 443). Returns nullopt if the URI is
/// empty, its scheme is not http, or the node matches `exceptions`: a list of hosts, domains, CIDR blocks such as
/// "10.0.0.0/8", or "*", separated by commas or blanks. The error never contains the credentials.
[[nodiscard]] ProxyChoice choose_proxy(std::string_view uri, std::string_view exceptions, const util::Address& node);

/// `choose_proxy` with the variables that gRPC reads: the first that is set, even if empty, of grpc_proxy, https_proxy
/// and http_proxy, and likewise of no_grpc_proxy and no_proxy. Unix sockets never use a proxy.
[[nodiscard]] ProxyChoice proxy_of_environment(const util::Address& node);

/// Formats "host:port" for an HTTP request, with an IPv6 address in brackets.
[[nodiscard]] std::string host_and_port(const util::Address& address);

}  // namespace norikv::transport::tcp
