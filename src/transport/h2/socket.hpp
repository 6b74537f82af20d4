#pragma once

#include <cstddef>
#include <memory>
#include <optional>
#include <span>
#include <string>
#include <string_view>
#include <vector>

#include <uv.h>

#include <norikv/types.hpp>

#include "loop/event_loop.hpp"
#include "platform/sockets.hpp"
#include "transport/tcp/traffic.hpp"
#include "util/address.hpp"
#include "util/fork.hpp"
#include "util/owned_handle.hpp"

namespace norikv::transport::h2 {

using platform::Endpoint;

/// The endpoint of an IP address or a unix socket. Empty for a name, which needs a look-up.
[[nodiscard]] std::vector<Endpoint> endpoints_of(const util::Address& address);

/// Receives the events of a socket. Called from libuv callbacks.
class SocketOwner {
 public:
  virtual void on_connected() = 0;
  virtual void on_readable() = 0;
  virtual void on_writable() = 0;
  /// The connection attempt has failed with a libuv error.
  virtual void on_socket_error(int error) = 0;
  /// The connection has failed. Data that has already arrived can still be read.
  virtual void on_broken() = 0;

 protected:
  ~SocketOwner() = default;
};

class Socket;

/// It outlives its socket until libuv has closed it, so the close callback may use only `event_loop`.
struct PollHandle : util::OwnedHandle<uv_poll_t, Socket> {
  PollHandle(Socket& polled, norikv::loop::EventLoop& on) noexcept : OwnedHandle(polled), event_loop(on) {}
  norikv::loop::EventLoop& event_loop;
};

/// Handles that the host program has closed. We get no close callback, so they live as long as the transport.
using LostHandles = std::vector<std::unique_ptr<PollHandle>>;

/// A non-blocking stream socket. It never keeps the loop alive or raises SIGPIPE. Owned by a `Connection`.
/// [loop thread]
class Socket {
 public:
  Socket(loop::EventLoop& loop, SocketOwner& owner, LostHandles& lost) noexcept
      : loop_(loop), owner_(owner), lost_(lost) {}
  ~Socket();
  Socket(const Socket&) = delete;
  Socket& operator=(const Socket&) = delete;

  /// Starts connecting, and reports the result to the owner. Returns a libuv error on immediate failure, or 0.
  [[nodiscard]] int connect(const Endpoint& endpoint, Duration user_timeout);

  /// Both return the bytes transferred or a libuv error (UV_EAGAIN: would block). `read` returns 0 at EOF.
  [[nodiscard]] std::ptrdiff_t read(char* to, std::size_t room) noexcept;
  [[nodiscard]] std::ptrdiff_t write(std::span<const platform::Bytes> parts) noexcept;
  /// Enables or disables `on_writable`.
  void want_write(bool wanted);

  /// The statistics of the connection; nullopt for a Unix socket, which no network can drop.
  [[nodiscard]] std::optional<tcp::Traffic> traffic(TimePoint now) const noexcept;

  /// Whether the host program has closed the poll handle.
  [[nodiscard]] bool closed_by_host() const noexcept;
  /// Discards unsent data and sends a TCP reset. The caller must still call `close`.
  void reset() noexcept;
  /// Closes the descriptor immediately. The handle is freed in libuv's close callback.
  void close();

 private:
  void listen(int events);
  static void on_poll(uv_poll_t* handle, int status, int events);

  loop::EventLoop& loop_;
  SocketOwner& owner_;
  LostHandles& lost_;
  const util::ProcessMark process_{};  // a forked child does no I/O: the connection belongs to the parent
  platform::Socket socket_ = platform::no_socket;
  int events_ = 0;
  bool connected_ = false;
  bool is_tcp_ = false;
  tcp::TrafficEstimate estimate_;
  PollHandle* poll_ = nullptr;
};

}  // namespace norikv::transport::h2
