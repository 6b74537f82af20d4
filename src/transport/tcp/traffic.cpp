#include "transport/tcp/traffic.hpp"

#include <netinet/in.h>
#include <sys/socket.h>
#include <sys/time.h>

#ifdef __linux__
#include <linux/tcp.h>  // glibc's netinet/tcp.h lacks the newer fields
#endif

#include <atomic>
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

// Only Linux has ids of sockets. Elsewhere the send timeout holds one, because a non-blocking socket ignores it.
void ensure_identity(int descriptor) noexcept {
  if (identity_of(descriptor) != 0) return;
  // 34 years and more, which no other socket has. Each copy of this library in a process starts somewhere else.
  constexpr std::uint32_t first = 1U << 30;
  static std::atomic<std::uint32_t> next{
      static_cast<std::uint32_t>(TimePoint::clock::now().time_since_epoch().count())};
  const timeval mark{static_cast<time_t>(first + next++ % first), 0};
  setsockopt(descriptor, SOL_SOCKET, SO_SNDTIMEO, &mark, sizeof mark);
}

std::uint64_t identity_of(int descriptor) noexcept {
#ifdef SO_COOKIE
  std::uint64_t cookie = 0;
  if (socklen_t size = sizeof cookie; getsockopt(descriptor, SOL_SOCKET, SO_COOKIE, &cookie, &size) == 0) return cookie;
#endif
  timeval mark{};
  socklen_t size = sizeof mark;
  return getsockopt(descriptor, SOL_SOCKET, SO_SNDTIMEO, &mark, &size) == 0 ? static_cast<std::uint64_t>(mark.tv_sec)
                                                                            : 0;
}

}  // namespace norikv::transport::tcp
