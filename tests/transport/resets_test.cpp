#include <algorithm>
#include <atomic>
#include <chrono>
#include <iterator>
#include <set>
#include <string>
#include <vector>

#include "support/catch.hpp"
#include "transport/frames.hpp"
#include "transport/raw_peer.hpp"
#include "transport/tcp/resets.hpp"
#include "transport/test_client.hpp"

// When each transport resets the streams of calls that it has given up. tcp/resets_test.cpp tests the rule itself.
namespace norikv::test::resets_test {
namespace {

using namespace frames;
using namespace std::chrono_literals;

/// A peer that allows 127 streams, and answers only bodies that end with "answer". For "begin" it sends only the
/// headers. Like nginx, it sends a window update for each request, and nothing else by itself.
class SelectivePeer {
 public:
  static constexpr char max_streams = 127;

  [[nodiscard]] const std::string& address() const { return peer_.address(); }

  /// Call this only while the client is connected.
  void allow_more_streams() { connection_.load()->write_frame(settings, 0, 0, std::string{0, 3, 0, 1, 0, 0}); }

  // These count on the first connection. A client may open a second one to check a silent peer.
  std::atomic<int> unanswered{0};
  std::atomic<int> late{0};  ///< Requests with the body "late answer".
  std::atomic<int> resets{0};
  std::atomic<unsigned> last_unanswered{0};
  std::atomic<unsigned> highest_reset{0};

 private:
  void serve(RawConnection& connection) {
    if (RawConnection* none = nullptr; !connection_.compare_exchange_strong(none, &connection)) return;
    connection.write_frame(settings, 0, 0, std::string{0, 3, 0, 0, 0, max_streams});
    std::set<unsigned> to_answer;
    while (const auto type = connection.read_frame()) {
      if (type == rst_stream) {
        highest_reset = std::max(highest_reset.load(), connection.stream());
        ++resets;
      }
      if (type != data) continue;
      connection.write_frame(window_update, 0, 0, std::string{0, 0, 0, 1});
      if (connection.payload().ends_with("late answer")) ++late;
      if (connection.payload().ends_with("answer")) to_answer.insert(connection.stream());
      // gRPC may end a request in a frame of its own, and resets the stream if the whole answer comes before that.
      const bool is_complete = (connection.flags() & end_stream) != 0;
      if (is_complete && to_answer.contains(connection.stream())) answer_ok(connection, connection.stream());
      if (connection.payload().ends_with("begin")) {
        connection.write_frame(headers, end_headers, connection.stream(),
                               header_block({{":status", "200"}, {"content-type", "application/grpc"}}));
      }
      if (connection.payload().ends_with("ignore")) {
        last_unanswered = connection.stream();
        ++unanswered;
      }
    }
  }

  std::atomic<RawConnection*> connection_{nullptr};  // the first one
  RawPeer peer_{Form::ipv4, [this](RawConnection& connection) { serve(connection); }};
};

std::vector<core::CallId> start_calls(TestClient& client, const std::string& address, int count, const CallSpec& spec) {
  std::vector<core::CallId> calls(count);
  for (core::CallId& call : calls) call = client.start(address, spec);
  return calls;
}

void cancel_calls(TestClient& client, const std::vector<core::CallId>& calls) {
  for (const core::CallId call : calls) client.transport().cancel(call);
  for (const core::CallId call : calls) CHECK(client.reply_of(call).status == 1);
}

struct Scene {
  explicit Scene(const TransportKind& kind) : client(kind, {peer.address()}) { REQUIRE(is_answered()); }

  bool is_answered() {
    const core::Reply reply = client.call(peer.address(), {.body = "answer", .method = wire::Method::get});
    return reply.status == 0 && reply.body.has_value();
  }

  std::vector<core::CallId> start(int count, const std::string& body, wire::Method method) {
    return start_calls(client, peer.address(), count, {.body = body, .timeout = 60s, .method = method});
  }

  /// Returns when the peer has read these requests, and so all frames before them.
  std::vector<core::CallId> send_unanswered(int count, wire::Method method = wire::Method::get) {
    const int expected = peer.unanswered + count;
    std::vector<core::CallId> calls = start(count, "ignore", method);
    REQUIRE(client.run_until([&] { return peer.unanswered == expected; }));
    return calls;
  }

  void cancel(const std::vector<core::CallId>& calls) { cancel_calls(client, calls); }

  SelectivePeer peer;
  TestClient client;
};

TEST_CASE("resets: data that answers no request allows no resets of reads") {
  Scene scene(each_kind());
  const TimePoint began = std::chrono::steady_clock::now();
  for (int round = 0; round < 4; ++round) scene.cancel(scene.send_unanswered(10));
  scene.send_unanswered(1);
  const int resets = scene.peer.resets;
  // On a busy machine intervals can pass, and each allows one reset.
  CHECK(resets <= (std::chrono::steady_clock::now() - began) / transport::tcp::ResetSchedule::interval);
}

TEST_CASE("resets: postponed resets are sent when a later request has been answered") {
  Scene scene(each_kind());
  scene.cancel(scene.send_unanswered(100));
  REQUIRE(scene.is_answered());
  CHECK(scene.client.run_until([&] { return scene.peer.resets == 100; }));
}

// Otherwise the large replies to cancelled reads would keep a slow link saturated.
TEST_CASE("resets: postponed resets are sent when the answer to a later read has only begun") {
  Scene scene(each_kind());
  scene.cancel(scene.send_unanswered(100));
  scene.client.start(scene.peer.address(), {.body = "begin", .timeout = 60s, .method = wire::Method::get});
  CHECK(scene.client.run_until([&] { return scene.peer.resets == 100; }));
}

TEST_CASE("resets: a write is reset at once, although the resets of reads are postponed") {
  Scene scene(each_kind());
  const std::vector<core::CallId> reads = scene.send_unanswered(30);
  const std::vector<core::CallId> writes = scene.send_unanswered(1, wire::Method::put);
  const unsigned write = scene.peer.last_unanswered;
  scene.cancel(reads);
  scene.cancel(writes);
  CHECK(scene.client.run_until([&] { return scene.peer.highest_reset == write; }));
  CHECK(scene.peer.resets < 30);
}

// This takes real time, because only that shows that the transport sets its timer.
TEST_CASE("resets: a proxy whose streams are all taken by cancelled calls gets new calls, and its streams back") {
  Scene scene(each_kind());
  scene.cancel(scene.send_unanswered(SelectivePeer::max_streams));
  scene.send_unanswered(1);  // This takes the first stream that is freed.
  REQUIRE(scene.is_answered());
  CHECK(scene.client.run_until([&] { return scene.peer.resets == SelectivePeer::max_streams; }));
}

TEST_CASE("resets: writes that are cancelled while a hung proxy has no free stream are never sent") {
  Scene scene(each_kind());
  std::vector<core::CallId> calls = scene.send_unanswered(SelectivePeer::max_streams);
  scene.start(1, "ignore", wire::Method::get);  // This takes the first stream that is freed.
  std::ranges::copy(scene.start(40, "late answer", wire::Method::put), std::back_inserter(calls));
  scene.cancel(calls);
  // Requests are sent in order, so the writes would arrive before this one.
  CHECK(scene.is_answered());
  CHECK(scene.peer.late == 0);
}

// Streams become free before any reset is overdue, as with a backend that is only slow.
TEST_CASE("resets: writes that are cancelled while they wait for a stream are not sent when streams become free") {
  const bool are_reads_cancelled = GENERATE(false, true);
  CAPTURE(are_reads_cancelled);
  Scene scene(each_kind());
  const std::vector<core::CallId> reads = scene.send_unanswered(SelectivePeer::max_streams);
  if (are_reads_cancelled) scene.cancel(reads);
  scene.start(10, "ignore", wire::Method::get);  // On a busy machine, these take the streams that are freed meanwhile.
  scene.cancel(scene.start(40, "late answer", wire::Method::put));
  scene.peer.allow_more_streams();
  CHECK(scene.is_answered());
  CHECK(scene.peer.late == 0);
}

// A paused server opens no window, and has the streams of these writes in its accept queue.
TEST_CASE("resets: writes that wait only for flow control keep to the limit of resets") {
  constexpr int writes = 60;
  std::atomic<int> streams{0};
  std::atomic<int> resets{0};
  std::atomic<bool> is_connected{false};
  const RawPeer peer(Form::ipv4, [&](RawConnection& connection) {
    if (is_connected.exchange(true)) return;
    connection.write_frame(settings, 0, 0);
    while (const auto type = connection.read_frame()) {
      if (type == headers) ++streams;
      if (type == rst_stream) ++resets;
    }
  });
  TestClient client(each_kind(), {peer.address()});
  const auto open_streams = [&](int count, const CallSpec& spec) {
    const int expected = streams + count;
    std::vector<core::CallId> calls = start_calls(client, peer.address(), count, spec);
    REQUIRE(client.run_until([&] { return streams >= expected; }));
    return calls;
  };
  open_streams(100, {.timeout = 60s, .method = wire::Method::get});
  const auto calls = open_streams(writes, {.body = std::string(30'000, 'x'), .timeout = 60s});
  // Waiting for the end of a later stream lets gRPC's threads report the headers that they have sent.
  const core::WatchId later = client.watch(peer.address());
  REQUIRE(client.run_until([&] { return streams > 100 + writes; }));
  client.transport().cancel(later);
  client.end_of(later);

  cancel_calls(client, calls);
  open_streams(1, {});
  CHECK(resets <= 20);
}

}  // namespace
}  // namespace norikv::test::resets_test
