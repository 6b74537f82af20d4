#include "util/address.hpp"

#include <algorithm>
#include <string>

#include "fuzz/property.hpp"

// Node addresses: an accepted address survives formatting and parsing again.
namespace {

using namespace norikv::fuzz;
using norikv::util::Address;

std::string written(const Address& address) {
  if (address.kind == Address::Kind::unix_socket) return "unix:" + address.host;
  const bool brackets = address.kind == Address::Kind::ipv6;
  return (brackets ? "[" + address.host + "]" : address.host) + ":" + std::to_string(address.port);
}

bool is_legal_in_host(char c) { return c > ' ' && c <= '~' && c != ',' && c != '/' && c != '@'; }

}  // namespace

extern "C" int LLVMFuzzerTestOneInput(const std::uint8_t* data, std::size_t size) {
  const std::string_view text = text_of(data, size);
  if (const auto address = norikv::util::parse_address(text)) {
    const bool is_path = address->kind == Address::Kind::unix_socket;
    require(!address->host.empty() && address->host.size() <= 253);
    require(!address->host.contains('\0'));
    require(is_path == (address->port == 0));
    require(is_path || std::ranges::all_of(address->host, is_legal_in_host));
    const auto again = norikv::util::parse_address(written(*address));
    require(again && again->kind == address->kind && again->host == address->host && again->port == address->port);
  } else {
    require(!address.error().empty() && address.error().size() < 100);
  }
  if (norikv::util::is_host(text) && text != "unix") {  // "unix:" starts a socket address
    const bool is_ipv6 = text.contains(':');
    const std::string host{text};
    require(norikv::util::parse_address((is_ipv6 ? "[" + host + "]" : host) + ":1").has_value());
  }
  return 0;
}
