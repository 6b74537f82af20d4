// A service that answers HTTP requests from NoriKV, on one libuv loop. docs/guide.md explains it.
#include <charconv>
#include <csignal>
#include <cstdint>
#include <cstdlib>
#include <iostream>
#include <optional>
#include <string_view>
#include <utility>

#include <uv.h>

#include <norikv/client.hpp>

#include "http_server.hpp"
#include "service.hpp"
#include "stop_signals.hpp"

namespace {

std::optional<std::uint16_t> parse_port(std::string_view text) {
  std::uint16_t port = 0;
  const char* const end = text.data() + text.size();
  const auto parsed = std::from_chars(text.data(), end, port);
  if (parsed.ec != std::errc{} || parsed.ptr != end) return std::nullopt;
  return port;
}

norikv::Result<norikv::Client> create_client(uv_loop_t* loop) {
  auto options = norikv::options_from_url(std::getenv("NORIKV_URL"));
  if (!options) return tl::make_unexpected(options.error());
  options->log = [](norikv::LogLevel level, std::string_view line) {
    std::cerr << "norikv " << to_string(level) << ": " << line << '\n';
  };
  return norikv::Client::create(loop, std::move(*options));
}

}  // namespace

int main(int argc, char** argv) {
  const auto wanted_port = parse_port(argc > 1 ? argv[1] : "8080");
  if (!wanted_port || argc > 2) {
    std::cerr << "usage: NORIKV_URL='norikv://HOST:PORT?fail_fast=true' http_service [PORT]\n";
    return 2;
  }
  std::signal(SIGPIPE, SIG_IGN);  // otherwise an answer to a caller who has left ends the process

  uv_loop_t* const loop = uv_default_loop();
  auto client = create_client(loop);
  if (!client) {
    std::cerr << "NORIKV_URL: " << client.error().describe() << '\n';
    return 1;
  }

  service::State state{*client};
  http::Server server{loop, [&](const http::Request& request) { return service::handle(state, request); }};
  const auto close_client = [&] { client->close(); };
  const int port = server.listen("127.0.0.1", *wanted_port);
  if (port < 0) {
    std::cerr << "can't listen on port " << *wanted_port << ": " << uv_strerror(port) << '\n';
    server.close(close_client);
    uv_run(loop, UV_RUN_DEFAULT);
    return 1;
  }

  // The client closes last, because a closing client would refuse the next step of a handler.
  StopSignals signals{loop, [&] { server.close(close_client); }};

  std::cout << "listening on 127.0.0.1:" << port << std::endl;
  uv_run(loop, UV_RUN_DEFAULT);
  signals.close();
  return uv_loop_close(loop) == 0 ? 0 : 1;
}
