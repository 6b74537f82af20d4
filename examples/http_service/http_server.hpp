#pragma once

#include <functional>
#include <list>
#include <memory>

#include <uv.h>

#include "http.hpp"

namespace http {

class Connection;

/// Accepts connections, and passes their requests to a handler. It must live until `uv_run` has returned.
class Server {
 public:
  Server(uv_loop_t* loop, Handler handler);
  Server(const Server&) = delete;
  Server& operator=(const Server&) = delete;

  /// Returns the port, which the system chooses if `port` is 0, or else a negative error code of libuv.
  [[nodiscard]] int listen(const char* ipv4_address, int port);
  /// Accepts no more connections, ends the streams, and calls `done` when the requests that have begun are answered.
  void close(std::function<void()> done);

 private:
  void accept();
  void on_each_second();
  void finish_if_closed();

  Handler handler_;
  uv_tcp_t listener_{};
  uv_timer_t timer_{};
  std::list<std::shared_ptr<Connection>> connections_;
  std::function<void()> on_closed_;
};

}  // namespace http
