#include "testing/server/listener.hpp"

#include <algorithm>
#include <cerrno>
#include <utility>

#include <poll.h>
#include <unistd.h>

#include "platform/posix/descriptors.hpp"

namespace norikv::testing {

Listener::Listener(std::uint16_t port, Sink sink) : port_(port), sink_(std::move(sink)) {
  sockets::make_pipe(wake_);
  thread_ = std::thread([this] { run(); });
}

Listener::~Listener() {
  close();
  {
    const std::lock_guard lock(mutex_);
    stopping_ = true;
  }
  wake();
  thread_.join();
  for (const Connection& connection : connections_) ::close(connection.socket);
  ::close(wake_[0]);
  ::close(wake_[1]);
}

bool Listener::open() {
  const std::lock_guard lock(mutex_);
  if (socket_ >= 0) return true;
  const int listening = sockets::listen(port_);
  if (listening < 0) return false;
  sockets::set_incoming(listening, incoming_);
  socket_ = listening;
  wake();
  return true;
}

void Listener::close() {
  std::unique_lock lock(mutex_);
  if (socket_ < 0) return;
  closing_ = true;
  wake();
  closed_.wait(lock, [this] { return !closing_; });
}

void Listener::cut(std::uint16_t peer_port) {
  const std::lock_guard lock(mutex_);
  for (const Connection& connection : connections_) {
    if (connection.peer_port == peer_port) platform::reset_connection(connection.socket);
  }
}

void Listener::cut_all() {
  const std::lock_guard lock(mutex_);
  for (const Connection& connection : connections_) platform::reset_connection(connection.socket);
}

void Listener::set_incoming(sockets::Incoming incoming) {
  const std::lock_guard lock(mutex_);
  incoming_ = incoming;
  if (socket_ >= 0) sockets::set_incoming(socket_, incoming);
  for (const Connection& connection : connections_) sockets::set_incoming(connection.socket, incoming);
}

void Listener::wake() const {
  const char byte = 0;
  // If the pipe is full, a wake-up is already pending.
  [[maybe_unused]] const ssize_t written = ::write(wake_[1], &byte, 1);
}

void Listener::run() {
  std::vector<pollfd> waiting;
  std::vector<int> ended;
  while (true) {
    waiting.clear();
    ended.clear();
    {
      const std::lock_guard lock(mutex_);
      if (closing_) {
        ::close(std::exchange(socket_, -1));
        closing_ = false;
        closed_.notify_all();
      }
      if (stopping_) return;
      waiting.push_back({wake_[0], POLLIN, 0});
      if (socket_ >= 0) waiting.push_back({socket_, POLLIN, 0});
      // No events are requested: Linux reports POLLHUP anyway, once the gRPC server or `cut` has ended the connection.
      for (const Connection& connection : connections_) waiting.push_back({connection.socket, 0, 0});
    }
    if (::poll(waiting.data(), static_cast<nfds_t>(waiting.size()), -1) < 0) continue;
    if (waiting[0].revents != 0) sockets::drain(wake_[0]);
    // The poll of macOS ignores entries without events, so each new connection also looks for those without a peer.
    const bool accepts = waiting.size() > 1 && (waiting[1].revents & POLLIN) != 0;
    for (const pollfd& one : waiting) {
      if (one.events != 0) continue;
      if (one.revents != 0 || (accepts && sockets::peer_port(one.fd) == 0)) ended.push_back(one.fd);
    }
    forget_ended(ended);
    accept_all();
  }
}

void Listener::forget_ended(const std::vector<int>& ended) {
  if (ended.empty()) return;
  const std::lock_guard lock(mutex_);
  std::erase_if(connections_, [&](const Connection& connection) {
    if (std::find(ended.begin(), ended.end(), connection.socket) == ended.end()) return false;
    ::close(connection.socket);
    return true;
  });
}

void Listener::accept_all() {
  while (true) {
    int accepted = -1;
    {
      const std::lock_guard lock(mutex_);
      if (socket_ < 0 || closing_) return;
      accepted = sockets::accept(socket_);
      if (accepted < 0) return;
      sockets::set_incoming(accepted, incoming_);  // It may have been queued before the last change.
      connections_.push_back({sockets::duplicate(accepted), sockets::peer_port(accepted)});
    }
    sink_(accepted);
  }
}

}  // namespace norikv::testing
