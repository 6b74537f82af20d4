#include "platform/posix/socket_identity.hpp"

#include <sys/socket.h>
#include <sys/time.h>

#include <atomic>

#include <norikv/types.hpp>

namespace norikv::platform {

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

}  // namespace norikv::platform
