#include <atomic>
#include <chrono>
#include <string>
#include <utility>
#include <vector>

#include "support/catch.hpp"
#include "transport/frames.hpp"
#include "transport/raw_peer.hpp"
#include "transport/test_client.hpp"

// The extra connection for the replacement of a silent topology stream, with every transport.
namespace norikv::test::extra_connection_test {
namespace {

using namespace frames;
using namespace std::chrono_literals;

constexpr Duration silence = 100ms;

void send_view(RawConnection& connection) {
  connection.write_frame(headers, end_headers, connection.stream(),
                         header_block({{":status", "200"}, {"content-type", "application/grpc"}}));
  connection.write_frame(data, 0, connection.stream(), std::string(5, '\0'));
}

void serve_stream(RawConnection& connection) {
  if (!take_request(connection)) return;
  send_view(connection);
  connection.read_to_end();
}

/// A client whose first connection has a silent stream and a call without an answer. `later` serves all others.
struct BusyClient {
  explicit BusyClient(RawPeer::Script later)
      : peer(Form::ipv4,
             [this, later = std::move(later)](RawConnection& connection) {
               if (connections++ > 0) return later(connection);
               serve_usual(connection);
             }),
        client(each_kind(), {peer.address()}, {.silence = silence}) {
    stream = client.watch(peer.address());
    call = client.start(peer.address(), {.timeout = 60s, .method = wire::Method::get});
    REQUIRE(client.run_until([this] { return usual_requests >= 2; }));
  }

  /// It keeps sending, so that the transport does not suspect the connection.
  void serve_usual(RawConnection& connection) {
    connection.write_frame(settings, 0, 0);
    while (const std::optional<int> type = connection.read_frame()) {
      if (type == headers) ++usual_requests;
      if (type == headers && sends_views) send_view(connection);
      if (type == ping && connection.flags() != ack) connection.write_frame(ping, ack, 0, connection.payload());
      if (type == headers) connection.write_frame(settings, 0, 0);
    }
  }

  /// As the session does. That takes real time, because the transport measures the silence.
  void replace_silent_stream() {
    (void)client.run_until([] { return false; }, silence);
    client.transport().cancel(stream);
    stream = client.watch(peer.address());
  }

  [[nodiscard]] bool gets_view() {
    return client.run_until([this] { return !client.views.at(stream).empty(); });
  }

  std::atomic<int> connections{0};
  std::atomic<int> usual_requests{0};
  std::atomic<bool> sends_views{false};
  RawPeer peer;
  TestClient client;
  core::WatchId stream{};
  core::CallId call{};
};

TEST_CASE("a silent stream behind a call is replaced on an extra connection, which is closed with that stream") {
  BusyClient busy(serve_stream);
  busy.replace_silent_stream();
  REQUIRE(busy.gets_view());
  CHECK(busy.peer.accepted() == 2);
  CHECK(busy.client.transport().is_draining(busy.stream));
  busy.client.transport().cancel(busy.stream);
  CHECK(busy.client.run_until([&] { return busy.peer.finished() == 1; }));
  CHECK_FALSE(busy.client.replied(busy.call));
}

TEST_CASE("a stream gets an extra connection also behind cancelled calls, whose replies may still be sent") {
  BusyClient busy(serve_stream);
  // Their resets are sent one at a time, so some are still postponed on a busy machine too.
  std::vector calls{busy.call};
  while (calls.size() < 10) calls.push_back(busy.client.start(busy.peer.address(), {.method = wire::Method::get}));
  REQUIRE(busy.client.run_until([&] { return busy.usual_requests > std::ssize(calls); }));
  for (const core::CallId call : calls) busy.client.transport().cancel(call);
  for (const core::CallId call : calls) busy.client.reply_of(call);
  busy.replace_silent_stream();
  CHECK(busy.gets_view());
}

TEST_CASE("a stream whose extra connections fail gets its views on the usual one, and does not end") {
  BusyClient busy([](RawConnection& connection) { connection.reset(); });
  busy.sends_views = true;
  busy.replace_silent_stream();
  REQUIRE(busy.gets_view());
  CHECK(busy.peer.accepted() >= 3);
  CHECK_FALSE(busy.client.ended(busy.stream));
  CHECK_FALSE(busy.client.transport().is_draining(busy.stream));
}

TEST_CASE("an extra connection that falls silent is checked, reset and replaced") {
  std::atomic<int> extras{0};
  std::atomic<bool> reset{false};
  BusyClient busy([&](RawConnection& connection) {
    const int number = ++extras;
    if (number == 2) return answer_all(connection);  // shows that the peer is not frozen
    if (number > 2) return serve_stream(connection);
    if (take_request(connection)) reset = connection.wait_for_reset(15s);
  });
  busy.replace_silent_stream();
  CHECK(busy.gets_view());
  CHECK(busy.client.run_until([&] { return reset.load(); }));
  CHECK_FALSE(busy.client.ended(busy.stream));
}

TEST_CASE("a stream gets no extra connection to a peer that has not answered the check of the usual one") {
  std::atomic<int> connections{0};
  RawPeer frozen(Form::ipv4, [&](RawConnection& connection) {
    if (connections++ == 0) connection.write_frame(settings, 0, 0);
    connection.read_to_end();
  });
  // The long timeout keeps the transport waiting for its first replacement of the connection.
  TestClient client(each_kind(), {frozen.address()}, {.connect_timeout = 3s, .silence = silence});
  const core::WatchId stream = client.watch(frozen.address());
  client.start(frozen.address(), {.timeout = 60s});
  REQUIRE(client.run_until([&] { return frozen.accepted() == 2; }));
  client.transport().cancel(stream);
  client.watch(frozen.address());
  // This takes real time, because only waiting shows that no connection comes.
  CHECK_FALSE(client.run_until([&] { return frozen.accepted() > 2 && frozen.finished() == 0; }, 300ms));
}

// With its stream on an extra connection, nothing else makes the client check the usual one.
TEST_CASE("a peer that freezes while it sends the replies to cancelled calls is checked") {
  constexpr int count = 10;
  std::atomic<int> requests{0};
  std::atomic<RawConnection*> usual{nullptr};
  RawPeer peer(Form::ipv4, [&](RawConnection& connection) {
    if (RawConnection* none = nullptr; usual.compare_exchange_strong(none, &connection))
      connection.write_frame(settings, 0, 0);
    while (connection.read_until_frame(headers)) ++requests;
  });
  TestClient client(each_kind(), {peer.address()});
  std::vector<core::CallId> calls(count);
  for (core::CallId& call : calls) call = client.start(peer.address(), {.timeout = 60s, .method = wire::Method::get});
  REQUIRE(client.run_until([&] { return requests >= count; }));
  for (const core::CallId call : calls) client.transport().cancel(call);
  // This takes real time, because the last data must come well after the requests, and before the first check.
  (void)client.run_until([] { return false; }, 300ms);
  usual.load()->write_frame(settings, 0, 0);
  CHECK(client.run_until([&] { return peer.accepted() > 1; }));
}

TEST_CASE("a transport closes while a stream waits for its extra connection") {
  BusyClient busy([](RawConnection& connection) { connection.read_to_end(); });
  busy.replace_silent_stream();
  REQUIRE(busy.client.run_until([&] { return busy.peer.accepted() > 1; }));
  busy.client.close();
  CHECK(busy.client.ended(busy.stream));
}

}  // namespace
}  // namespace norikv::test::extra_connection_test
