#include "transport/h2/socket.hpp"

#include <chrono>
#include <utility>

namespace norikv::transport::h2 {

// --- addresses ---

std::vector<Endpoint> endpoints_of(const util::Address& address) {
  using Kind = util::Address::Kind;
  if (address.kind == Kind::name) return {};
  if (address.kind == Kind::unix_socket) return {platform::unix_endpoint(address.host)};
  const auto family = address.kind == Kind::ipv4 ? platform::Family::ipv4 : platform::Family::ipv6;
  const platform::IpAddress ip = platform::parse_ip(family, address.host).value_or(platform::IpAddress{});
  return {platform::ip_endpoint(family, ip, address.port)};
}

// --- Socket ---

Socket::~Socket() { close(); }

int Socket::connect(const Endpoint& endpoint, Duration user_timeout) {
  if (const int error = platform::start_connecting(endpoint, user_timeout, socket_); error != 0) return error;
  poll_ = new PollHandle{*this, loop_};
  if (const int error = uv_poll_init_socket(loop_.raw(), poll_, socket_); error != 0) {
    delete std::exchange(poll_, nullptr);
    platform::close(std::exchange(socket_, platform::no_socket));
    return error;
  }
  is_tcp_ = endpoint.family != platform::Family::unix_socket;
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
  const loop::OwnWork work;
  Socket& self = *PollHandle::from(handle).owner;
  // A forked child that runs its copy of the loop (uv_loop_fork) must not read the parent's data.
  if (self.process_.forked()) return static_cast<void>(uv_poll_stop(handle));
  if (!self.connected_) {
    const int error = platform::connect_error(self.socket_, status);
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
  if (process_.forked()) return UV_EAGAIN;
  const std::ptrdiff_t count = platform::receive(socket_, to, room);
  if (count > 0) estimate_.on_received(std::chrono::steady_clock::now());
  return count;
}

std::ptrdiff_t Socket::write(std::span<const platform::Bytes> parts) noexcept {
  if (process_.forked()) return UV_EAGAIN;
  const std::ptrdiff_t count = platform::send(socket_, parts);
  if (count > 0) estimate_.on_written();
  if (count == UV_EAGAIN) estimate_.on_write_blocked();
  return count;
}

std::optional<tcp::Traffic> Socket::traffic(TimePoint now) const noexcept {
  if (!is_tcp_) return std::nullopt;
  return tcp::traffic_of(socket_).value_or(estimate_.at(now));
}

bool Socket::closed_by_host() const noexcept {
  return poll_ != nullptr && uv_is_closing(reinterpret_cast<const uv_handle_t*>(poll_)) != 0;
}

void Socket::reset() noexcept {
  if (!process_.forked()) platform::reset(socket_);
}

void Socket::close() {
  if (poll_ == nullptr) return;
  PollHandle* const poll = std::exchange(poll_, nullptr);
  auto* const handle = reinterpret_cast<uv_handle_t*>(poll);
  if (uv_is_closing(handle) != 0) {
    lost_.emplace_back(poll);  // it stays added to the loop, whose close waits until libuv has finished with it
  } else {
    uv_close(handle, [](uv_handle_t* closed) {
      const std::unique_ptr<PollHandle> finished{&static_cast<PollHandle&>(PollHandle::from(closed))};
      finished->event_loop.remove_handle(closed);  // the loop closes after the transport
    });
  }
  if (!process_.forked()) platform::end_for_all_processes(socket_);
  platform::close(std::exchange(socket_, platform::no_socket));
}

}  // namespace norikv::transport::h2
