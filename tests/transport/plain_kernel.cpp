#include "transport/plain_kernel.hpp"

#include <netinet/in.h>
#include <netinet/tcp.h>
#include <sys/socket.h>
#include <sys/syscall.h>
#include <unistd.h>

#include <atomic>
#include <cerrno>

namespace norikv::test {
namespace {

std::atomic<bool> kernel_is_plain{false};
std::atomic<bool> sockets_are_unknown{false};

}  // namespace

PlainKernel::PlainKernel(Sockets sockets) {
  sockets_are_unknown = sockets == Sockets::unknown;
  kernel_is_plain = true;
}
PlainKernel::~PlainKernel() { kernel_is_plain = false; }

}  // namespace norikv::test

#ifdef __linux__
extern "C" int getsockopt(int socket, int level, int name, void* value, socklen_t* size) {
  const bool only_linux = (level == IPPROTO_TCP && name == TCP_INFO) || (level == SOL_SOCKET && name == SO_COOKIE);
  const bool hidden = level == SOL_SOCKET && name == SO_SNDTIMEO && norikv::test::sockets_are_unknown;
  if ((only_linux || hidden) && norikv::test::kernel_is_plain) {
    errno = ENOPROTOOPT;
    return -1;
  }
  return static_cast<int>(syscall(SYS_getsockopt, socket, level, name, value, size));
}
#endif
