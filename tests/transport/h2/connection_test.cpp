#include <sys/wait.h>
#include <unistd.h>

#include <algorithm>
#include <atomic>
#include <chrono>
#include <csignal>
#include <ctime>
#include <string>
#include <string_view>
#include <thread>
#include <utility>

#include "support/catch.hpp"
#include "support/certificates.hpp"
#include "support/lateness.hpp"
#include "support/patience.hpp"
#include "support/system_calls.hpp"
#include "transport/frames.hpp"
#include "transport/h2/h2_transport.hpp"
#include "transport/names.hpp"
#include "transport/raw_peer.hpp"
#include "transport/scripted_server.hpp"
#include "transport/test_client.hpp"

// The h2 transport against peer behaviour that a gRPC server can't simulate.
namespace norikv::test::h2_connection_test {
namespace {

using namespace frames;
using namespace std::chrono_literals;
using core::Sent;

constexpr int cancelled = 1;
constexpr int internal = 13;
constexpr int unavailable = 14;

// The client's flow-control windows: per stream (in its SETTINGS) and per connection (before its first request).
constexpr std::size_t stream_window = 4 * 1024 * 1024;
constexpr std::size_t connection_window = 16 * 1024 * 1024;

const TransportKind h2{"h2", &transport::make_h2_transport};

std::string number(unsigned value) {
  return {static_cast<char>(value >> 24), static_cast<char>(value >> 16), static_cast<char>(value >> 8),
          static_cast<char>(value)};
}
std::string max_streams(unsigned count) { return std::string("\0\3", 2) + number(count); }
std::string last_stream(unsigned id) { return number(id) + number(0); }

const std::string answer_headers = header_block({{":status", "200"}, {"content-type", "application/grpc"}});

TEST_CASE("h2: calls beyond the streams that the peer allows wait for their turn, and all are answered") {
  RawPeer peer(Form::ipv4, [](RawConnection& connection) {
    connection.write_frame(settings, 0, 0, max_streams(2));
    unsigned open = 0;
    while (connection.read_until_frame(data)) {
      // Two at a time: answered when the second one is there, or the last one.
      if (++open == 2 || connection.stream() == 9) {
        if (open == 2) answer_ok(connection, connection.stream() - 2);
        answer_ok(connection, connection.stream());
        open = 0;
      }
    }
  });
  TestClient client(h2, {peer.address()});
  std::vector<core::CallId> calls;
  for (int i = 0; i < 5; ++i) calls.push_back(client.start(peer.address()));
  for (const core::CallId id : calls) CHECK(client.reply_of(id).status == 0);
  CHECK(peer.accepted() == 1);
}

TEST_CASE("h2: a peer may lower and raise its stream limit") {
  SECTION("from the beginning") {
    RawPeer peer(Form::ipv4, [](RawConnection& connection) {
      connection.write_frame(settings, 0, 0, max_streams(0));
      if (!connection.read_until_frame(settings)) return;
      std::this_thread::sleep_for(20ms);  // a call waits by then
      connection.write_frame(settings, 0, 0, max_streams(100));
      while (connection.read_until_frame(data)) answer_ok(connection, connection.stream());
    });
    TestClient client(h2, {peer.address()});
    CHECK(client.reply_of(client.start(peer.address())).status == 0);
  }
  SECTION("under load") {
    std::atomic<bool> lowered{false};
    RawPeer peer(Form::ipv4, [&](RawConnection& connection) {
      connection.write_frame(settings, 0, 0, max_streams(100));
      for (int open = 0; open < 3; ++open) {
        if (!connection.read_until_frame(data)) return;
      }
      connection.write_frame(settings, 0, 0, max_streams(2));
      connection.write_frame(ping, 0, 0, "12345678");
      if (!connection.read_until_frame(ping)) return;
      lowered = true;
      std::this_thread::sleep_for(20ms);  // more calls wait by then
      for (unsigned stream = 1; stream < 7; stream += 2) answer_ok(connection, stream);
      while (connection.read_until_frame(data)) answer_ok(connection, connection.stream());
    });
    TestClient client(h2, {peer.address()});
    std::vector<core::CallId> calls;
    for (int i = 0; i < 3; ++i) calls.push_back(client.start(peer.address()));
    REQUIRE(client.run_until([&] { return lowered.load(); }));
    for (int i = 0; i < 12; ++i) calls.push_back(client.start(peer.address()));
    for (const core::CallId id : calls) CHECK(client.reply_of(id).status == 0);
  }
}

TEST_CASE("h2: a peer that allows no streams and sends GOAWAY at once is not dialled all the time") {
  RawPeer peer(Form::ipv4, [](RawConnection& connection) {
    connection.write_frame(settings, 0, 0, max_streams(0));
    connection.write_frame(goaway, 0, 0, last_stream(0));
  });
  TestClient client(h2, {peer.address()});
  const core::Reply reply = client.reply_of(client.start(peer.address()));
  CHECK(reply.status == unavailable);
  CHECK(reply.sent == Sent::not_sent);
  CHECK(peer.accepted() <= 2);
}

TEST_CASE("h2: the error includes the reason in the peer's GOAWAY") {
  RawPeer peer(Form::ipv4, [](RawConnection& connection) {
    connection.write_frame(settings, 0, 0);
    if (!connection.read_until_frame(data)) return;
    connection.write_frame(goaway, 0, 0, number(connection.stream()) + number(0xb) + "too_many_pings");
  });
  TestClient client(h2, {peer.address()});
  const core::Reply reply = client.reply_of(client.start(peer.address()));
  INFO(reply.message);
  CHECK(reply.message.find("ENHANCE_YOUR_CALM, too_many_pings") != std::string::npos);
}

// Without the client's own limit, this block stalls the loop for most of a second, and larger ones for longer.
TEST_CASE("h2: headers that decompress beyond the limit fail only their call") {
  RawPeer peer(Form::ipv4, [](RawConnection& connection) {
    connection.write_frame(settings, 0, 0);
    // A long field that enters the HPACK table, then one byte for each repetition.
    const std::string text(3000, '%');
    const auto length = [](std::size_t size) {  // of a string literal, RFC 7541, section 5.1
      std::string bytes(1, '\x7f');
      for (size -= 127; size >= 128; size /= 128) bytes += static_cast<char>(size % 128 + 128);
      return bytes + static_cast<char>(size);
    };
    std::string block = "\x88";  // :status 200
    block += std::string("\x40\x0c") + "grpc-message" + length(text.size()) + text;
    block.append(100'000, '\xbe');  // more would exceed nghttp2's limit of frames per block
    for (int answers = 0; answers < 2; ++answers) {
      if (!connection.read_until_frame(data)) return;
      connection.write_frame(headers, 0, connection.stream(), std::string_view(block).substr(0, 16'384));
      for (std::size_t at = 16'384; at < block.size(); at += 16'384) {
        const bool last = at + 16'384 >= block.size();
        connection.write_frame(continuation, last ? end_headers : 0, connection.stream(),
                               std::string_view(block).substr(at, 16'384));
      }
    }
    while (connection.read_until_frame(data)) answer_ok(connection, connection.stream());
  });
  TestClient client(h2, {peer.address()});
  CHECK(client.reply_of(client.start(peer.address())).status == 8);
  const core::StreamEnd end = client.end_of(client.watch(peer.address()));
  CHECK(end.status == 8);
  CHECK(end.message.find("256 KiB") != std::string::npos);
  CHECK(client.reply_of(client.start(peer.address())).status == 0);
  CHECK(peer.accepted() == 1);
}

TEST_CASE("h2: a call that waits for a stream and is cancelled was not sent") {
  RawPeer peer(Form::ipv4, [](RawConnection& connection) {
    connection.write_frame(settings, 0, 0, max_streams(1));
    connection.read_to_end();
  });
  TestClient client(h2, {peer.address()});
  const core::CallId first = client.start(peer.address());
  const core::CallId second = client.start(peer.address());
  REQUIRE(client.run_until([&] { return peer.accepted() == 1; }));
  for (int i = 0; i < 10; ++i) client.turn();
  client.transport().cancel(second);
  CHECK(client.reply_of(second).sent == Sent::not_sent);
  CHECK_FALSE(client.replied(first));
}

TEST_CASE("h2: after GOAWAY new calls get a new connection, and those under way end on the old one") {
  std::atomic<int> connections{0};
  RawPeer peer(Form::ipv4, [&](RawConnection& connection) {
    const bool first = connections++ == 0;
    connection.write_frame(settings, 0, 0);
    if (!connection.read_until_frame(data)) return;
    const unsigned stream = connection.stream();
    if (!first) {
      answer_ok(connection, stream);
      connection.read_to_end();
      return;
    }
    connection.write_frame(goaway, 0, 0, last_stream(stream));
    // The acknowledgement of this PING shows that the client has processed the GOAWAY.
    connection.write_frame(ping, 0, 0, "12345678");
    if (!connection.read_until_frame(ping)) return;
    answer_ok(connection, stream);
    connection.read_to_end();
  });
  TestClient client(h2, {peer.address()});
  CHECK(client.call(peer.address()).status == 0);
  CHECK(client.call(peer.address()).status == 0);
  CHECK(peer.accepted() == 2);
  CHECK(client.run_until([&] { return peer.finished() >= 1; }));  // the old one is given back
}

TEST_CASE("h2: GOAWAY fails the calls above its last stream as unprocessed, and the others are answered") {
  RawPeer peer(Form::ipv4, [](RawConnection& connection) {
    connection.write_frame(settings, 0, 0);
    for (int i = 0; i < 3; ++i) {
      if (!connection.read_until_frame(data)) return;
    }
    connection.write_frame(goaway, 0, 0, last_stream(3));
    answer_ok(connection, 1);
    answer_ok(connection, 3);
    connection.read_to_end();
  });
  TestClient client(h2, {peer.address()});
  std::vector<core::CallId> calls;
  for (int i = 0; i < 3; ++i) calls.push_back(client.start(peer.address()));
  CHECK(client.reply_of(calls[0]).status == 0);
  CHECK(client.reply_of(calls[1]).status == 0);
  const core::Reply refused = client.reply_of(calls[2]);
  CHECK(refused.status == unavailable);
  CHECK(refused.sent == Sent::refused_unprocessed);
}

TEST_CASE("h2: a call that is not written yet when the peer sends GOAWAY and closes is unprocessed") {
  std::atomic<bool> receiving{false};
  std::atomic<bool> queued{false};
  RawPeer peer(Form::ipv4, [&](RawConnection& connection) {
    constexpr unsigned window = 1U << 30;
    connection.write_frame(settings, 0, 0, std::string("\0\4", 2) + number(window));
    connection.write_frame(window_update, 0, 0, number(window));
    receiving = connection.read_until_frame(data);
    for (int tries = 0; tries < 10'000 && !queued; ++tries) std::this_thread::sleep_for(1ms);
    connection.write_frame(goaway, 0, 0, last_stream(1));
    connection.end_writing();
    for (int tries = 0; tries < 10'000 && queued; ++tries) std::this_thread::sleep_for(1ms);
  });
  TestClient client(h2, {peer.address()});
  // The first call fills the socket, so the second one stays in the session's queue.
  const core::CallId taken = client.start(peer.address(), {.body = std::string(32 * 1024 * 1024, 'x')});
  REQUIRE(client.run_until([&] { return receiving.load(); }));
  for (int i = 0; i < 50; ++i) client.turn();
  const core::CallId unwritten = client.start(peer.address());
  queued = true;
  const core::Reply refused = client.reply_of(unwritten);
  const core::Reply lost = client.reply_of(taken);
  queued = false;
  CHECK(refused.sent == Sent::refused_unprocessed);
  CHECK(refused.incident == core::Incident::goaway);
  CHECK(lost.sent == Sent::unknown);
  CHECK(lost.incident == core::Incident::none);
}

TEST_CASE("h2: calls that wait for a stream when GOAWAY comes are sent on the next connection") {
  RawPeer peer(Form::ipv4, [](RawConnection& connection) {
    connection.write_frame(settings, 0, 0, max_streams(1));
    if (!connection.read_until_frame(data)) return;
    connection.write_frame(goaway, 0, 0, last_stream(1));
    answer_ok(connection, 1);
    connection.read_to_end();
  });
  TestClient client(h2, {peer.address()});
  std::vector<core::CallId> calls;
  for (int i = 0; i < 4; ++i) calls.push_back(client.start(peer.address()));
  for (const core::CallId id : calls) CHECK(client.reply_of(id).status == 0);
  CHECK(peer.accepted() == 4);
}

TEST_CASE("h2: a half-close by the peer counts as a lost connection") {
  RawPeer peer(Form::ipv4, [](RawConnection& connection) {
    (void)take_request(connection);
    connection.end_writing();
    connection.read_to_end();
  });
  TestClient client(h2, {peer.address()});
  const core::Reply reply = client.call(peer.address());
  CHECK(reply.status == unavailable);
  CHECK(reply.sent == Sent::unknown);
  CHECK(client.run_until([&] { return peer.finished() == 1; }));
}

TEST_CASE("h2: an answer in front of the end of the connection is not lost") {
  RawPeer peer(Form::ipv4, [](RawConnection& connection) {
    (void)take_request(connection);
    answer_ok(connection, 1);
  });
  TestClient client(h2, {peer.address()});
  for (int i = 1; i <= 5; ++i) {
    CHECK(client.call(peer.address()).status == 0);
    // The next call must not meet the old connection.
    REQUIRE(client.run_until([&] { return peer.finished() == i; }));
    client.turn();
  }
}

TEST_CASE("h2: an answer that is padded, in CONTINUATION frames and with an interim answer in front is read") {
  RawPeer peer(Form::ipv4, [](RawConnection& connection) {
    (void)take_request(connection);
    connection.write_frame(headers, end_headers, 1, header_block({{":status", "103"}, {"link", "x"}}));
    const std::string block = '\x09' + answer_headers + std::string(9, '\0');
    connection.write_frame(headers, end_headers | padded, 1, block);
    connection.write_frame(data, padded, 1, std::string("\3\0\0\0\0\1", 6) + "x" + std::string(3, '\0'));
    connection.write_frame(data, padded, 1, std::string("\0", 1));
    const std::string trailers = header_block({{"leader-hint", "1.2.3.4:5"}, {"grpc-status", "0"}});
    connection.write_frame(headers, end_stream, 1, trailers.substr(0, 5));
    // Some versions of nghttp2 refuse more than eight CONTINUATION frames. These three begin inside a name or a value.
    connection.write_frame(continuation, 0, 1, trailers.substr(5, 1));
    connection.write_frame(continuation, 0, 1, trailers.substr(6, 12));
    connection.write_frame(continuation, end_headers, 1, trailers.substr(18));
    connection.read_to_end();
  });
  TestClient client(h2, {peer.address()});
  const core::Reply reply = client.call(peer.address());
  INFO(reply.message);
  CHECK(reply.status == 0);
  CHECK(reply.body == "x");
}

TEST_CASE("h2: answers that break the rules cost the call or the connection, never more") {
  const auto [type, flags, stream, payload] = GENERATE(table<int, int, unsigned, std::string>(
      {{data, 0, 1, std::string(5, '\0')},                              // DATA in front of the headers
       {headers, end_headers | end_stream, 1, "\xff\xff\xff\xff\xff"},  // invalid HPACK
       {headers, end_headers, 2, answer_headers},                       // a stream of the server
       {headers, end_headers, 99, answer_headers},                      // one that was never opened
       {settings, 0, 1, ""},                                            // SETTINGS in a stream
       {settings, 0, 0, "abc"},                                         // SETTINGS of an invalid size
       {5, end_headers, 1, number(2) + answer_headers},                 // PUSH_PROMISE
       {8, 0, 0, number(0)},                                            // WINDOW_UPDATE of zero
       {continuation, end_headers, 1, answer_headers}}));
  RawPeer peer(Form::ipv4, [&, type = type, flags = flags, stream = stream, payload = payload](auto& connection) {
    (void)take_request(connection);
    if (connection.stream() == 1) connection.write_frame(type, flags, stream, payload);
    connection.read_to_end();
  });
  TestClient client(h2, {peer.address()});
  const core::Reply reply = client.call(peer.address(), {.timeout = 2s});
  CHECK(reply.status != 0);
  CHECK(reply.sent == Sent::unknown);
}

TEST_CASE("h2: a stream that is reset has the status that belongs to the code") {
  const auto [code, status] = GENERATE(table<unsigned, int>({{2, internal}, {8, cancelled}, {11, 8}, {12, 7}}));
  RawPeer peer(Form::ipv4, [code = code](RawConnection& connection) {
    (void)take_request(connection);
    connection.write_frame(rst_stream, 0, 1, number(code));
    connection.read_to_end();
  });
  TestClient client(h2, {peer.address()});
  const core::Reply reply = client.call(peer.address());
  CHECK(reply.status == status);
  CHECK(reply.sent == Sent::unknown);
}

TEST_CASE("h2: an answer that is not gRPC's is no success") {
  RawPeer peer(Form::ipv4, [](RawConnection& connection) {
    (void)take_request(connection);
    connection.write_frame(headers, end_headers, 1, header_block({{":status", "200"}, {"content-type", "text/html"}}));
    connection.write_frame(data, end_stream, 1, "<html>");
    connection.read_to_end();
  });
  TestClient client(h2, {peer.address()});
  CHECK(client.call(peer.address()).status == unavailable);
}

unsigned number_at(const std::string& bytes, std::size_t at) {
  unsigned value = 0;
  for (std::size_t i = 0; i < 4; ++i) value = value << 8 | static_cast<unsigned char>(bytes.at(at + i));
  return value;
}

// Sends ClusterViews of 40,000 nodes back to back, as fast as flow control allows.
class Flood {
 public:
  Flood(RawConnection& connection, std::size_t views) : connection_(connection), views_(views) {
    std::string view;
    for (int i = 0; i < 40'000; ++i) view += std::string{"\x12\x03\x0a\x01n", 5};
    message_ = std::string("\0", 1) + number(static_cast<unsigned>(view.size())) + view;
  }
  [[nodiscard]] static std::size_t view_size() { return 5 + 40'000 * 5; }

  void run(std::atomic<std::size_t>& sent) {
    connection_.write_frame(settings, 0, 0);
    if (!connection_.read_until_frame(data)) return;
    connection_.write_frame(settings, ack, 0);
    connection_.write_frame(headers, end_headers, 1, answer_headers);
    for (std::size_t view = 0; view < views_; ++view) {
      for (std::size_t at = 0; at < message_.size(); at += largest_frame) {
        const std::string_view piece = std::string_view(message_).substr(at, largest_frame);
        while (stream_window_ < piece.size() || connection_window_ < piece.size()) {
          if (!read_window()) return;
        }
        stream_window_ -= piece.size();
        connection_window_ -= piece.size();
        sent += piece.size();
        connection_.write_frame(data, 0, 1, piece);
      }
    }
    connection_.read_to_end();
  }

 private:
  static constexpr std::size_t largest_frame = 16'384;

  bool read_window() {
    if (!connection_.read_until_frame(window_update)) return false;
    (connection_.stream() == 0 ? connection_window_ : stream_window_) += number_at(connection_.payload(), 0);
    return true;
  }

  RawConnection& connection_;
  const std::size_t views_;
  std::string message_;
  std::size_t stream_window_ = stream_window;
  std::size_t connection_window_ = connection_window;
};

// If the window were released on receipt, tens of megabytes would be buffered.
TEST_CASE("h2: of views that come faster than they are decoded no more than a window waits") {
  constexpr std::size_t views = 150;  // 30 MB
  std::atomic<std::size_t> sent{0};
  RawPeer peer(Form::ipv4, [&](RawConnection& connection) { Flood(connection, views).run(sent); });
  TestClient client(h2, {peer.address()});
  core::WatchId id{};
  std::size_t told = 0;
  std::size_t max_waiting = 0;
  client.on_anything = [&] {
    max_waiting = std::max(max_waiting, sent - told * Flood::view_size());
    ++told;
    client.views.at(id).clear();
  };
  id = client.watch(peer.address());
  REQUIRE(client.run_until([&] { return told == views; }, 60s * static_cast<int>(patience())));
  // One window, plus the view that is being decoded.
  CHECK(max_waiting <= stream_window + Flood::view_size());
}

TEST_CASE("h2: while views flood in, calls on the same connection are answered") {
  RawPeer peer(Form::ipv4, [](RawConnection& connection) {
    connection.write_frame(settings, 0, 0);
    if (!connection.read_until_frame(data)) return;
    connection.write_frame(headers, end_headers, 1, answer_headers);
    connection.write_frame(settings, ack, 0);
    // Fills the window with as many empty views as fit.
    const std::string frame(16'384 / 5 * 5, '\0');
    for (std::size_t left = stream_window; left >= frame.size(); left -= frame.size())
      connection.write_frame(data, 0, 1, frame);
    if (connection.read_until_frame(data)) answer_ok(connection, connection.stream());
    connection.read_to_end();
  });
  TestClient client(h2, {peer.address()});
  core::WatchId id{};
  std::size_t views = 0;
  client.on_anything = [&] {
    views += client.views.at(id).size();
    client.views.at(id).clear();
  };
  id = client.watch(peer.address());
  REQUIRE(client.run_until([&] { return views > 0; }));
  CHECK(client.call(peer.address()).status == 0);
}

TEST_CASE("h2: a topology stream that ends amid a message ends with INTERNAL, behind its views") {
  RawPeer peer(Form::ipv4, [](RawConnection& connection) {
    (void)take_request(connection);
    connection.write_frame(headers, end_headers, 1, answer_headers);
    connection.write_frame(data, 0, 1, std::string("\0\0\0\0\2\x08\x07\0\0\0\0\2\x08", 13));
    connection.write_frame(headers, end_headers | end_stream, 1, header_block({{"grpc-status", "0"}}));
    connection.read_to_end();
  });
  TestClient client(h2, {peer.address()});
  const core::WatchId id = client.watch(peer.address());
  CHECK(client.end_of(id).status == internal);
  REQUIRE(client.views.at(id).size() == 1);
  CHECK(client.views.at(id).front().epoch == 7);
}

TEST_CASE("h2: a PING that stays unanswered ends the connection, and one that is answered does not") {
  const bool answers = GENERATE(false, true);
  RawPeer peer(Form::ipv4, [answers](RawConnection& connection) {
    (void)take_request(connection);
    for (int pings = 0; connection.read_until_frame(ping); ++pings) {
      if (answers) connection.write_frame(ping, ack, 0, connection.payload());
      if (pings == 5) answer_ok(connection, 1);
    }
  });
  TestClient client(h2, {peer.address()}, {.keepalive = 20ms, .keepalive_timeout = 200ms});
  const core::Reply reply = client.call(peer.address());
  CHECK(reply.status == (answers ? 0 : unavailable));
  if (!answers) CHECK(reply.sent == Sent::unknown);
}

TEST_CASE("h2: an idle connection sends the next PING one interval after any answer to the last one") {
  const bool acknowledges = GENERATE(true, false);
  const Duration keepalive = GENERATE(as<Duration>{}, 5ms, 1ns);
  CAPTURE(acknowledges, keepalive);
  std::atomic<int> pings{0};
  RawPeer peer(Form::ipv4, [&](RawConnection& connection) {
    connection.write_frame(settings, 0, 0);
    while (const auto frame = connection.read_frame()) {
      if (*frame == data) answer_ok(connection, connection.stream());
      if (*frame != ping) continue;
      ++pings;
      // Neither frame gives the client anything to write or to deliver, which would set its timer again.
      if (acknowledges) {
        connection.write_frame(ping, ack, 0, connection.payload());
      } else {
        connection.write_frame(window_update, 0, 0, number(1));
      }
    }
  });
  constexpr int expected_pings = 50;
  const TimePoint start = std::chrono::steady_clock::now();
  TestClient client(h2, {peer.address()}, {.keepalive = keepalive, .keepalive_timeout = 10min});
  REQUIRE(client.call(peer.address()).status == 0);
  REQUIRE(client.run_until([&] { return pings >= expected_pings; }));
  const Duration interval = std::max<Duration>(keepalive, 1ms);
  CHECK(std::chrono::steady_clock::now() - start >= expected_pings * interval);
  CHECK(peer.accepted() == 1);
}

TEST_CASE("h2: the answer to a PING that came while the loop was blocked counts") {
  std::atomic<int> requests{0};
  std::atomic<int> pings{0};
  RawPeer peer(Form::ipv4, [&](RawConnection& connection) {
    connection.write_frame(settings, 0, 0);
    while (requests < 3) {
      const auto frame = connection.read_frame();
      if (!frame) return;
      if (*frame == data) ++requests;
      if (*frame == ping) connection.write_frame(ping, ack, 0, connection.payload());
    }
    while (connection.read_until_frame(ping)) {
      if (pings == 0) std::this_thread::sleep_for(35ms);  // the loop is blocked by then
      connection.write_frame(ping, ack, 0, connection.payload());
      if (++pings == 4) answer_ok(connection, 1);
    }
  });
  TestClient client(h2, {peer.address()}, {.keepalive = 20ms, .keepalive_timeout = 150ms});
  // The first callback blocks the loop beyond the PING's timeout; later ones block it briefly.
  bool first = true;
  client.on_anything = [&] { std::this_thread::sleep_for(std::exchange(first, false) ? 300ms : 3ms); };
  const core::CallId call = client.start(peer.address());
  // The first call opens the connection, which can take longer than the short timeouts on a busy machine.
  REQUIRE(client.run_until([&] { return requests == 1; }));
  const core::CallId soon = client.start(peer.address(), {.timeout = 40ms});
  const core::CallId later = client.start(peer.address(), {.timeout = 100ms});
  CHECK(client.reply_of(call).status == 0);
  CHECK(client.reply_of(soon).status != 0);
  CHECK(client.reply_of(later).status != 0);
}

TEST_CASE("h2: a PING is sent before a callback can block the loop") {
  std::atomic<int> requests{0};
  std::atomic<bool> was_blocked{false};
  RawPeer peer(Form::ipv4, [&](RawConnection& connection) {
    connection.write_frame(settings, 0, 0);
    while (const auto frame = connection.read_frame()) {
      if (*frame == data) ++requests;
      if (*frame != ping) continue;
      connection.write_frame(ping, ack, 0, connection.payload());
      if (was_blocked.exchange(false)) answer_ok(connection, 1);
    }
  });
  constexpr Duration keepalive = 100ms, keepalive_timeout = 500ms;
  TestClient client(h2, {peer.address()}, {.keepalive = keepalive, .keepalive_timeout = keepalive_timeout});
  const core::CallId call = client.start(peer.address());
  REQUIRE(client.run_until([&] { return requests == 1; }));

  // The PING and the timeout of a second call become due in the same turn, and that call's callback blocks.
  client.on_anything = [&] {
    if (client.replied(call)) return;
    std::this_thread::sleep_for(keepalive_timeout);
    was_blocked = true;
  };
  const core::CallId blocking = client.start(peer.address(), {.timeout = keepalive});
  client.turn();
  std::this_thread::sleep_for(2 * keepalive);
  const core::Reply reply = client.reply_of(call);
  INFO(reply.message);
  CHECK(reply.status == 0);
  CHECK(client.replied(blocking));
}

#ifdef __linux__
TEST_CASE("h2: a connection that fails while a PING is written ends its call, and is replaced") {
  const bool is_draining = GENERATE(false, true);
  CAPTURE(is_draining);
  std::atomic<int> connections{0};
  RawPeer peer(Form::unix_path, [&](RawConnection& connection) {
    if (++connections > 1) return answer_all(connection);
    connection.write_frame(settings, 0, 0);
    // On a busy machine, a PING can come before the request.
    for (auto frame = connection.read_frame(); frame && *frame != data; frame = connection.read_frame()) {
      if (*frame == ping) connection.write_frame(ping, ack, 0, connection.payload());
    }
    if (!connection.read_until_frame(ping)) return;
    // After this PING the client has nothing to write but the next one.
    connection.end_reading();
    connection.write_together([&] {
      connection.write_frame(ping, ack, 0, connection.payload());
      if (is_draining) connection.write_frame(goaway, 0, 0, last_stream(1));
    });
    static_cast<void>(connection.wait_for_reset(10s));
  });
  TestClient client(h2, {peer.address()}, {.keepalive = 20ms});
  const core::Reply reply = client.call(peer.address());
  CHECK(reply.status == unavailable);
  CHECK(reply.sent == Sent::unknown);
  CHECK(reply.message.find("reset") != std::string::npos);
  CHECK(client.call(peer.address()).status == 0);
}
#endif

TEST_CASE("h2: in the pause after a failed attempt calls fail at once, with its reason, and nothing is dialled") {
  RawPeer peer(Form::ipv4, [](RawConnection&) {});
  TestClient client(h2, {peer.address()}, {.reconnect = {.base = 60s, .cap = 60s}});
  REQUIRE(client.call(peer.address()).sent == Sent::not_sent);
  for (int i = 0; i < 10; ++i) {
    const core::Reply reply = client.call(peer.address());
    CHECK(reply.status == unavailable);
    CHECK(reply.message.find(peer.address()) != std::string::npos);
  }
  CHECK(peer.accepted() == 1);
}

// Without MSG_NOSIGNAL, SIGPIPE would kill the process.
TEST_CASE("h2: a peer that resets the connection amid our writing raises no signal") {
  struct sigaction before {};
  struct sigaction standard {};
  standard.sa_handler = SIG_DFL;
  sigaction(SIGPIPE, &standard, &before);
  RawPeer peer(Form::ipv4, [](RawConnection& connection) {
    connection.write_frame(settings, 0, 0);
    connection.read_until_frame(headers);
    connection.write_frame(8, 0, 0, number(0x7fff0000 - 65535));  // room for everything
    connection.write_frame(8, 0, 1, number(0x7fff0000 - 65535));
    connection.reset();
  });
  for (int round = 0; round < 20; ++round) {
    TestClient client(h2, {peer.address()}, {.reconnect = {.base = 1ms, .cap = 1ms}});
    const core::CallId id = client.start(peer.address(), {.body = std::string(20'000'000, 'x')});
    CHECK(client.reply_of(id).status == unavailable);
  }
  sigaction(SIGPIPE, &before, nullptr);
}

TEST_CASE("h2: the cost of a timeout does not grow while a peer stops reading, and queued calls succeed later") {
  std::atomic<bool> reads{false};
  RawPeer peer(Form::ipv4, [&](RawConnection& connection) {
    connection.write_frame(settings, 0, 0, std::string("\0\4", 2) + number(64 * 1024 * 1024));  // for each stream
    connection.write_frame(window_update, 0, 0, number(256 * 1024 * 1024));
    for (int tries = 0; tries < 60'000 && !reads; ++tries) {
      std::this_thread::sleep_for(1ms);
      if (tries % 100 == 0) connection.write_frame(window_update, 0, 0, number(1));  // or it would be replaced
    }
    while (connection.read_until_frame(data)) {
      if (connection.payload().size() < 1000) answer_ok(connection, connection.stream());
    }
  });
  TestClient client(h2, {peer.address()});
  // More than the socket buffers hold, so that all later requests find the socket full.
  const core::CallId large = client.start(peer.address(), {.body = std::string(32 * 1024 * 1024, 'x'), .timeout = 60s});
  REQUIRE(client.run_until([&] { return peer.accepted() == 1; }));
  static_cast<void>(client.run_until([] { return false; }, 50ms));
  const auto time_out = [&](int count) {
    const auto processor_time = [] {
      timespec time{};
      clock_gettime(CLOCK_THREAD_CPUTIME_ID, &time);
      return std::chrono::seconds(time.tv_sec) + std::chrono::nanoseconds(time.tv_nsec);
    };
    const auto before = processor_time();
    for (int i = 0; i < count; i += 100) {
      std::vector<core::CallId> calls;
      for (int each = 0; each < 100; ++each) calls.push_back(client.start(peer.address(), {.timeout = 1ms}));
      for (const core::CallId id : calls) REQUIRE(client.reply_of(id).status != 0);
    }
    return processor_time() - before;
  };
  time_out(1000);
  const auto first = time_out(5000);
  time_out(20000);
  const auto last = time_out(5000);
  INFO(first.count() << " ns, then " << last.count() << " ns");
  CHECK(last < 3 * first + 100ms);
  std::vector<core::CallId> waiting;
  for (int i = 0; i < 1500; ++i) waiting.push_back(client.start(peer.address(), {.timeout = 60s}));
  reads = true;
  for (const core::CallId id : waiting) REQUIRE(client.reply_of(id).status == 0);
  CHECK_FALSE(client.replied(large));
  CHECK(peer.accepted() == 1);
}

TEST_CASE("h2: the peer sees the end of a connection although a child of a fork lives on") {
  std::atomic<bool> ended{false};
  RawPeer peer(Form::ipv4, [&](RawConnection& connection) {
    if (take_request(connection)) answer_ok(connection, connection.stream());
    connection.read_to_end();
    ended = true;
  });
  TestClient client(h2, {peer.address()});
  REQUIRE(client.call(peer.address()).status == 0);
  int until[2];
  checked("pipe", pipe(until));
  const pid_t child = checked("fork", fork());
  if (child == 0) {
    close(until[1]);
    char none = 0;
    _exit(static_cast<int>(read(until[0], &none, 1)));
  }
  client.close();
  for (int tries = 0; tries < 2000 && !ended; ++tries) std::this_thread::sleep_for(1ms);
  CHECK(ended);
  close(until[0]);
  close(until[1]);
  int status = 0;
  CHECK(waitpid(child, &status, 0) == child);
}

TEST_CASE("h2: a transport closes during a look-up, whenever that ends") {
  for (int turns = 0; turns < 20; ++turns) {
    TestClient client(h2, {"localhost:1", "no-such-name.invalid:1"});
    client.start("localhost:1");
    client.start("no-such-name.invalid:1");
    for (int turn = 0; turn < turns; ++turn) client.turn();
    client.close();
  }
}

TEST_CASE("h2: a transport closes during a TLS handshake") {
  RawPeer mute(Form::ipv4, [](RawConnection& connection) { connection.read_to_end(); });
  for (int turns = 0; turns < 20; ++turns) {
    TestClient client(h2, {mute.address()}, {}, core::TlsMaterial{.ca = certificates().ca});
    client.start(mute.address());
    client.watch(mute.address());
    for (int turn = 0; turn < turns; ++turn) client.turn();
    client.close();
  }
}

TEST_CASE("h2: a transport closes with a request that is half written") {
  constexpr std::size_t size = 30'000'000;  // far more than the sockets hold
  std::atomic<int> begun{0}, closed{0}, cut_short{0};
  RawPeer peer(Form::ipv4, [&](RawConnection& connection) {
    connection.write_frame(settings, 0, 0, std::string("\0\4", 2) + number(0x7fffffff));
    connection.write_frame(window_update, 0, 0, number(0x7fffffff - 65535));
    if (!connection.read_until_frame(headers)) return;
    const int round = ++begun;
    for (int tries = 0; tries < 10'000 && closed < round; ++tries) std::this_thread::sleep_for(1ms);
    std::size_t came = 0;
    while (connection.read_until_frame(data)) came += connection.payload().size();
    if (came > 0 && came < size) ++cut_short;
  });
  for (int round = 1; round <= 20; ++round) {
    TestClient client(h2, {peer.address()});
    client.start(peer.address(), {.body = std::string(size, 'x')});
    REQUIRE(client.run_until([&] { return begun == round; }));
    for (int turn = 0; turn < round % 5; ++turn) client.turn();
    client.close();
    closed = round;
  }
  for (int tries = 0; tries < 10'000 && peer.finished() < 20; ++tries) std::this_thread::sleep_for(1ms);
  CHECK(cut_short == 20);
}

TEST_CASE("h2: a large view is taken in bit by bit, and a reply behind it does not wait for that") {
  std::string view = "\x08\x01";                                                                     // epoch 1
  for (int shard = 0; shard < 400'000; ++shard) view += std::string("\x1a\x04\x08\x01\x12\x00", 6);  // of no replicas
  RawPeer peer(Form::ipv4, [&](RawConnection& connection) {
    connection.write_frame(settings, 0, 0);
    connection.write_frame(settings, ack, 0);  // the client's windows hold from here on
    if (!connection.read_until_frame(data)) return;
    const unsigned watch = connection.stream();
    if (!connection.read_until_frame(data)) return;
    connection.write_frame(headers, end_headers, watch, answer_headers);
    const std::string message = '\0' + number(static_cast<unsigned>(view.size())) + view;
    constexpr std::size_t frame = 16 * 1024;
    std::size_t sent = 0;
    for (; sent + frame < message.size(); sent += frame)
      connection.write_frame(data, 0, watch, std::string_view(message).substr(sent, frame));
    connection.write_together([&] {
      connection.write_frame(data, 0, watch, std::string_view(message).substr(sent));
      answer_ok(connection, connection.stream());
    });
    connection.read_to_end();
  });
  TestClient client(h2, {peer.address()});
  const core::WatchId stream = client.watch(peer.address());
  const core::CallId call = client.start(peer.address());
  CHECK(client.reply_of(call).status == 0);
  CHECK(client.views.at(stream).empty());
  CHECK(client.run_until([&] { return client.views.at(stream).size() == 1; }));
}

TEST_CASE("h2: a look-up that has no answer holds neither the loop nor the end of a client") {
  const std::string name = std::string(no_answer) + ":1";
  const Lateness lateness;
  const TimePoint start = std::chrono::steady_clock::now();
  TestClient client(h2, {name});
  client.watch(name);
  const core::Reply reply = client.call(name, {.timeout = 100ms});
  CHECK(reply.sent == Sent::not_sent);
  INFO(reply.message);
  CHECK(reply.message.find("looked up") != std::string::npos);
  CHECK(client.runs_out());
  client.close();
  CHECK(std::chrono::steady_clock::now() - start < 2s + 10 * lateness.worst());
}

TEST_CASE("h2: a name server that is silent about one family of addresses does not hide the other") {
  RawPeer peer(Form::ipv4, answer_all);
  const std::string name = half_an_answer + peer.address().substr(peer.address().rfind(':'));
  TestClient client(h2, {name});
  CHECK(client.call(name, {.timeout = 2s}).status == 0);
}

TEST_CASE("h2: a peer that was sent too many PINGs gets fewer") {
  std::vector<Duration> pauses;
  std::atomic<int> count{0};
  RawPeer peer(Form::ipv4, [&](RawConnection& connection) {
    (void)take_request(connection);
    answer_ok(connection, connection.stream());
    const TimePoint answered = std::chrono::steady_clock::now();
    if (!connection.read_until_frame(ping)) return;
    pauses.push_back(std::chrono::steady_clock::now() - answered);
    ++count;
    connection.write_frame(goaway, 0, 0, last_stream(1).substr(0, 4) + number(0xb) + "too_many_pings");
  });
  TestClient client(h2, {peer.address()}, {.keepalive = 50ms});
  for (int i = 1; i <= 4; ++i) {
    REQUIRE(client.call(peer.address()).status == 0);
    REQUIRE(client.run_until([&] { return count == i && peer.finished() == i; }));
    client.turn();
  }
  CHECK(pauses.back() >= 390ms);
}

TEST_CASE("h2: of a name's addresses the next one is tried when one refuses, and the failure says why") {
  RawPeer peer(Form::ipv4, answer_all);
  const std::string port = peer.address().substr(peer.address().rfind(':'));
  const std::string one_good = std::string(two_addresses) + port;
  const std::string none_good = std::string(two_addresses) + ":1";  // nobody listens at port 1
  TestClient client(h2, {one_good, none_good});
  CHECK(client.call(one_good).status == 0);
  CHECK(peer.accepted() == 1);
  const core::Reply refused = client.call(none_good);
  CHECK(refused.status == unavailable);
  CHECK(refused.sent == Sent::not_sent);
  INFO(refused.message);
  CHECK(refused.message.find("refused") != std::string::npos);
}

TEST_CASE("h2: the text about a server's certificate names OpenSSL's code") {
  const ServerTls tls{certificates().expired_server.certificate, certificates().expired_server.key};
  ScriptedServer server(always({}), "127.0.0.1:0", tls);
  TestClient client(h2, {server.address()}, {}, core::TlsMaterial{.ca = certificates().ca});
  const std::string text = client.call(server.address()).message;
  INFO(text);
  CHECK(text.find("10, certificate has expired") != std::string::npos);
}

TEST_CASE("h2: the server gets the first requests of a large batch while the client is still busy") {
  ScriptedServer server(always({}));
  TestClient client(h2, {server.address()});
  bool first = true;
  client.on_anything = [&] {
    if (!std::exchange(first, false)) return;
    for (int i = 0; i < 64; ++i) client.start(server.address());
    for (int i = 0; i < 10'000 && server.calls() == 1; ++i) std::this_thread::sleep_for(1ms);
    CHECK(server.calls() > 1);
  };
  CHECK(client.call(server.address()).status == 0);
  CHECK(client.run_until([&] { return server.calls() == 65; }));
  client.on_anything = nullptr;
}

TEST_CASE("h2: large values in many streams at once arrive whole, both ways") {
  ScriptedServer server([](ServerCall& call) { call.answer({.body = call.request()}); });
  TestClient client(h2, {server.address()});
  std::vector<core::CallId> calls;
  const auto body = [](int i) {
    return std::string(1024 * 1024 + static_cast<std::size_t>(i), static_cast<char>('a' + i));
  };
  for (int i = 0; i < 20; ++i) calls.push_back(client.start(server.address(), {.body = body(i), .timeout = 60s}));
  for (int i = 0; i < 20; ++i) CHECK((client.reply_of(calls[static_cast<std::size_t>(i)]).body == body(i)));
}

}  // namespace
}  // namespace norikv::test::h2_connection_test
