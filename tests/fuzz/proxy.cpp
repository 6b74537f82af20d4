#include "transport/tcp/proxy.hpp"

#include <string>

#include "fuzz/property.hpp"

namespace {

using norikv::util::Address;

/// Falls back to a fixed node for a unix socket, which has no proxy, and for ".", which no exception can name.
Address node_of(std::string_view text) {
  const auto parsed = norikv::util::parse_address(text);
  return parsed && parsed->port != 0 && parsed->host != "." ? *parsed : Address{Address::Kind::name, "node", 7447};
}

}  // namespace

// Settings of proxies, in three lines: the proxy's URI, the exceptions, and a node.
extern "C" int LLVMFuzzerTestOneInput(const std::uint8_t* data, std::size_t size) {
  using namespace norikv::transport::tcp;
  using norikv::fuzz::require;
  std::string_view rest = norikv::fuzz::text_of(data, size);
  const std::string_view uri = norikv::fuzz::take_until('\n', rest);
  const std::string_view exceptions = norikv::fuzz::take_until('\n', rest);
  const Address node = node_of(rest);

  const ProxyChoice choice = choose_proxy(uri, exceptions, node);
  if (!choice) {
    require(choice.error().size() < 300);
    // The text before an @ may be a password.
    constexpr std::string_view secret = "Zq9Zq9";
    std::string marked{uri};
    if (const std::size_t at = uri.rfind('@'); at != std::string_view::npos) marked.insert(at, secret);
    const ProxyChoice other = choose_proxy(marked, exceptions, node);
    require(other || !other.error().contains(secret));
    return 0;
  }
  require(!*choose_proxy(uri, "*", node) && !*choose_proxy({}, exceptions, node));
  if (!*choice) return 0;
  const Proxy& proxy = **choice;
  require(uri.contains(proxy.credentials));
  // Formatting the result and parsing it again yields the same proxy.
  const std::string written =
      "http://" + (proxy.credentials.empty() ? "" : proxy.credentials + "@") + host_and_port(proxy.address);
  const ProxyChoice again = choose_proxy(written, exceptions, node);
  require(again && *again && (*again)->credentials == proxy.credentials);
  require(host_and_port((*again)->address) == host_and_port(proxy.address));
  // Adding the node to the exceptions disables the proxy.
  require(!*choose_proxy(uri, std::string{exceptions} + "," + node.host, node));
  return 0;
}
