#include <csignal>
#include <cstdlib>
#include <iostream>

#include "collector.hpp"

#include <uv.h>

struct Service {
  Collector collector;
  uv_udp_t socket{};
  uv_signal_t interrupt{}, terminate{};
  char buffer[1024]{};
};

Service& service_of(uv_loop_t* loop) { return *static_cast<Service*>(loop->data); }

void allocate(uv_handle_t* handle, std::size_t, uv_buf_t* buffer) {
  *buffer = uv_buf_init(service_of(handle->loop).buffer, sizeof(Service::buffer));
}

void on_datagram(uv_udp_t* socket, ssize_t size, const uv_buf_t* buffer, const sockaddr*, unsigned flags) {
  if (size <= 0) return;
  const std::string reading(buffer->base, buffer->base + size);
  if ((flags & UV_UDP_PARTIAL) || !service_of(socket->loop).collector.add(reading)) std::cerr << "refused a reading\n";
}

void on_signal(uv_signal_t* signal, int) {
  Service& service = service_of(signal->loop);
  uv_close(reinterpret_cast<uv_handle_t*>(&service.socket), nullptr);
  uv_close(reinterpret_cast<uv_handle_t*>(&service.interrupt), nullptr);
  uv_close(reinterpret_cast<uv_handle_t*>(&service.terminate), nullptr);
  service.collector.stop();
}

int main(int argc, char** argv) {
  if (argc != 3) return std::cerr << "usage: collector URL UDP-PORT\n", 2;
  uv_loop_t* loop = uv_default_loop();
  auto client = norikv::Client::from_url(loop, argv[1]);
  if (!client) return std::cerr << client.error().describe() << '\n', 1;
  Service service{.collector{std::move(*client), std::cout}};
  loop->data = &service;

  sockaddr_in address{};
  uv_ip4_addr("127.0.0.1", std::atoi(argv[2]), &address);
  uv_udp_init(loop, &service.socket);
  const int error = uv_udp_bind(&service.socket, reinterpret_cast<sockaddr*>(&address), 0);
  if (error != 0) return std::cerr << uv_strerror(error) << '\n', 1;
  uv_udp_recv_start(&service.socket, allocate, on_datagram);
  uv_signal_init(loop, &service.interrupt);
  uv_signal_start(&service.interrupt, on_signal, SIGINT);
  uv_signal_init(loop, &service.terminate);
  uv_signal_start(&service.terminate, on_signal, SIGTERM);

  uv_run(loop, UV_RUN_DEFAULT);
  return uv_loop_close(loop) == 0 ? 0 : 1;
}
