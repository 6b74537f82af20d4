#include "transport/scripted_server.hpp"

#include <atomic>
#include <deque>
#include <mutex>
#include <set>
#include <stdexcept>

#include <grpcpp/security/server_credentials.h>

#include "testing/server/rpc_server.hpp"

namespace norikv::test {
namespace {

std::shared_ptr<grpc::ServerCredentials> credentials_of(const std::optional<ServerTls>& tls) {
  if (!tls) return grpc::InsecureServerCredentials();
  grpc::SslServerCredentialsOptions options(tls->client_ca.empty()
                                                ? GRPC_SSL_DONT_REQUEST_CLIENT_CERTIFICATE
                                                : GRPC_SSL_REQUEST_AND_REQUIRE_CLIENT_CERTIFICATE_AND_VERIFY);
  options.pem_key_cert_pairs.push_back({tls->key, tls->certificate});
  options.pem_root_certs = tls->client_ca;
  return grpc::SslServerCredentials(options);
}

/// It outlives the server's thread, which calls it back.
class Call final : public ServerCall {
 public:
  explicit Call(std::shared_ptr<testing::Exchange> exchange) : exchange_(std::move(exchange)) {
    exchange_->on_over([this] { over_ = true; });
  }

  [[nodiscard]] const std::string& method() const override { return exchange_->path(); }
  [[nodiscard]] const std::string& request() const override { return exchange_->request(); }
  [[nodiscard]] std::string metadata(const std::string& key) const override { return exchange_->metadata(key); }
  [[nodiscard]] TimePoint deadline() const override { return exchange_->deadline(); }
  [[nodiscard]] std::size_t sent() const override { return sent_; }
  [[nodiscard]] bool over() const override { return over_; }

  void answer(Answer answer) override {
    const std::lock_guard lock(mutex_);
    end_ = testing::RpcReply{.status = answer.status,
                             .message = std::move(answer.message),
                             .body = std::move(answer.body),
                             .initial_metadata = std::move(answer.initial_metadata),
                             .trailing_metadata = std::move(answer.trailing_metadata)};
    go_on();
  }

  void send(std::string message) override {
    const std::lock_guard lock(mutex_);
    outgoing_.push_back(std::move(message));
    go_on();
  }

 private:
  // One message at a time.
  void go_on() {
    if (sending_) return;
    if (!outgoing_.empty()) {
      sending_ = true;
      std::string message = std::move(outgoing_.front());
      outgoing_.pop_front();
      exchange_->send(std::move(message), testing::Encoding::identity, [this] { on_sent(); });
    } else if (end_) {
      exchange_->answer(*std::exchange(end_, std::nullopt));
    }
  }

  void on_sent() {
    const std::lock_guard lock(mutex_);
    sending_ = false;
    ++sent_;
    go_on();
  }

  const std::shared_ptr<testing::Exchange> exchange_;
  std::mutex mutex_;
  std::deque<std::string> outgoing_;
  std::optional<testing::RpcReply> end_;
  bool sending_ = false;
  std::atomic<std::size_t> sent_{0};
  std::atomic<bool> over_{false};
};

}  // namespace

class ScriptedServer::Server final : public testing::RpcServer::Handler {
 public:
  explicit Server(Script script) : script_(std::move(script)), rpc_(*this) {}

  int listen(const std::string& address, const std::optional<ServerTls>& tls) {
    const std::optional<int> port = rpc_.listen(credentials_of(tls), address);
    if (!port) throw std::runtime_error("RpcServer::listen at " + address + " failed; only gRPC's log has the error");
    return *port;
  }
  void stop() { rpc_.kill(); }

  [[nodiscard]] std::size_t calls() const {
    const std::lock_guard lock(mutex_);
    return calls_.size();
  }
  [[nodiscard]] ServerCall& call(std::size_t index) const {
    const std::lock_guard lock(mutex_);
    return *calls_.at(index);
  }
  [[nodiscard]] std::size_t connections() const {
    const std::lock_guard lock(mutex_);
    return peers_.size();
  }

 private:
  void on_call(std::shared_ptr<testing::Exchange> /*call*/, UniqueFunction<void()> read) override { read(); }
  void on_request(std::shared_ptr<testing::Exchange> exchange) override {
    const std::string peer = exchange->peer();
    auto owned = std::make_unique<Call>(std::move(exchange));
    Call& call = *owned;
    {
      const std::lock_guard lock(mutex_);
      peers_.insert(peer);
      calls_.push_back(std::move(owned));
    }
    script_(call);
  }

  const Script script_;
  mutable std::mutex mutex_;
  std::vector<std::unique_ptr<ServerCall>> calls_;
  std::set<std::string> peers_;
  testing::RpcServer rpc_;  // destroyed first
};

ScriptedServer::ScriptedServer(Script script, const std::string& listen, const std::optional<ServerTls>& tls)
    : server_(std::make_unique<Server>(std::move(script))), port_(server_->listen(listen, tls)) {
  address_ = listen.starts_with("unix:") ? listen : listen.substr(0, listen.rfind(':') + 1) + std::to_string(port_);
}

ScriptedServer::~ScriptedServer() = default;

void ScriptedServer::stop() { server_->stop(); }

std::size_t ScriptedServer::calls() const { return server_->calls(); }
ServerCall& ScriptedServer::call(std::size_t index) const { return server_->call(index); }
std::size_t ScriptedServer::connections() const { return server_->connections(); }

ScriptedServer::Script always(Answer answer) {
  return [answer = std::move(answer)](ServerCall& call) { call.answer(answer); };
}

ScriptedServer::Script silent() {
  return [](ServerCall&) {};
}

}  // namespace norikv::test
