#pragma once

#include <array>
#include <cstddef>
#include <cstdint>
#include <optional>
#include <string>
#include <vector>

#include <tl/expected.hpp>

#include "platform/system.hpp"

namespace norikv::platform {

enum class Family : std::uint8_t { ipv4, ipv6, unix_socket };

/// A resolved socket address.
struct Endpoint {
  Family family = Family::ipv4;
  std::size_t size = 0;
  alignas(8) std::array<char, 128> bytes{};  ///< The first `size` of them are a `sockaddr`.
};

/// In network order. IPv4 has only the first four bytes.
using IpAddress = std::array<unsigned char, 16>;

/// Reads an address of an IP family, without brackets or a zone.
[[nodiscard]] std::optional<IpAddress> parse_ip(Family family, const std::string& text) noexcept;

[[nodiscard]] Endpoint ip_endpoint(Family family, const IpAddress& address, std::uint16_t port) noexcept;

inline constexpr bool has_unix_sockets = !is_windows;
/// The longest path of a Unix socket, without its terminating zero.
[[nodiscard]] std::size_t max_unix_path() noexcept;
[[nodiscard]] Endpoint unix_endpoint(const std::string& path) noexcept;

/// Asks the system's resolver for the addresses of one IP family, or of both. It blocks. The error is a message.
[[nodiscard]] tl::expected<std::vector<Endpoint>, std::string> resolve(const std::string& host, const std::string& port,
                                                                       std::optional<Family> only);

}  // namespace norikv::platform
