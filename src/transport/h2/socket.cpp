#include "transport/h2/socket.hpp"

#include <arpa/inet.h>
#include <net/if.h>
#include <netinet/in.h>
#include <netinet/tcp.h>
#include <sys/un.h>
#include <unistd.h>

#include <algorithm>
#include <cerrno>
#include <chrono>
#include <cstring>
#include <utility>

#include "util/system.hpp"

namespace norikv::transport::h2 {
namespace {

template <class T>
Endpoint endpoint_from(const T& address) {
  Endpoint endpoint;
  std::memcpy(&endpoint.storage, &address, sizeof address);
  endpoint.size = sizeof address;
  return endpoint;
}

void tune(int fd, int family, [[maybe_unused]] Duration user_timeout) {
  const int on = 1;
  if (family != AF_UNIX) {
    setsockopt(fd, IPPROTO_TCP, TCP_NODELAY, &on, sizeof on);
#ifdef TCP_USER_TIMEOUT
    const auto wait = std::chrono::ceil<std::chrono::milliseconds>(user_timeout).count();
    const auto bounded = static_cast<unsigned>(std::clamp<std::int64_t>(wait, 0, 1'000'000'000));
    if (bounded > 0) setsockopt(fd, IPPROTO_TCP, TCP_USER_TIMEOUT, &bounded, sizeof bounded);
#endif
  }
  util::avoid_sigpipe(fd);
}

}  // namespace

// --- addresses ---

std::vector<Endpoint> endpoints_of(const util::Address& address) {
  using Kind = util::Address::Kind;
  if (address.kind == Kind::ipv4) {
    sockaddr_in inet{};
    inet.sin_family = AF_INET;
    inet.sin_port = htons(address.port);
    inet_pton(AF_INET, address.host.c_str(), &inet.sin_addr);
    return {endpoint_from(inet)};
  }
  if (address.kind == Kind::ipv6) {
    sockaddr_in6 inet{};
    inet.sin6_family = AF_INET6;
    inet.sin6_port = htons(address.port);
    inet_pton(AF_INET6, address.host.c_str(), &inet.sin6_addr);
    return {endpoint_from(inet)};
  }
  if (address.kind == Kind::unix_socket) {
    sockaddr_un local{};
    local.sun_family = AF_UNIX;
    std::memcpy(local.sun_path, address.host.data(), std::min(address.host.size(), sizeof local.sun_path - 1));
    return {endpoint_from(local)};
  }
  return {};
}

// --- Socket ---

Socket::~Socket() { close(); }

int Socket::connect(const Endpoint& endpoint, Duration user_timeout) {
  const int family = endpoint.storage.ss_family;
  fd_ = util::open_socket(family);
  if (fd_ < 0) return errno;
  is_tcp_ = family != AF_UNIX;
  tune(fd_, family, user_timeout);
  const int begun = ::connect(fd_, reinterpret_cast<const sockaddr*>(&endpoint.storage), endpoint.size);
  int error = begun == 0 || errno == EINPROGRESS ? 0 : errno;
  if (error == 0) {
    poll_ = new uv_poll_t;
    error = -uv_poll_init(loop_.raw(), poll_, fd_);
    if (error != 0) delete std::exchange(poll_, nullptr);
  }
  if (error != 0) {
    ::close(std::exchange(fd_, -1));
    return error;
  }
  poll_->data = this;
  loop_.add_handle(reinterpret_cast<uv_handle_t*>(poll_));
  uv_unref(reinterpret_cast<uv_handle_t*>(poll_));
  listen(UV_WRITABLE);
  return 0;
}

void Socket::listen(int events) {
  if (events == events_ || poll_ == nullptr || closed_by_host()) return;
  events_ = events;
  uv_poll_start(poll_, events, on_poll);
}

void Socket::want_write(bool wanted) { listen(wanted ? UV_READABLE | UV_WRITABLE : UV_READABLE); }

void Socket::on_poll(uv_poll_t* handle, int status, int events) {
  Socket& self = *static_cast<Socket*>(handle->data);
  // A forked child that runs its copy of the loop (uv_loop_fork) must not read the parent's data.
  if (self.process_.forked()) return static_cast<void>(uv_poll_stop(handle));
  if (!self.connected_) {
    int error = -status;
    socklen_t size = sizeof error;
    if (status == 0 || status == UV_EBADF) getsockopt(self.fd_, SOL_SOCKET, SO_ERROR, &error, &size);
    if (error != 0) return self.owner_.on_socket_error(error);
    self.connected_ = true;
    self.listen(UV_READABLE);
    return self.owner_.on_connected();
  }
  if (status < 0) return self.owner_.on_broken();
  if ((events & UV_READABLE) != 0) self.owner_.on_readable();
  if (self.poll_ != nullptr && (events & UV_WRITABLE) != 0) self.owner_.on_writable();
}

std::ptrdiff_t Socket::read(char* to, std::size_t room) noexcept {
  if (process_.forked()) return -EAGAIN;
  for (;;) {
    const ssize_t count = ::recv(fd_, to, room, 0);
    if (count > 0) estimate_.on_received(std::chrono::steady_clock::now());
    if (count >= 0) return count;
    if (errno != EINTR) return errno == EWOULDBLOCK ? -EAGAIN : -errno;
  }
}

std::ptrdiff_t Socket::write(std::span<iovec> parts) noexcept {
  if (process_.forked()) return -EAGAIN;
  msghdr message{};
  message.msg_iov = parts.data();
  message.msg_iovlen = static_cast<decltype(message.msg_iovlen)>(parts.size());
  for (;;) {
    const ssize_t count = ::sendmsg(fd_, &message, util::send_flags);
    if (count > 0) estimate_.on_written();
    if (count < 0 && errno == EWOULDBLOCK) estimate_.on_write_blocked();
    if (count >= 0) return count;
    if (errno != EINTR) return errno == EWOULDBLOCK ? -EAGAIN : -errno;
  }
}

std::optional<tcp::Traffic> Socket::traffic(TimePoint now) const noexcept {
  if (!is_tcp_) return std::nullopt;
  return tcp::traffic_of(fd_).value_or(estimate_.at(now));
}

bool Socket::closed_by_host() const noexcept {
  return poll_ != nullptr && uv_is_closing(reinterpret_cast<const uv_handle_t*>(poll_)) != 0;
}

void Socket::reset() noexcept {
  if (!process_.forked()) util::reset_connection(fd_);
}

void Socket::close() {
  if (poll_ == nullptr) return;
  uv_poll_t* const poll = std::exchange(poll_, nullptr);
  auto* const handle = reinterpret_cast<uv_handle_t*>(poll);
  if (uv_is_closing(handle) != 0) {
    loop_.remove_handle(handle);
    lost_.emplace_back(poll);
  } else {
    handle->data = &loop_;  // which closes after the transport
    uv_close(handle, [](uv_handle_t* closed) {
      static_cast<loop::EventLoop*>(closed->data)->remove_handle(closed);
      delete reinterpret_cast<uv_poll_t*>(closed);
    });
  }
  // A forked child may also hold the descriptor; then `close` alone would leave the connection open.
  if (!process_.forked()) ::shutdown(fd_, SHUT_RDWR);
  ::close(std::exchange(fd_, -1));
}

}  // namespace norikv::transport::h2
