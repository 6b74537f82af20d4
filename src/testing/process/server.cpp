#include <norikv/testing/server.hpp>

#include <poll.h>
#include <unistd.h>

#include <csignal>
#include <cstdlib>
#include <fstream>
#include <iomanip>
#include <thread>
#include <utility>

#include "testing/model/lock_record.hpp"
#include "testing/port.hpp"
#include "testing/process/workspace.hpp"
#include "testing/sockets.hpp"
#include "util/make_error.hpp"
#include "util/own_keys.hpp"

namespace norikv::testing {
namespace {

constexpr int server_poll_milliseconds = 10;  // small against the server's start, which takes 0.6 s

tl::unexpected<Error> server_failure(ErrorCode code, std::string_view message) {
  return tl::unexpected(util::make_error(code, message));
}

template <class Condition>
bool holds_within(Duration limit, Condition condition) {
  const TimePoint start = std::chrono::steady_clock::now();
  while (!condition()) {
    if (std::chrono::steady_clock::now() - start >= limit) return false;
    std::this_thread::sleep_for(std::chrono::milliseconds{server_poll_milliseconds});
  }
  return true;
}

bool accepts_connections(const ReservedPort& port) {
  pollfd socket{.fd = sockets::connect(port.number()), .events = POLLOUT, .revents = 0};
  if (socket.fd < 0) return false;
  const bool connected = ::poll(&socket, 1, server_poll_milliseconds) == 1 && sockets::take_error(socket.fd) == 0;
  ::close(socket.fd);
  return connected;
}

/// Spares the test's first client the seconds in which it would prove the number. If this fails, it does just that.
void record_shards(const ReservedPort& http_port, std::uint32_t shards) {
  constexpr int patience_milliseconds = 1000;  // A write takes 150 ms.
  std::string key{util::lock_key};
  for (std::size_t slash = 0; (slash = key.find('/')) != std::string::npos;) key.replace(slash, 1, "%2F");
  const std::string value = free_lock_with(shards);
  const std::string request = "PUT /kv/" + key +
                              " HTTP/1.1\r\nHost: 127.0.0.1\r\nContent-Length: " + std::to_string(value.size()) +
                              "\r\n\r\n" + value;
  pollfd socket{.fd = sockets::connect(http_port.number()), .events = POLLOUT, .revents = 0};
  if (socket.fd < 0) return;
  if (::poll(&socket, 1, patience_milliseconds) == 1 && sockets::take_error(socket.fd) == 0 &&
      ::write(socket.fd, request.data(), request.size()) > 0) {
    socket.events = POLLIN;
    ::poll(&socket, 1, patience_milliseconds);
  }
  ::close(socket.fd);
}

std::string last_output(const std::string& log) {
  std::ifstream file(log);
  std::string last = "none";
  for (std::string line; std::getline(file, line);) {
    if (!line.empty()) last = line;
  }
  return "; its last output: " + last;
}

}  // namespace

struct Server::Impl {
  [[nodiscard]] std::string config_file() const { return workspace.folder() + "/norikv.yaml"; }

  ServerConfig config;
  std::optional<ReservedPort> rpc_port = ReservedPort::take(0);
  std::optional<ReservedPort> http_port = ReservedPort::take(0);
  Workspace workspace;
};

Result<Server> Server::start(ServerConfig config) {
  const char* const named = std::getenv("NORIKV_SERVER");
  if (config.program.empty() && named != nullptr) config.program = named;
  if (config.program.empty()) {
    return server_failure(ErrorCode::invalid_argument,
                          "no server program: set ServerConfig::program or NORIKV_SERVER to the path of norikv-server");
  }
  if (config.total_shards == 0) {
    return server_failure(ErrorCode::invalid_argument, "ServerConfig::total_shards must be at least 1");
  }

  Server server(std::make_unique<Impl>());
  Impl& impl = *server.impl_;
  impl.config = std::move(config);
  if (!impl.rpc_port || !impl.http_port) return server_failure(ErrorCode::unavailable, "no free port on 127.0.0.1");
  if (const std::error_code error = impl.workspace.open()) {
    return server_failure(ErrorCode::unavailable, "can't set up a temporary folder (TMPDIR): " + error.message());
  }
  std::ofstream file(impl.config_file());
  file << "node_id: node0\n"
       << "data_dir: " << std::quoted(server.folder() + "/data") << '\n'
       << "rpc_addr: " << server.address() << '\n'
       << "http_addr: " << server.http_address() << '\n'
       << "cluster:\n  total_shards: " << std::to_string(impl.config.total_shards) << '\n';
  file.close();
  if (!file) return server_failure(ErrorCode::unavailable, "can't write " + impl.config_file());
  if (auto started = server.restart(); !started) return tl::unexpected(std::move(started.error()));
  record_shards(*impl.http_port, impl.config.total_shards);
  return server;
}

Server::Server(std::unique_ptr<Impl> impl) noexcept : impl_(std::move(impl)) {}
Server::Server(Server&&) noexcept = default;
Server& Server::operator=(Server&&) noexcept = default;
Server::~Server() = default;

std::string Server::address() const { return "127.0.0.1:" + std::to_string(impl_->rpc_port->number()); }

std::string Server::http_address() const { return "127.0.0.1:" + std::to_string(impl_->http_port->number()); }

ClientOptions Server::client_options() const {
  return {.nodes = {address()}, .total_shards = impl_->config.total_shards};
}

std::string Server::url() const { return plain_url() + "?shards=" + std::to_string(impl_->config.total_shards); }

std::string Server::plain_url() const { return "norikv://" + address(); }

const std::string& Server::folder() const noexcept { return impl_->workspace.folder(); }

std::optional<int> Server::process_id() const noexcept { return impl_->workspace.child(); }

Result<void> Server::stop() {
  impl_->workspace.signal(SIGINT);
  const bool ended = holds_within(impl_->config.stop_timeout, [this] { return !impl_->workspace.running(); });
  kill();
  if (ended) return {};
  return server_failure(ErrorCode::deadline_exceeded,
                        "the server was killed after ServerConfig::stop_timeout; close its clients before it stops, "
                        "and allow 10 s for each shard");
}

void Server::kill() { impl_->workspace.kill(); }

Result<void> Server::restart() {
  Workspace& workspace = impl_->workspace;
  const std::string& program = impl_->config.program;
  const std::string log = folder() + "/server.log";
  if (const std::error_code error = workspace.start({program, impl_->config_file()}, log)) {
    return server_failure(ErrorCode::invalid_argument, "can't run the server " + program + ": " + error.message());
  }
  const bool in_time = holds_within(impl_->config.start_timeout, [&] {
    return !workspace.running() || (accepts_connections(*impl_->rpc_port) && accepts_connections(*impl_->http_port));
  });
  if (in_time && workspace.running()) return {};
  kill();
  if (in_time) return server_failure(ErrorCode::unavailable, program + " ended before it was ready" + last_output(log));
  return server_failure(ErrorCode::deadline_exceeded,
                        program + " was not ready within ServerConfig::start_timeout" + last_output(log));
}

}  // namespace norikv::testing
