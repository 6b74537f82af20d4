#pragma once

#include <cstddef>
#include <cstdint>
#include <string>
#include <string_view>

#include "transport/tcp/proxy.hpp"
#include "util/address.hpp"

// Tunnels a connection to a node through an HTTP proxy, with CONNECT (RFC 9110, section 9.3.6).
namespace norikv::transport::h2 {

using tcp::choose_proxy;
using tcp::host_and_port;
using tcp::Proxy;
using tcp::proxy_of_environment;
using tcp::ProxyChoice;

/// The CONNECT handshake with the proxy. No socket: bytes in, bytes out.
class Tunnel {
 public:
  enum class Result : std::uint8_t { more, open, refused };

  /// The CONNECT request.
  [[nodiscard]] static std::string request(const Proxy& proxy, const util::Address& node);

  /// Consumes the proxy's response from `input`. After `open`, the remaining input is data from the node.
  [[nodiscard]] Result receive(std::string_view& input);
  /// The reason after `refused`.
  [[nodiscard]] const std::string& error() const noexcept { return error_; }

 private:
  [[nodiscard]] Result refuse(std::string why);

  static constexpr std::size_t longest_answer = 16 * 1024;
  std::string answer_;
  std::string error_;
};

}  // namespace norikv::transport::h2
