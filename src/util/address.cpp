#include "util/address.hpp"

#include <algorithm>
#include <charconv>

#include "platform/endpoints.hpp"

namespace norikv::util {
namespace {

using platform::Family;
using platform::parse_ip;
using Parsed = tl::expected<Address, std::string>;

constexpr std::string_view unix_prefix = "unix:";

constexpr std::size_t max_host_name = 253;  // RFC 1035
constexpr std::size_t max_label = 63;

bool is_in_names(char c) {
  return (c >= 'a' && c <= 'z') || (c >= 'A' && c <= 'Z') || (c >= '0' && c <= '9') || c == '.' || c == '-' || c == '_';
}

/// Such a name can't be looked up. It may be a token in the wrong place, which errors about the node would repeat.
bool has_long_label(std::string_view host) {
  std::size_t length = 0;
  for (const char c : host) {
    length = c == '.' ? 0 : length + 1;
    if (length > max_label) return true;
  }
  return false;
}

bool is_host_name(std::string_view host) {
  return host.size() <= max_host_name && !has_long_label(host) && std::ranges::all_of(host, is_in_names);
}

Parsed wrong(std::string why) { return tl::make_unexpected(std::move(why)); }

Parsed with_port(Address address, std::string_view port) {
  unsigned number = 0;
  const auto [end, error] = std::from_chars(port.data(), port.data() + port.size(), number);
  if (port.empty() || error != std::errc{} || end != port.data() + port.size())
    return wrong("the port is not a number");
  if (number == 0 || number > 65535) return wrong("the port is not between 1 and 65535");
  address.port = static_cast<std::uint16_t>(number);
  return address;
}

Parsed parse_bracketed(std::string_view text) {
  const std::size_t close = text.find(']');
  if (close == std::string_view::npos) return wrong("the ] after the IPv6 address is missing");
  Address address{Address::Kind::ipv6, std::string{text.substr(1, close - 1)}, 0};
  if (!parse_ip(Family::ipv6, address.host)) return wrong("not an IPv6 address between [ and ]");
  const std::string_view rest = text.substr(close + 1);
  if (rest.empty() || rest.front() != ':') return wrong("no port; write [address]:port");
  return with_port(std::move(address), rest.substr(1));
}

}  // namespace

Parsed parse_address(std::string_view text) {
  if (text.starts_with(unix_prefix)) {
    if (!platform::has_unix_sockets) return wrong("Unix sockets are not supported on Windows; write host:port");
    const std::string_view path = text.substr(unix_prefix.size());
    if (path.empty()) return wrong("no path; write unix:/path");
    if (path.front() != '/') return wrong("the path is not absolute; write unix:/path");
    // A parameter may hold a token, which errors about the node would repeat.
    if (path.find('=', path.find('?')) != std::string_view::npos)
      return wrong("the path has parameters, which only a URL takes; write unix:/path");
    if (path.size() > platform::max_unix_path())
      return wrong("the path is longer than " + std::to_string(platform::max_unix_path()) + " bytes");
    if (const std::size_t zero = text.find('\0'); zero != std::string_view::npos)
      return wrong("character " + std::to_string(zero + 1) + " is a zero byte, which is not allowed in a path");
    return Address{Address::Kind::unix_socket, std::string{path}, 0};
  }
  if (text.contains("://")) return wrong("this is a URL, not an address; write host:port");
  if (text.contains(',')) return wrong("several nodes in one entry; use one entry per node");
  if (text.starts_with('[') && text.contains('%'))
    return wrong("an IPv6 address with a zone (after %) is not supported");
  const auto odd =
      std::ranges::find_if_not(text, [](char c) { return is_in_names(c) || c == ':' || c == '[' || c == ']'; });
  if (odd != text.end())
    return wrong("character " + std::to_string(odd - text.begin() + 1) + " can't be part of host:port");
  if (text.starts_with('[')) return parse_bracketed(text);
  const std::size_t colon = text.rfind(':');
  if (colon == std::string_view::npos) return wrong("no port; write host:port");
  Address address{Address::Kind::name, std::string{text.substr(0, colon)}, 0};
  if (address.host.empty()) return wrong("no host; write host:port");
  if (address.host.contains(':')) return wrong("an IPv6 address needs brackets; write [address]:port");
  if (!is_host_name(address.host)) return wrong("not a host name");
  if (parse_ip(Family::ipv4, address.host)) address.kind = Address::Kind::ipv4;
  return with_port(std::move(address), text.substr(colon + 1));
}

bool is_host(std::string_view text) {
  return !text.empty() && (is_host_name(text) || parse_ip(Family::ipv6, std::string{text}).has_value());
}

}  // namespace norikv::util
