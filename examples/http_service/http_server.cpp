#include "http_server.hpp"

#include <utility>

#include "http_connection.hpp"

namespace http {

Server::Server(uv_loop_t* loop, Handler handler) : handler_(std::move(handler)) {
  uv_tcp_init(loop, &listener_);
  listener_.data = this;
  uv_timer_init(loop, &timer_);
  timer_.data = this;
  const auto each_second = [](uv_timer_t* timer) { static_cast<Server*>(timer->data)->on_each_second(); };
  uv_timer_start(&timer_, each_second, 1000, 1000);
}

int Server::listen(const char* ipv4_address, int port) {
  const auto on_connection = [](uv_stream_t* listener, int status) {
    if (status == 0) static_cast<Server*>(listener->data)->accept();
  };
  sockaddr_in address{};
  int size = sizeof address;
  int error = uv_ip4_addr(ipv4_address, port, &address);
  if (error == 0) error = uv_tcp_bind(&listener_, reinterpret_cast<sockaddr*>(&address), 0);
  if (error == 0) error = uv_listen(reinterpret_cast<uv_stream_t*>(&listener_), SOMAXCONN, on_connection);
  if (error == 0) error = uv_tcp_getsockname(&listener_, reinterpret_cast<sockaddr*>(&address), &size);
  return error == 0 ? ntohs(address.sin_port) : error;
}

void Server::accept() {
  const auto position = connections_.insert(connections_.end(), std::make_shared<Connection>(handler_));
  (*position)->start(reinterpret_cast<uv_stream_t*>(&listener_), [this, position] {
    connections_.erase(position);
    finish_if_closed();
  });
}

void Server::on_each_second() {
  for (const auto& connection : connections_) connection->on_each_second();
}

void Server::close(std::function<void()> done) {
  on_closed_ = std::move(done);
  uv_close(reinterpret_cast<uv_handle_t*>(&listener_), nullptr);
  for (const auto& connection : connections_) connection->close_after_request();
  finish_if_closed();
}

void Server::finish_if_closed() {
  if (!on_closed_ || !connections_.empty()) return;
  uv_close(reinterpret_cast<uv_handle_t*>(&timer_), nullptr);
  on_closed_();
}

}  // namespace http
