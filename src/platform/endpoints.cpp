#include "platform/endpoints.hpp"

#ifdef _WIN32
#include <uv.h>
#else
#include <arpa/inet.h>
#include <netdb.h>
#include <netinet/in.h>
#include <sys/socket.h>
#include <sys/un.h>
#endif

#include <algorithm>
#include <cerrno>
#include <cstring>

#include "platform/errors.hpp"

// The systems differ so little here that they share one file.
namespace norikv::platform {
namespace {

static_assert(sizeof(sockaddr_storage) <= sizeof Endpoint::bytes);

Endpoint endpoint_from(Family family, const void* address, std::size_t size) noexcept {
  Endpoint endpoint{family, size};
  std::memcpy(endpoint.bytes.data(), address, size);
  return endpoint;
}

int domain_of(Family family) noexcept { return family == Family::ipv4 ? AF_INET : AF_INET6; }

#ifdef _WIN32
// libuv's parser has the rules of POSIX, but skips a zone.
bool read_ip(int domain, const std::string& text, IpAddress& address) noexcept {
  return !text.contains('%') && uv_inet_pton(domain, text.c_str(), address.data()) == 0;
}

std::string resolver_error(int error) {
  return error_text(error == EAI_NONAME  ? UV_EAI_NONAME
                    : error == EAI_AGAIN ? UV_EAI_AGAIN
                    : error == EAI_FAIL  ? UV_EAI_FAIL
                                         : uv_translate_sys_error(error));
}
#else
bool read_ip(int domain, const std::string& text, IpAddress& address) noexcept {
  return inet_pton(domain, text.c_str(), address.data()) == 1;
}

std::string resolver_error(int error) { return error == EAI_SYSTEM ? error_text(-errno) : gai_strerror(error); }
#endif

}  // namespace

std::optional<IpAddress> parse_ip(Family family, const std::string& text) noexcept {
  IpAddress address{};
  if (text.contains('\0') || !read_ip(domain_of(family), text, address)) return std::nullopt;
  return address;
}

Endpoint ip_endpoint(Family family, const IpAddress& address, std::uint16_t port) noexcept {
  if (family == Family::ipv4) {
    sockaddr_in inet{};
    inet.sin_family = AF_INET;
    inet.sin_port = htons(port);
    std::memcpy(&inet.sin_addr, address.data(), sizeof inet.sin_addr);
    return endpoint_from(family, &inet, sizeof inet);
  }
  sockaddr_in6 inet{};
  inet.sin6_family = AF_INET6;
  inet.sin6_port = htons(port);
  std::memcpy(&inet.sin6_addr, address.data(), sizeof inet.sin6_addr);
  return endpoint_from(family, &inet, sizeof inet);
}

#ifdef _WIN32
std::size_t max_unix_path() noexcept { return 0; }

Endpoint unix_endpoint(const std::string& /*path*/) noexcept { return {Family::unix_socket}; }
#else
std::size_t max_unix_path() noexcept { return sizeof(sockaddr_un::sun_path) - 1; }

Endpoint unix_endpoint(const std::string& path) noexcept {
  sockaddr_un local{};
  local.sun_family = AF_UNIX;
  std::memcpy(local.sun_path, path.data(), std::min(path.size(), max_unix_path()));
  return endpoint_from(Family::unix_socket, &local, sizeof local);
}
#endif

tl::expected<std::vector<Endpoint>, std::string> resolve(const std::string& host, const std::string& port,
                                                         std::optional<Family> only) {
  addrinfo hints{};
  hints.ai_family = only ? domain_of(*only) : AF_UNSPEC;
  hints.ai_socktype = SOCK_STREAM;
  addrinfo* found = nullptr;
  if (const int error = getaddrinfo(host.c_str(), port.c_str(), &hints, &found); error != 0)
    return tl::unexpected(resolver_error(error));
  std::vector<Endpoint> endpoints;
  for (const addrinfo* one = found; one != nullptr; one = one->ai_next) {
    if (one->ai_addrlen > sizeof Endpoint::bytes) continue;
    const Family family = one->ai_addr->sa_family == AF_INET6 ? Family::ipv6 : Family::ipv4;
    endpoints.push_back(endpoint_from(family, one->ai_addr, one->ai_addrlen));
  }
  freeaddrinfo(found);
  return endpoints;
}

}  // namespace norikv::platform
