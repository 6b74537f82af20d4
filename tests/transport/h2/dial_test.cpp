#include <arpa/inet.h>
#include <netinet/in.h>
#include <poll.h>
#include <sys/socket.h>
#include <unistd.h>

#include <cerrno>
#include <chrono>
#include <cstddef>
#include <cstdlib>
#include <optional>
#include <stdexcept>
#include <string>
#include <system_error>
#include <thread>
#include <vector>

#include <norikv/testing/proxy.hpp>

#include "support/catch.hpp"
#include "support/certificates.hpp"
#include "support/lateness.hpp"
#include "support/resources.hpp"
#include "support/system_calls.hpp"
#include "transport/h2/h2_transport.hpp"
#include "transport/names.hpp"
#include "transport/raw_peer.hpp"
#include "transport/scripted_server.hpp"
#include "transport/test_client.hpp"

// A name with several addresses, some of which do not answer. The order and the times are `DialPlan`'s, which has tests
// of its own.
namespace norikv::test::h2_dial_test {
namespace {

using namespace std::chrono_literals;
using core::Sent;

constexpr int unavailable = 14;

const TransportKind h2{"h2", &transport::make_h2_transport};

/// An address that ignores connection attempts: it listens with a full accept queue, so Linux drops the SYNs.
class SilentPeer {
 public:
  SilentPeer(const char* host, int port) : fd_(checked("socket", socket(AF_INET, SOCK_STREAM | SOCK_CLOEXEC, 0))) {
    address_.sin_family = AF_INET;
    address_.sin_port = htons(static_cast<std::uint16_t>(port));
    inet_pton(AF_INET, host, &address_.sin_addr);
    if (bind(fd_, get(), sizeof address_) != 0) {
      const int error = errno;
      close(fd_);
      throw std::system_error(error, std::generic_category(),
                              "bind to " + std::string(host) + ":" + std::to_string(port));
    }
    checked("listen", listen(fd_, 0));
    socklen_t size = sizeof address_;
    checked("getsockname", getsockname(fd_, get(), &size));
    while (fill_a_place()) {
      if (fillers_.size() > 100) throw std::runtime_error("The queue has no end");
    }
  }
  ~SilentPeer() {
    for (const int filler : fillers_) close(filler);
    close(fd_);
  }
  SilentPeer(const SilentPeer&) = delete;
  SilentPeer& operator=(const SilentPeer&) = delete;

  [[nodiscard]] int port() const noexcept { return ntohs(address_.sin_port); }

  /// Drains the filler connections from the queue, then runs the script on the next connection.
  void serve(const RawPeer::Script& script) {
    const timeval time_limit{10, 0};
    setsockopt(fd_, SOL_SOCKET, SO_RCVTIMEO, &time_limit, sizeof time_limit);
    for (std::size_t i = 0; i < fillers_.size(); ++i) close(accept(fd_, nullptr, nullptr));
    const int fd = accept(fd_, nullptr, nullptr);
    if (fd < 0) return;
    RawConnection connection(fd);
    script(connection);
    close(fd);
  }

 private:
  sockaddr* get() noexcept { return reinterpret_cast<sockaddr*>(&address_); }

  // Returns false if the queue is full: otherwise a loopback connect never takes 100 ms.
  bool fill_a_place() {
    const int filler = checked("socket", socket(AF_INET, SOCK_STREAM | SOCK_CLOEXEC | SOCK_NONBLOCK, 0));
    pollfd connected{filler, POLLOUT, 0};
    const int result = connect(filler, get(), sizeof address_);
    if (result != 0 && errno != EINPROGRESS) checked("connect", result);
    if (checked("poll", poll(&connected, 1, 100)) == 1) {
      fillers_.push_back(filler);
      return true;
    }
    close(filler);
    return false;
  }

  int fd_;
  sockaddr_in address_{};
  std::vector<int> fillers_;
};

int port_of(const RawPeer& peer) { return std::stoi(peer.address().substr(peer.address().rfind(':') + 1)); }
int port_of(const ScriptedServer& server) { return server.port(); }
int port_of(const SilentPeer& peer) { return peer.port(); }

/// The peers behind the name `two_addresses`, which have the same port. The first is silent, and the second is a `Peer`
/// that is made from the arguments and chooses a free port of 127.0.0.1.
template <class Peer>
class TwoPeers {
 public:
  template <class... Arguments>
  explicit TwoPeers(const Arguments&... arguments) {
    // A port that is free on 127.0.0.1 can be taken on 127.0.0.2, for example by a socket that an earlier case has left
    // in TIME_WAIT. Few ports are, so the limit only prevents an endless loop.
    for (int tries = 1; !first_; ++tries) {
      second_.emplace(arguments...);
      try {
        first_.emplace("127.0.0.2", port_of(*second_));
      } catch (const std::system_error& failure) {
        if (failure.code() != std::errc::address_in_use || tries == 100) throw;
      }
    }
  }

  [[nodiscard]] std::string address() const {
    return std::string(two_addresses) + ":" + std::to_string(first_->port());
  }
  [[nodiscard]] SilentPeer& first() { return *first_; }
  [[nodiscard]] const Peer& second() const { return *second_; }

 private:
  std::optional<Peer> second_;
  std::optional<SilentPeer> first_;
};

// With sequential dialling, the call would time out before the first attempt does.
TEST_CASE("h2: while one address of a name is silent the next one is dialled, and the node is reached there") {
  const TwoPeers<RawPeer> peers(Form::ipv4, answer_all);
  const std::string node = peers.address();
  TestClient client(h2, {node}, {.connect_timeout = 60s});
  const NewDescriptors opened;
  CHECK(client.call(node, {.timeout = 5s}).status == 0);
  // The other attempt is closed, which leaves the two ends of the connection.
  CHECK(client.run_until([&] { return opened.count() == 2; }));
}

TEST_CASE("h2: while one address of a name is silent the node is reached at the next one with TLS too") {
  const TwoPeers<ScriptedServer> peers(always({}), "127.0.0.1:0",
                                       ServerTls{certificates().server.certificate, certificates().server.key, {}});
  const std::string node = peers.address();
  TestClient client(h2, {node}, {.connect_timeout = 60s},
                    core::TlsMaterial{.ca = certificates().ca, .server_name = "localhost"});
  CHECK(client.call(node, {.timeout = 5s}).status == 0);
}

TEST_CASE("h2: while one address of a proxy is silent the node is reached through the next one") {
  const TwoPeers<RawPeer> peers(Form::ipv4, [](RawConnection& connection) {
    (void)connection.read_head();
    connection.write("HTTP/1.1 200 OK\r\n\r\n");
    answer_all(connection);
  });
  REQUIRE(setenv("http_proxy", ("http://" + peers.address()).c_str(), 1) == 0);
  {
    TestClient client(h2, {"node.example:7447"}, {.connect_timeout = 60s, .use_http_proxy = true});
    CHECK(client.call("node.example:7447", {.timeout = 5s}).status == 0);
  }
  unsetenv("http_proxy");
}

// Takes a second, until Linux retransmits the SYN.
TEST_CASE("h2: another program on one address does not displace a slow node on another") {
  TwoPeers<RawPeer> peers(Form::ipv4, [](RawConnection&) {});  // hangs up
  std::thread server([&] {
    for (int tries = 0; tries < 10'000 && peers.second().finished() == 0; ++tries) std::this_thread::sleep_for(1ms);
    peers.first().serve(answer_all);
  });
  const std::string node = peers.address();
  {
    TestClient client(h2, {node}, {.connect_timeout = 60s});
    CHECK(client.call(node).status == 0);
    CHECK(peers.second().accepted() == 1);
  }
  server.join();
}

TEST_CASE("h2: a name whose addresses are all silent fails after the connect timeout, and nothing was sent") {
  const TwoPeers<SilentPeer> peers("127.0.0.1", 0);
  const std::string node = peers.address();
  TestClient client(h2, {node}, {.connect_timeout = 400ms, .reconnect = {.base = 60s, .cap = 60s}});
  const NewDescriptors opened;
  const core::Reply reply = client.call(node);
  INFO(reply.message);
  CHECK(reply.status == unavailable);
  CHECK(reply.sent == Sent::not_sent);
  CHECK(reply.message.find("the connect timeout (400 ms)") != std::string::npos);
  CHECK(all_closed(opened));
  // As after every failed attempt there is a pause.
  CHECK(client.call(node).message == reply.message);
}

TEST_CASE("h2: when the addresses of a name fail in different ways, the failure tells each of them") {
  const TwoPeers<RawPeer> peers(Form::ipv4, [](RawConnection&) {});  // hangs up
  const std::string node = peers.address();
  TestClient client(h2, {node}, {.connect_timeout = 400ms});
  const std::string text = client.call(node).message;
  INFO(text);
  CHECK(text.find("connect timeout") != std::string::npos);
  CHECK(text.find("closed the new connection") != std::string::npos);
}

TEST_CASE("h2: while its name can't be looked up a node is reached again at its last address") {
  RawPeer peer(Form::ipv4, [](RawConnection& connection) {
    if (take_request(connection)) answer_ok(connection, connection.stream());
  });
  const std::string node = std::string(answered_once) + ":" + std::to_string(port_of(peer));
  TestClient client(h2, {node});
  REQUIRE(client.call(node, {.timeout = 5s}).status == 0);
  REQUIRE(client.run_until([&] { return peer.finished() == 1; }));
  while (client.call(node, {.timeout = 5s}).status != 0) REQUIRE(peer.accepted() < 10);
  CHECK(peer.accepted() >= 2);
}

TEST_CASE("h2: while its name server is silent a node that restarts is reached again at its last address") {
  RawPeer peer(Form::ipv4, answer_all);
  testing::Proxy proxy = testing::Proxy::start(peer.address()).value();
  const std::string node = silent_later + proxy.address().substr(proxy.address().rfind(':'));
  TestClient client(h2, {node});
  REQUIRE(client.call(node, {.timeout = 5s}).status == 0);

  const Lateness lateness;
  const TimePoint start = std::chrono::steady_clock::now();
  testing::Fault down = proxy.refuse();
  proxy.cut();
  std::string text;
  REQUIRE(client.run_until([&] {
    text = client.call(node).message;
    return text.find("refused") != std::string::npos;
  }));
  INFO(text);
  CHECK(text.find("still being looked up") != std::string::npos);
  down.heal();
  CHECK(client.run_until([&] { return client.call(node).status == 0; }));
  // The look-up takes three seconds.
  CHECK(std::chrono::steady_clock::now() - start < 2s + 10 * lateness.worst());
}

TEST_CASE("h2: the next address is not dialled for a cancelled call") {
  const TwoPeers<RawPeer> peers(Form::ipv4, answer_all);
  const std::string node = peers.address();
  TestClient client(h2, {node}, {.connect_timeout = 60s});
  const NewDescriptors opened;
  const core::CallId call = client.start(node);
  REQUIRE(client.run_until([&] { return opened.count() == 1; }));
  client.transport().cancel(call);
  // Real time: longer than the delay, in which nothing is to happen.
  (void)client.run_until([] { return false; }, 400ms);
  CHECK(peers.second().accepted() == 0);
  CHECK(client.replied(call));
  // The next call continues with the next address.
  CHECK(client.call(node).status == 0);
}

TEST_CASE("h2: closing a transport while two addresses are dialled closes both sockets") {
  const TwoPeers<SilentPeer> peers("127.0.0.1", 0);
  const std::string node = peers.address();
  // With the first loop of a process, libuv opens a pipe that it never closes.
  TestClient(h2, {}).close();
  const NewDescriptors opened;
  {
    TestClient client(h2, {node}, {.connect_timeout = 60s});
    const NewDescriptors dialled;
    client.start(node);
    client.watch(node);
    REQUIRE(client.run_until([&] { return dialled.count() == 2; }));
    client.close();
  }
  CHECK(all_closed(opened));
}

TEST_CASE("h2: removing a node while two addresses are dialled closes both sockets") {
  const TwoPeers<SilentPeer> peers("127.0.0.1", 0);
  const std::string node = peers.address();
  TestClient client(h2, {node}, {.connect_timeout = 60s});
  const NewDescriptors opened;
  const core::CallId call = client.start(node);
  REQUIRE(client.run_until([&] { return opened.count() == 2; }));
  client.transport().retain({});
  client.transport().cancel(call);
  CHECK(client.run_until([&] { return opened.count() == 0; }));
  CHECK(client.reply_of(call).sent == Sent::not_sent);
}

TEST_CASE("h2: addresses that are dialled do not hold the loop") {
  const TwoPeers<SilentPeer> peers("127.0.0.1", 0);
  const std::string node = peers.address();
  TestClient client(h2, {node}, {.connect_timeout = 60s});
  const NewDescriptors opened;
  client.start(node, {.timeout = 60s});
  REQUIRE(client.run_until([&] { return opened.count() == 2; }));
  CHECK(client.runs_out());
}

}  // namespace
}  // namespace norikv::test::h2_dial_test
