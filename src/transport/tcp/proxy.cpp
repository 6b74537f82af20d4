#include "transport/tcp/proxy.hpp"

#include <algorithm>
#include <cctype>
#include <charconv>
#include <initializer_list>
#include <utility>

#include "platform/endpoints.hpp"
#include "platform/process.hpp"

namespace norikv::transport::tcp {
namespace {

constexpr std::string_view default_port = ":443";

std::string lower(std::string_view text) {
  std::string result{text};
  std::ranges::transform(result, result.begin(), [](unsigned char c) { return static_cast<char>(std::tolower(c)); });
  return result;
}

std::string first_set(std::initializer_list<const char*> variables) {
  for (const char* const variable : variables) {
    if (std::optional<std::string> value = platform::variable(variable)) return std::move(*value);
  }
  return {};
}

/// Whether an address is in a block such as "10.0.0.0/8" or "fd00::/8".
bool in_block(std::string_view block, const util::Address& node) {
  const std::size_t slash = block.find('/');
  if (slash == std::string_view::npos) return false;
  const bool ipv4 = node.kind == util::Address::Kind::ipv4;
  if (!ipv4 && node.kind != util::Address::Kind::ipv6) return false;
  const auto family = ipv4 ? platform::Family::ipv4 : platform::Family::ipv6;
  const auto first = platform::parse_ip(family, std::string(block.substr(0, slash)));
  const auto address = platform::parse_ip(family, node.host);
  if (!first || !address) return false;
  const std::string_view digits = block.substr(slash + 1);
  unsigned bits = 0;
  const auto [end, error] = std::from_chars(digits.data(), digits.data() + digits.size(), bits);
  if (error != std::errc{} || end != digits.data() + digits.size() || bits > (ipv4 ? 32U : 128U)) return false;
  for (unsigned bit = 0; bit < bits; ++bit) {
    if ((((*first)[bit / 8] ^ (*address)[bit / 8]) >> (7 - bit % 8) & 1) != 0) return false;
  }
  return true;
}

bool is_exception(std::string_view exceptions, const util::Address& node) {
  const std::string host = lower(node.host);
  while (!exceptions.empty()) {
    const std::size_t end = std::min(exceptions.find_first_of(", \t\r\n"), exceptions.size());
    std::string entry = lower(exceptions.substr(0, end));
    exceptions.remove_prefix(std::min(end + 1, exceptions.size()));
    if (entry.starts_with('.')) entry.erase(0, 1);
    if (entry.empty()) continue;
    if (entry == "*" || host == entry || host.ends_with("." + entry) || in_block(entry, node)) return true;
  }
  return false;
}

bool has_port(std::string_view authority) {
  const std::size_t colon = authority.rfind(':');
  const std::size_t bracket = authority.rfind(']');
  return colon != std::string_view::npos && (bracket == std::string_view::npos || colon > bracket);
}

}  // namespace

ProxyChoice choose_proxy(std::string_view uri, std::string_view exceptions, const util::Address& node) {
  if (uri.empty() || is_exception(exceptions, node)) return std::nullopt;
  constexpr std::string_view separator = "://";
  if (const std::size_t scheme_end = uri.find(separator); scheme_end != std::string_view::npos) {
    if (lower(uri.substr(0, scheme_end)) != "http") return std::nullopt;  // which is what gRPC does
    uri.remove_prefix(scheme_end + separator.size());
  }
  uri = uri.substr(0, uri.find_first_of("/?#"));
  Proxy proxy;
  if (const std::size_t at = uri.rfind('@'); at != std::string_view::npos) {
    proxy.credentials = uri.substr(0, at);
    uri.remove_prefix(at + 1);
  }
  auto address = util::parse_address(std::string{uri}.append(has_port(uri) ? "" : default_port));
  if (!address) return tl::make_unexpected("the proxy's URI names no host: " + address.error());
  proxy.address = std::move(*address);
  return proxy;
}

ProxyChoice proxy_of_environment(const util::Address& node) {
  if (node.kind == util::Address::Kind::unix_socket) return std::nullopt;
  return choose_proxy(first_set({"grpc_proxy", "https_proxy", "http_proxy"}), first_set({"no_grpc_proxy", "no_proxy"}),
                      node);
}

std::string host_and_port(const util::Address& address) {
  const bool brackets = address.kind == util::Address::Kind::ipv6;
  return (brackets ? "[" + address.host + "]" : address.host) + ":" + std::to_string(address.port);
}

}  // namespace norikv::transport::tcp
