#include "transport/tcp/traffic.hpp"

#include <netinet/in.h>
#include <sys/socket.h>

#ifdef __linux__
#include <linux/tcp.h>  // glibc's netinet/tcp.h lacks the newer fields
#endif

#include <chrono>
#include <cstddef>

namespace norikv::transport::tcp {

std::optional<Traffic> traffic_of([[maybe_unused]] int descriptor) noexcept {
#ifdef __linux__
  tcp_info info{};
  socklen_t size = sizeof info;
  constexpr std::size_t needed = offsetof(tcp_info, tcpi_notsent_bytes) + sizeof info.tcpi_notsent_bytes;
  if (getsockopt(descriptor, IPPROTO_TCP, TCP_INFO, &info, &size) != 0 || size < needed) return std::nullopt;
  constexpr int established = 1;  // TCP_ESTABLISHED of netinet/tcp.h, which conflicts with linux/tcp.h
  if (info.tcpi_state != established) return std::nullopt;
  // A single lost packet is normal. The retransmission count is unsuitable: an acknowledgement of older bytes clears
  // it, while newer bytes still wait for the backed-off retransmission timeout.
  const bool unreachable = info.tcpi_unacked > 0 && info.tcpi_backoff > 1;
  return Traffic{info.tcpi_bytes_received, info.tcpi_bytes_acked, info.tcpi_notsent_bytes > 0,
                 std::chrono::milliseconds{info.tcpi_last_data_recv}, unreachable};
#else
  return std::nullopt;
#endif
}

std::uint64_t identity_of([[maybe_unused]] int descriptor) noexcept {
  std::uint64_t identity = 0;
#ifdef SO_COOKIE
  socklen_t size = sizeof identity;
  if (getsockopt(descriptor, SOL_SOCKET, SO_COOKIE, &identity, &size) != 0) return 0;
#endif
  return identity;
}

}  // namespace norikv::transport::tcp
